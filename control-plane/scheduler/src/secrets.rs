//! Refreshes named secrets from their secret managers, and opens an incident if a manager stays
//! unreachable.

use crate::table;
use crate::task::{Backlog, TaskContext, TaskResult, Worker};
use async_trait::async_trait;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::secret::{StaleSecret, condition};
use hyperverge_control_core::secrets::source::{SecretManagerKind, SecretReader, SecretSource};
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_services::secrets::{PropagateError, SecretManagers, propagate_to_owners};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::audit::{self, AuditEvent, Author, Diff};
use hyperverge_control_store::incidents::{self, Subject};
use hyperverge_control_store::named_secrets::{self, SECRETS, StoredSecret};
use hyperverge_control_store::{Record, StoreError, leases, organisations};
use serde_json::json;
use std::time::Instant;
use strum::VariantArray;
use tracing::warn;

/// The secret refresh task, which tracks when it last ran in this process.
#[derive(Debug, Default)]
pub(crate) struct SecretRefresher(Option<Instant>);

#[async_trait]
impl Worker for SecretRefresher {
    async fn run_once(&mut self, context: &TaskContext) -> TaskResult {
        let now = hyperverge_control_base::clock::monotonic();
        if self.0.is_some_and(|last_run_at| {
            now < last_run_at + context.shared.settings().secrets.refresh.0
        }) {
            return Ok(Backlog::Empty);
        }
        self.0 = Some(now);
        Ok(run_once(&context.shared).await?.into())
    }
}

/// Refreshes every secret, if this process holds the lease. The lease only avoids duplicate
/// requests and isn't needed for correctness.
pub async fn run_once(shared: &Shared) -> Result<(), StoreError> {
    let settings = shared.settings();
    let mut tx = shared.store.read().await?;
    let organisations = organisations::list_ids(&mut tx).await?;
    let primary = organisations::primary_id(&mut tx).await?;
    drop(tx);

    let managers = SecretManagers::new(&settings, shared.roots());
    for organisation in organisations {
        let secrets =
            named_secrets::list_managed(&mut shared.store.read().await?, organisation).await?;
        if !secrets.is_empty() && !acquire_lease(shared).await? {
            return Ok(());
        }
        let reader = SecretReader { organisation, primary };
        let values =
            managers.fetch_all(reader, secrets.iter().filter_map(parse_source).collect()).await;
        for secret in &secrets {
            let Some(value) = parse_source(secret).and_then(|source| values.get(&source)) else {
                continue;
            };
            let value = value.clone().map_err(|error| error.to_string());
            if let Some(reason) =
                store_refresh_result(shared, organisation, secret, value.as_deref()).await?
            {
                store_refresh_result(shared, organisation, secret, Err(&reason)).await?;
            }
        }
        update_incidents(shared, organisation).await?;
    }
    Ok(())
}

async fn acquire_lease(shared: &Shared) -> Result<bool, StoreError> {
    let duration = shared.settings().secrets.refresh_interval() / 2;
    let name = table::SECRETS.name;
    let mut tx = shared.store.begin_unsynced().await?;
    let lease =
        leases::acquire(&mut tx, OrganisationId::nil(), name, shared.instance_id, duration).await?;
    tx.commit().await?;
    Ok(lease.is_some())
}

fn parse_source(secret: &StoredSecret) -> Option<SecretSource> {
    secret.source.as_ref()?.parse().ok()
}

/// Stores the value or error returned by a secret manager, unless the secret has changed since
/// `original` was read.
///
/// Returns an error message if the new value can't be used.
async fn store_refresh_result(
    shared: &Shared,
    organisation: OrganisationId,
    original: &StoredSecret,
    value: Result<&str, &String>,
) -> Result<Option<String>, StoreError> {
    let mut tx = shared.store.begin().await?;
    let row = SECRETS.lock(&mut tx, organisation, original.id).await?;
    let Some(mut row) = row.filter(|row| row.revision == original.revision) else {
        return Ok(None);
    };

    let now = tx.now().await?;
    let has_changed =
        value.is_ok_and(|value| row.set_value(&shared.keys, organisation, value, now));
    if let (Err(reason), None) = (value, row.failing_since) {
        warn!(
            secret = row.name,
            why = reason,
            "failed to refresh the secret; keeping the previous value"
        );
    }
    row.failure = value.err().cloned();
    row.failing_since = row.failure.as_ref().and(row.failing_since.or(Some(now)));
    row.refreshed_at = value.ok().map(|_| now).or(row.refreshed_at);
    if has_changed {
        row.bump_revision(now);
    }
    SECRETS.update(&mut tx, organisation, &row).await?;

    if has_changed {
        // This entry must precede the revisions that it causes, which show its author.
        let mut changes = Diff::default();
        changes.add_secret_change("value");
        let entry = AuditEvent {
            action: "changed",
            kind: "secret",
            id: row.id.to_string(),
            name: &row.name,
            changes,
        };
        audit::record_as(&mut tx, &Author::secret_manager(organisation), entry).await?;

        match propagate_to_owners(&mut tx, &shared.keys, organisation, row.id, true).await {
            Err(PropagateError::Store(error)) => return Err(error),
            Err(error) => return Ok(Some(format!("the new value {error}"))),
            Ok(()) => {}
        }
    }
    tx.commit().await?;

    if has_changed {
        shared.wake_signals.planner.notify_one();
    }
    Ok(None)
}

/// Opens or resolves the incident for each secret manager.
async fn update_incidents(shared: &Shared, organisation: OrganisationId) -> Result<(), StoreError> {
    let mut tx = shared.store.begin().await?;
    let secrets = named_secrets::list_managed(&mut tx, organisation).await?;
    let now = tx.now().await?;
    let mut has_changed = false;
    for &manager in SecretManagerKind::VARIANTS {
        let manager_secrets = secrets
            .iter()
            .filter(|secret| parse_source(secret).is_some_and(|parsed| parsed.manager == manager));
        let refreshed_at = manager_secrets.clone().filter_map(|secret| secret.refreshed_at).max();
        let to_stale = |secret: &StoredSecret| {
            Some(StaleSecret {
                name: secret.name.clone(),
                since: secret.failing_since?,
                error: secret.failure.clone()?,
            })
        };
        let stale_secrets: Vec<_> = manager_secrets.filter_map(to_stale).collect();

        let kind = SubjectKind::Secret;
        let id = <&str>::from(manager).to_owned();
        let subject = Subject { kind, name: id.clone(), id };
        let condition = |open_incident: Option<&_>| {
            condition(
                manager,
                refreshed_at,
                &stale_secrets,
                open_incident,
                shared.settings().secrets.refresh_interval(),
                now,
            )
        };
        let (change, _) =
            incidents::apply_condition(&mut tx, organisation, &subject, condition, json!({}), now)
                .await?;
        has_changed |= change.is_some();
    }

    tx.commit().await?;
    if has_changed {
        shared.wake_signals.correlator.notify_one();
    }
    Ok(())
}
