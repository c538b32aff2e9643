//! Refreshes named secrets from their secret managers, and opens an incident if a manager stays
//! unreachable.

use crate::table;
use crate::task::{Backlog, Outcome, Process, Worker};
use async_trait::async_trait;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::secret::{StaleSecret, condition};
use hyperverge_control_core::secrets::source::{SecretManagerKind, SecretSource};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_services::secrets::{SecretManagers, PropagateError, propagate_to_owners};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::audit::{self, AuditEvent, Author, Diff};
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::named_secrets::{self, SECRETS, StoredSecret};
use hyperverge_control_store::{Record, StoreError, leases, organisations};
use hyperverge_logging::warn;
use serde_json::json;
use std::time::Instant;
use strum::VariantArray;

/// The secret refresh task, which tracks when it last ran in this process.
#[derive(Debug, Default)]
pub(crate) struct LastRefresh(Option<Instant>);

#[async_trait]
impl Worker for LastRefresh {
    async fn round(&mut self, process: &Process) -> Outcome {
        let now = hyperverge_control_base::clock::monotonic();
        if self.0.is_some_and(|last| now < last + process.shared.settings().secrets.refresh.0) {
            return Ok(Backlog::Empty);
        }
        self.0 = Some(now);
        Ok(round(&process.shared).await?.into())
    }
}

/// Refreshes every secret, if this process holds the lease. The lease only avoids duplicate
/// requests and isn't needed for correctness.
pub async fn round(shared: &Shared) -> Result<(), StoreError> {
    let settings = shared.settings();
    let mut tx = shared.store.begin().await?;
    let lease_ms = settings.secrets.refresh() / 2;
    if leases::acquire(&mut tx, OrganisationId::nil(), table::SECRETS.name, shared.instance_id, lease_ms)
        .await?
        .is_none()
    {
        return Ok(());
    }
    let organisations = organisations::list_ids(&mut tx).await?;
    tx.commit().await?;

    let managers = SecretManagers::new(&settings, shared.roots());
    for organisation in organisations {
        let secrets = named_secrets::list_managed(&mut shared.store.read().await?, organisation).await?;
        let values =
            managers.fetch_all(organisation, secrets.iter().filter_map(source).collect()).await;
        for secret in &secrets {
            let Some(value) = source(secret).and_then(|source| values.get(&source)) else {
                continue;
            };
            let value = value.clone().map_err(|error| error.to_string());
            if let Some(why) = store(shared, organisation, secret, value.as_deref()).await? {
                store(shared, organisation, secret, Err(&why)).await?;
            }
        }
        warn(shared, organisation).await?;
    }
    Ok(())
}

fn source(secret: &StoredSecret) -> Option<SecretSource> {
    secret.source.as_ref()?.parse().ok()
}

/// Stores the value or error returned by a secret manager, unless the secret has changed since
/// `original` was read.
///
/// Returns an error message if the new value can't be used.
async fn store(
    shared: &Shared,
    organisation: OrganisationId,
    read: &StoredSecret,
    value: Result<&str, &String>,
) -> Result<Option<String>, StoreError> {
    let mut tx = shared.store.begin().await?;
    let row = SECRETS.lock(&mut tx, organisation, read.id).await?;
    let Some(mut row) = row.filter(|row| row.revision == read.revision) else { return Ok(None) };

    let now = tx.now().await?;
    let is_new = value.is_ok_and(|value| row.set_value(&shared.keys, organisation, value, now));
    if let (Err(reason), None) = (value, row.failing_since) { warn!(secret = row.name, why = reason, "the secret cannot be refreshed; its value stays"); }
    row.failure = value.err().cloned();
    row.failing_since = row.failure.as_ref().and(row.failing_since.or(Some(now)));
    row.refreshed_at = value.ok().map(|_| now).or(row.refreshed_at);
    if is_new {
        row.bump_revision(now);
    }
    SECRETS.update(&mut tx, organisation, &row).await?;

    if is_new {
        match propagate_to_owners(&mut tx, &shared.keys, (organisation, row.id), true).await {
            Err(PropagateError::Store(error)) => return Err(error),
            Err(unfit) => return Ok(Some(format!("its new value {unfit}"))),
            Ok(()) => {}
        }

        let mut changes = Diff::default();
        changes.add_secret_change("value");
        let act = AuditEvent {
            action: "changed",
            kind: "secret",
            id: row.id.to_string(),
            name: &row.name,
            changes,
        };
        audit::record_as(&mut tx, &Author::secret_manager(organisation), act).await?;
    }
    tx.commit().await?;

    if is_new {
        shared.wake.planner.notify_one();
    }
    Ok(None)
}

/// Opens or resolves the incident for each secret manager.
async fn warn(shared: &Shared, organisation: OrganisationId) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let (secrets, now) = (named_secrets::list_managed(&mut tx, organisation).await?, tx.now().await?);
    for &manager in SecretManagerKind::VARIANTS {
        let own = secrets.iter().filter(|secret| source(secret).is_some_and(|parsed| parsed.manager == manager));
        let refreshed_at = own.clone().filter_map(|it| it.refreshed_at).max();
        let stale = |it: &StoredSecret| {
            Some(StaleSecret {
                name: it.name.clone(),
                since: it.failing_since?,
                error: it.failure.clone()?,
            })
        };
        let stale: Vec<_> = own.filter_map(stale).collect();

        let (kind, id) = (SubjectKind::Secret, <&str>::from(manager).to_owned());
        let (subject, times) =
            (Subject { kind, name: id.clone(), id }, (shared.settings().secrets.refresh(), now));
        let condition = |open: Option<&_>| condition((manager, refreshed_at), &stale, open, times);
        incidents::apply_condition(&mut tx, organisation, &subject, condition, json!({}), now).await?;
    }

    tx.commit().await?;
    shared.wake.correlator.notify_one();
    Ok(())
}
