//! `GET /monitors/{id}/revisions`.

use super::KIND;
use crate::caller::Viewer;
use crate::id::Id;
use crate::input::Params;
use crate::limits::{MAX_REVISION_AUDIT_ENTRIES, MAX_ROTATION_DELAY, RENAME_BATCH_SIZE};
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_api_types::{Embedded, MonitorRevision};
use hyperverge_control_core::audit::{Changes, Diff, secret_change};
use hyperverge_control_core::ids::{AuditEntryId, MonitorId, OrganisationId};
use hyperverge_control_core::notification::name_changes::replace_name;
use hyperverge_control_core::secrets::named::monitor_references;
use hyperverge_control_core::secrets::{MARKER, OUTDATED_MARKER, fields_with_marker};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::audit::{self, AuditedResource, Entry};
use hyperverge_control_store::monitor_revisions::{self, Revision};
use hyperverge_control_store::{StoreError, Tx};
use hyperverge_protocol::monitor::MonitorSpec;

/// Lists the stored versions of a monitor, most recent first, with who saved each one and what
/// changed. A revision is kept for as long as the uptime history, counted from when it was replaced.
#[utoipa::path(get, path = "/monitors/{id}/revisions", tag = "monitors", operation_id = "list_monitor_revisions",
    params(("id" = uuid::Uuid, Path), PageQuery), responses((status = 200, body = Page<MonitorRevision>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id<MonitorId>,
    Params(page): Params<PageQuery>,
) -> Result<Paged<MonitorRevision>, Problem> {
    let organisation = caller.organisation;
    // The cursor also carries the latest revision that is known to have changed the secrets.
    let parse_cursor = |key: &str| {
        let (before, secrets_revision) = key.split_once(':')?;
        before.parse::<i64>().ok().zip(secrets_revision.parse::<i64>().ok())
    };
    let (before, mut secrets_revision) = page.parse_cursor(parse_cursor)?.unwrap_or((i64::MAX, 0));
    let mut tx = api.shared.store.read().await?;
    // The extra row that detects another page is also the predecessor of this page's last revision.
    let revisions =
        monitor_revisions::list_page(&mut tx, organisation, id, before, page.fetch_limit()?)
            .await?;
    let (Some(newest), Some(oldest)) = (revisions.first(), revisions.last()) else {
        return Err(KIND.not_found());
    };

    let names = revisions.iter().map(|revision| revision.spec.name.clone()).collect();
    let resource = AuditedResource { kind: KIND.audit_kind, id: id.as_uuid(), names };
    let period = oldest.created_at..=newest.replaced_at.unwrap_or(Timestamp::MAX);
    let edits =
        audit::list_edits(&mut tx, organisation, resource, period, MAX_REVISION_AUDIT_ENTRIES)
            .await?;

    let specs = follow_renames(&mut tx, organisation, &revisions, oldest.created_at).await?;
    let mut items = Vec::new();
    for (index, (revision, spec)) in revisions.iter().zip(specs).enumerate() {
        let mut edit = find_edit(revision, &edits).cloned();
        let mut changes = Changes::new();
        if let Some(previous) = revisions.get(index + 1) {
            changes =
                describe_changes(&mut tx, organisation, previous, revision, &mut edit).await?;
            // A secret that is removed and later added again may also have another value.
            if changes.contains_key("secrets")
                || fields_with_marker(&previous.spec) != fields_with_marker(&revision.spec)
            {
                secrets_revision = secrets_revision.max(revision.revision);
            }
        }
        let is_outdated = revision.revision < secrets_revision;
        items.push(MonitorRevision {
            revision: revision.revision,
            created_at: revision.created_at.into(),
            actor: edit.map(|edit| edit.actor),
            changes,
            spec: if is_outdated {
                mark_outdated(&spec).map_err(Problem::internal)?
            } else {
                spec.into()
            },
        });
    }
    Paged::new(items, &page, |item| format!("{}:{secrets_revision}", item.revision))
}

fn mark_outdated(spec: &MonitorSpec) -> serde_json::Result<Embedded<MonitorSpec>> {
    let json = serde_json::to_string(spec)?.replace(MARKER, OUTDATED_MARKER);
    serde_json::from_str(&json).map(Embedded::Json)
}

/// Finds the audit log entry of the request that saved `revision`, which is written just afterwards.
fn find_edit<'a>(revision: &Revision, edits: &'a [Entry]) -> Option<&'a Entry> {
    let edit = edits.iter().find(|edit| edit.at >= revision.created_at)?;
    let belongs_to_next = revision.replaced_at.is_some_and(|replaced_at| edit.at >= replaced_at);
    (edit.at == revision.created_at || !belongs_to_next).then_some(edit)
}

/// Returns what `revision` changed. If a named secret's new value caused the revision, this sets
/// `edit` to that secret's audit log entry.
async fn describe_changes(
    tx: &mut Tx,
    organisation: OrganisationId,
    previous: &Revision,
    revision: &Revision,
    edit: &mut Option<Entry>,
) -> Result<Changes, StoreError> {
    let mut changes = Diff::between(&previous.spec, &revision.spec);
    if changes.is_empty() && edit.is_none() {
        let names = monitor_references(&revision.spec).into_iter().map(|(_, name)| name).collect();
        let period = revision.created_at - MAX_ROTATION_DELAY..=revision.created_at;
        *edit = audit::find_secret_rotation(tx, organisation, names, period).await?;
        if let Some(Entry { subject, .. }) = edit {
            return Ok(Changes::from_iter([(format!("secret.{subject}"), secret_change())]));
        }
    }
    if changes.is_empty() || edit.as_ref().is_some_and(|edit| edit.changes.contains_key("secrets"))
    {
        changes.add_secret_change("secrets");
    }
    Ok(changes.into())
}

/// Returns each revision's settings, with the current names of the resources that they refer to.
async fn follow_renames(
    tx: &mut Tx,
    organisation: OrganisationId,
    revisions: &[Revision],
    since: Timestamp,
) -> Result<Vec<MonitorSpec>, StoreError> {
    let mut specs = Vec::from_iter(revisions.iter().map(|revision| revision.spec.clone()));
    let mut after = (since, AuditEntryId::nil());
    loop {
        let renames = audit::list_renames(tx, organisation, after, RENAME_BATCH_SIZE).await?;
        for rename in &renames {
            after = (rename.at, rename.id);
            for (revision, spec) in revisions.iter().zip(&mut specs) {
                // The current revision already has every new name.
                if revision.replaced_at.is_some() && rename.at > revision.created_at {
                    apply_rename(spec, rename);
                }
            }
        }
        if (renames.len() as i64) < RENAME_BATCH_SIZE {
            return Ok(specs);
        }
    }
}

fn apply_rename(spec: &mut MonitorSpec, rename: &Entry) {
    let names = match rename.kind.as_str() {
        "channel" => &mut spec.notify,
        "region" => &mut spec.regions,
        _ => &mut spec.depends_on,
    };
    let name = |index: usize| rename.changes.get("name")?[index].as_str();
    if let Some((old_name, new_name)) = name(0).zip(name(1)) {
        replace_name(names, old_name, new_name);
    }
}
