//! Sets up a new installation by inviting the owner and then, on a single host, issuing a token to
//! the local agent.

use crate::limits::OWNER_POLL_INTERVAL;
use crate::server::SelfSigned;
use anyhow::Context;
use hyperverge_control_api::issue_local_agent_token;
use hyperverge_control_base::one_host::SingleHostSetup;
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::organisations;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;
use tracing::{error, info};

/// Explains how to create the first account. The log omits the code, because logs are often shared.
pub(super) async fn invite_owner(shared: &Shared, self_signed: &SelfSigned) -> anyhow::Result<()> {
    if organisations::is_installed(&mut shared.store.read().await?).await? {
        return Ok(());
    }
    let settings = shared.settings();
    let url = settings.final_public_url();
    let Some(host) = SingleHostSetup::detect(&settings) else {
        info!(
            url,
            "to create the owner account, open the URL and enter the setup code; print the code \
             with `hyperverge-control-plane setup-code`, using this process's configuration"
        );
        return Ok(());
    };

    let setup_url = format!("{}/#setup={}", url.trim_end_matches('/'), shared.keys.setup_code());
    let fingerprint = if settings.has_real_certificate() {
        String::new()
    } else {
        self_signed.fingerprint().to_string()
    };
    let file = host.setup_url_path().display().to_string();
    host.write_setup_url(&setup_url, &fingerprint).context(file.clone())?;
    info!(file, "to create the owner account, open the URL in this file");
    Ok(())
}

/// Issues a token to the local agent once an owner exists. This polls the database, because the
/// owner can also be created by `organisation create`.
pub(super) async fn enrol_agent(
    shared: Arc<Shared>,
    host: SingleHostSetup,
    stop: CancellationToken,
) {
    let enrolment = async {
        while !host.is_complete() {
            match issue_local_agent_token(&shared).await {
                Ok(Some(token)) => {
                    host.record_database(&shared.settings())?;
                    return host.complete(&token);
                }
                Ok(None) => {}
                Err(error) => {
                    error!(
                        error = error_chain(&error),
                        "failed to create an enrolment token for the local agent; will retry"
                    )
                }
            }
            tokio::time::sleep(OWNER_POLL_INTERVAL).await;
        }
        Ok(())
    };

    if let Some(Err(error)) = stop.run_until_cancelled(enrolment).await {
        error!(%error, "failed to write the local agent's token; restart to retry");
    }
    stop.cancelled().await;
}
