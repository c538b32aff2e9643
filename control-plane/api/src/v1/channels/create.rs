//! `POST /channels`.

use super::{map_name_conflict, validate_name, validate_time_settings};
use crate::caller::Editor;
use crate::create::{BeginOutcome, CreateOperation, CreateRequest};
use crate::from_stored::FromStored;
use crate::input::JsonBody;
use crate::limits;
use crate::{Api, Problem, returned};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::audit::Auditable;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::{
    ChannelConfig, ChannelKind, UnknownChannelKind, restore_channel_secrets,
};
use hyperverge_control_services::notify::rotate_signing_keys;
use hyperverge_control_store::Tx;
use hyperverge_control_store::channels::{self, Channel, MANUALLY_DISABLED_REASON, SigningKeys};
use hyperverge_protocol::json::{Draft, merge_problems};
use hyperverge_protocol::problem::FieldProblem;
use serde::Serialize;

/// A newly created channel.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct CreatedChannel {
    #[serde(flatten)]
    pub(super) channel: types::Channel,
    /// The webhook signing secret (`whsec_…`). It is returned only once.
    secret: Option<String>,
}

impl Auditable for CreatedChannel {
    fn audit_fields(&self) -> serde_json::Value {
        let Self { channel, secret: _ } = self;
        channel.audit_fields()
    }
}

/// Creates a channel. For webhooks, the response includes the signing secret, which cannot be
/// retrieved later.
#[utoipa::path(post, path = "/channels", tag = "notification", operation_id = "create_channel",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = types::NewChannel, responses((status = 201, body = CreatedChannel)))]
pub(super) async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let draft = body.parse_create::<types::NewChannel>(&returned::CHANNEL)?;
    let mut operation = match CreateOperation::begin(&api, caller, request, &body.0).await? {
        BeginOutcome::Started(operation) => operation,
        BeginOutcome::Replayed(response) => return Ok(response),
    };
    let created_channel = insert(&mut operation.tx, &api, caller.organisation, draft).await?;
    operation.finish(&api, &created_channel).await
}

/// Validates and stores a new channel.
pub(super) async fn insert(
    tx: &mut Tx,
    api: &Api,
    organisation: OrganisationId,
    draft: Draft<types::NewChannel>,
) -> Result<CreatedChannel, Problem> {
    let Draft { value: request, problems } = draft;
    let name = request.name.clone();
    let is_default = request.default;
    let disabled_reason = (!request.enabled).then(|| MANUALLY_DISABLED_REASON.to_owned());
    let templates = request.templates.clone();
    let remind_every = request.remind_every;
    let time_zone = request.time_zone.clone();
    let config = validate(request, problems)?;
    let config =
        restore_channel_secrets(config, None).map_err(|problem| Problem::invalid(vec![problem]))?;

    if channels::count(tx, organisation).await? >= limits::MAX_CHANNELS {
        let detail = format!("an organisation may have at most {} channels", limits::MAX_CHANNELS);
        return Err(Problem::conflict(detail));
    }

    let id = hyperverge_control_base::clock::new_id();
    let is_signed = config.kind().info().is_signed;
    let (config, encrypted_config) =
        super::secrets::encrypt_config(tx, &api.shared.keys, organisation, id, &config, None)
            .await?;
    let mut channel = Channel {
        organisation_id: organisation,
        id,
        name,
        config,
        sealed_config: encrypted_config,
        templates,
        remind_every,
        time_zone,
        sealed_secret: None,
        signing: SigningKeys::default(),
        is_default,
        disabled_reason,
        failing_since: None,
        revision: 1,
        created_at: tx.now().await?,
    };

    let keys = &api.shared.keys;
    let secret = is_signed.then(|| {
        rotate_signing_keys(keys, &mut channel, None, &mut hyperverge_control_base::clock::rng())
    });
    let secret = secret.transpose().map_err(Problem::internal)?;

    channels::insert(tx, &channel).await.map_err(map_name_conflict)?;
    let secret = secret.map(|secret| secret.reveal());
    Ok(CreatedChannel { channel: FromStored::from_stored(channel), secret })
}

/// Validates a new channel and returns its configuration. All invalid fields are reported in a
/// single error.
fn validate(
    request: types::NewChannel,
    problems: Vec<FieldProblem>,
) -> Result<ChannelConfig, Problem> {
    let mut errors: Vec<FieldProblem> = validate_name(&request.name).into_iter().collect();
    errors.extend(request.templates.validate());
    errors.extend(validate_time_settings(request.remind_every, request.time_zone.as_deref()));

    let kind: Result<ChannelKind, UnknownChannelKind> = request.kind.parse();
    let config = match kind {
        Ok(kind) => ChannelConfig::parse(kind, request.config),
        Err(error) => Err(vec![FieldProblem::new("kind", error.to_string())]),
    };
    let config = config.map_err(|config_errors| errors.extend(config_errors));

    let problems = merge_problems(problems, errors);
    match config {
        Ok(config) if problems.is_empty() => Ok(config),
        _ => Err(Problem::invalid(problems)),
    }
}
