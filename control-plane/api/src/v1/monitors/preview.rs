//! Response previews for `POST /checks?preview=true`.

use crate::{Api, Problem};
use hyperverge_api_types as types;
use hyperverge_control_base::telemetry;
use hyperverge_control_core::ids::{OrganisationId, TrialId};
use hyperverge_control_store::trials::previews;
use hyperverge_protocol::limits::MAX_PREVIEW_BYTES;
use hyperverge_protocol::outcome::{Outcome, ResponseHeader};
use hyperverge_protocol::probes::flow::MAX_FLOW_STEPS;
use hyperverge_protocol::redaction::redact_response;
use hyperverge_protocol::wire;
use serde::Deserialize;
use tracing::warn;

#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct PreviewQuery {
    /// Whether to include the target's responses from one region. Supported for `http` and `flow`
    /// monitors.
    #[serde(default)]
    pub(super) preview: bool,
}

/// Reads the response previews of a test run. The previews are deleted on drop, so they are cleaned
/// up even if the client disconnects.
pub(super) struct PreviewReader {
    pub(super) api: Api,
    pub(super) organisation: OrganisationId,
    pub(super) id: TrialId,
    pub(super) include_bodies: bool,
}

impl PreviewReader {
    /// Redacts the check's body samples in the same way as preview bodies, and attaches the preview
    /// once the check has finished.
    pub(super) async fn attach_to(
        &self,
        check: &mut types::Check,
        is_finished: bool,
    ) -> Result<(), Problem> {
        for item in &mut check.items {
            let include_sample = self.include_bodies || item.outcome.is(Outcome::Fail);
            item.sample =
                if include_sample { item.sample.as_deref().map(redact_response) } else { None };
        }
        if !is_finished {
            return Ok(());
        }

        let mut items: Vec<_> = check.items.iter().collect();
        items.sort_by_key(|item| (!item.outcome.is(Outcome::Fail), item.outcome.is(Outcome::Ok)));
        let mut tx = self.api.shared.store.read().await?;
        let keys = &self.api.shared.keys;
        for item in items {
            let lookup = previews::get(&mut tx, keys, self.organisation, self.id, &item.agent_id);
            if let Some(preview) = lookup.await? {
                let responses = preview
                    .answers
                    .into_iter()
                    .take(MAX_FLOW_STEPS)
                    .map(|response| self.convert_response(response));
                check.preview = Some(types::Preview {
                    region: item.region.clone(),
                    answers: responses.collect(),
                });
                break;
            }
        }
        Ok(())
    }

    fn convert_response(&self, response: wire::PreviewAnswer) -> types::PreviewResponse {
        // Allow some slack, because redaction markers and closing brackets can push a body slightly
        // over the limit.
        let body = &response.body[..response.body.floor_char_boundary(2 * MAX_PREVIEW_BYTES)];
        types::PreviewResponse {
            step: Some(response.step).filter(|step| !step.is_empty()),
            status: response.status,
            headers: ResponseHeader::from_wire(&response.headers),
            body: self.include_bodies.then(|| redact_response(body)),
            truncated: response.truncated,
        }
    }
}

impl Drop for PreviewReader {
    fn drop(&mut self) {
        let shared = self.api.shared.clone();
        let organisation = self.organisation;
        let id = self.id;
        tokio::spawn(async move {
            let cleanup = async {
                let mut tx = shared.store.begin().await?;
                previews::delete(&mut tx, organisation, id).await?;
                tx.commit().await
            };
            if let Err(error) = cleanup.await {
                let error = telemetry::error_chain(&error);
                warn!(trial = %id, error, "could not delete a response preview; it will be removed when the one-off \
                     check expires");
            }
        });
    }
}
