//! `/organisation/smtp`: the server that sends an organisation's email.

use super::channels::test_result;
use crate::caller::{Admin, Owner};
use crate::input::JsonBody;
use crate::precondition::{IfMatch, content_revision, versioned_response};
use crate::resource::Kind;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types::{
    ChannelTestResult, SmtpSettings, SmtpSettingsChange, SmtpSource, SmtpTest,
};
use hyperverge_control_base::settings::{OrganisationSmtp, Secret};
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::notification::smtp::SmtpSecurity;
use hyperverge_control_core::people::{Caller, email};
use hyperverge_control_services::notify::send_test_email;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::{Tx, organisations, smtp_settings, users};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

const KIND: Kind = Kind {
    read_only_fields: &["source"],
    ..Kind::new("/organisation/smtp", "organisation", "people")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(get, replace, remove)).routes(routes!(send_test))
}

/// Returns your organisation's SMTP settings, without the password.
#[utoipa::path(get, path = "/organisation/smtp", tag = "people", operation_id = "get_smtp_settings",
    responses((status = 200, body = SmtpSettings)))]
async fn get(State(api): State<Api>, Admin(caller): Admin) -> Result<Response, Problem> {
    let smtp = load(&api, &mut api.shared.store.read().await?, &caller).await?;
    let view = to_view(&api, smtp.as_ref());
    versioned_response(&view, revision(&view), false)
}

/// Sets the SMTP server for all of your organisation's email: alerts, reports, status page updates,
/// invitations and password resets.
#[utoipa::path(put, path = "/organisation/smtp", tag = "people", operation_id = "replace_smtp_settings",
    params(IfMatch), request_body = SmtpSettingsChange,
    responses((status = 200, body = SmtpSettings),
        (status = 409, description = "The control plane's configuration sets the SMTP server")))]
async fn replace(
    State(api): State<Api>,
    Owner(caller): Owner,
    if_match: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let change: SmtpSettingsChange =
        KIND.parse(&body)?.draft.into_result(Vec::new()).map_err(Problem::invalid)?;
    let mut tx = api.shared.store.begin().await?;
    organisations::lock(&mut tx, caller.organisation).await?;
    let saved = load(&api, &mut tx, &caller).await?;
    let old_view = to_view(&api, saved.as_ref());
    if_match.require(revision(&old_view))?;

    let smtp = resolve(&api, change, saved.as_ref())?;
    let view = to_view(&api, Some(&smtp));
    if saved.as_ref() != Some(&smtp) {
        let mut changes = Diff::between(&old_view, &view);
        if saved.is_some_and(|saved| saved.password != smtp.password) {
            changes.add_secret_change("password");
        }
        smtp_settings::set(&mut tx, &api.shared.keys, caller.organisation, &smtp).await?;
        record(&mut tx, &caller, "changed the SMTP settings of", changes).await?;
        tx.commit().await?;
    }
    versioned_response(&view, revision(&view), false)
}

/// Removes your organisation's SMTP settings, if it has any.
#[utoipa::path(delete, path = "/organisation/smtp", tag = "people", operation_id = "delete_smtp_settings",
    params(IfMatch), responses((status = 204)))]
async fn remove(
    State(api): State<Api>,
    Owner(caller): Owner,
    if_match: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    organisations::lock(&mut tx, caller.organisation).await?;
    let saved = load(&api, &mut tx, &caller).await?;
    if_match.require(revision(&to_view(&api, saved.as_ref())))?;

    if smtp_settings::remove(&mut tx, caller.organisation).await? {
        record(&mut tx, &caller, "removed the SMTP settings of", Diff::default()).await?;
        tx.commit().await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Sends a test email and returns the result within 20 seconds.
#[utoipa::path(post, path = "/organisation/smtp/test", tag = "people", operation_id = "test_smtp_settings",
    request_body = SmtpTest,
    responses((status = 200, body = ChannelTestResult),
        (status = 409, description = "The control plane's configuration sets the SMTP server")))]
async fn send_test(
    State(api): State<Api>,
    Owner(caller): Owner,
    body: JsonBody,
) -> Result<Json<ChannelTestResult>, Problem> {
    let SmtpTest { to, settings } = body.parse()?;
    let mut tx = api.shared.store.begin().await?;
    let saved = load(&api, &mut tx, &caller).await?;
    let unsaved = settings.map(|change| resolve(&api, change, saved.as_ref())).transpose()?;
    let smtp = unsaved.or(saved);

    let user = users::get(&mut tx, caller.organisation, caller.actor.as_user()).await?;
    let recipient = to
        .or(user.map(|user| user.email))
        .ok_or_else(|| Problem::invalid_field("to", "is required when you use an API token"))?;
    let recipient = email::normalise(&recipient)
        .map_err(|problem| Problem::invalid_field("to", problem.rule))?;

    let changes = Diff::added(&to_view(&api, smtp.as_ref()));
    record(&mut tx, &caller, "tested the SMTP settings of", changes).await?;
    tx.commit().await?;

    let outcome =
        send_test_email(&api.shared, caller.organisation, smtp.as_ref(), recipient).await?;
    Ok(Json(test_result(outcome)))
}

async fn load(
    api: &Api,
    tx: &mut Tx,
    caller: &Caller,
) -> Result<Option<OrganisationSmtp>, Problem> {
    let mail = &api.shared.settings().mail;
    Ok(smtp_settings::get_active(tx, &api.shared.keys, mail, caller.organisation).await?)
}

/// Fills in the defaults and the saved password, and validates the result.
fn resolve(
    api: &Api,
    change: SmtpSettingsChange,
    saved: Option<&OrganisationSmtp>,
) -> Result<OrganisationSmtp, Problem> {
    if api.shared.settings().mail.has_server() {
        return Err(Problem::conflict(
            "the control plane's configuration sets the SMTP server; change or remove \
             `[mail] smtp_url` there",
        ));
    }

    let security = change.security.unwrap_or(SmtpSecurity::for_port(change.port));
    let mut smtp = OrganisationSmtp {
        host: change.host.trim().to_owned(),
        port: change.port.unwrap_or(security.default_port()),
        security,
        username: change.username.unwrap_or_default().trim().to_owned(),
        password: Secret::new(change.password.unwrap_or_default()),
        from: change.from.trim().to_owned(),
    };
    if let Some(saved) = saved
        && smtp.password.is_empty()
        && smtp.has_same_account(saved)
    {
        smtp.password = saved.password.clone();
    }

    let problems = smtp.validate();
    if problems.is_empty() { Ok(smtp) } else { Err(Problem::invalid(problems)) }
}

fn to_view(api: &Api, smtp: Option<&OrganisationSmtp>) -> SmtpSettings {
    let Some(smtp) = smtp.cloned() else {
        let is_configured = api.shared.settings().mail.has_server();
        let source = if is_configured { SmtpSource::Config } else { SmtpSource::Default };
        return SmtpSettings { source: source.into(), ..SmtpSettings::default() };
    };
    SmtpSettings {
        source: SmtpSource::Organisation.into(),
        host: Some(smtp.host),
        port: Some(smtp.port),
        security: Some(smtp.security.into()),
        username: Some(smtp.username).filter(|username| !username.is_empty()),
        from: Some(smtp.from),
    }
}

fn revision(view: &SmtpSettings) -> i64 {
    content_revision(&serde_json::json!(view).to_string())
}

async fn record(
    tx: &mut Tx,
    caller: &Caller,
    action: &'static str,
    changes: Diff,
) -> Result<(), Problem> {
    let name = organisations::name(tx, caller.organisation).await?.unwrap_or_default();
    let id = caller.organisation.to_string();
    let event = AuditEvent { action, kind: KIND.audit_kind, id, name: &name, changes };
    Ok(audit::record(tx, caller, event).await?)
}
