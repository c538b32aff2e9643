//! Applies monitors in batches to keep the transaction short, because SQLite cannot store check
//! results while it is open.
//!
//! Most monitors in a large request are new or unchanged, and these are handled with a few bulk
//! statements. All other resources are applied individually by `one.rs`.

use super::one::{self, ApplyContext};
use super::request::RawResource;
use super::{ResourceKind, UpsertOutcome, unchanged};
use crate::Problem;
use crate::limits::MAX_APPLY_BATCH_BYTES;
use crate::v1::monitors::{MonitorBatch, Monitors};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::audit::Changes;
use hyperverge_control_store::sources::{self, Owner};
use hyperverge_control_store::{Tx, monitors};
use hyperverge_protocol::names::to_slug;
use std::collections::BTreeMap;

pub(super) struct ApplyBatch<'a> {
    ctx: ApplyContext<'a>,
    /// Maps a name to the ID and revision of the monitor last applied from the same files, or to
    /// `None` if the name is unused.
    prefetched_revisions: BTreeMap<String, Option<(MonitorId, i64)>>,
    pending_monitors: MonitorBatch,
    /// Total size of the pending monitors in the request body.
    pending_bytes: usize,
}

impl<'a> ApplyBatch<'a> {
    pub(super) fn new(ctx: ApplyContext<'a>) -> Self {
        Self {
            ctx,
            prefetched_revisions: BTreeMap::new(),
            pending_monitors: MonitorBatch::default(),
            pending_bytes: 0,
        }
    }

    /// Prefetches the stored monitors that have the same names as `upcoming_resources`.
    pub(super) async fn prefetch(
        &mut self,
        tx: &mut Tx,
        kind: ResourceKind,
        upcoming_resources: Vec<&RawResource>,
    ) -> Result<(), Problem> {
        self.prefetched_revisions.clear();
        // Skip prefetching if there is a rename, because it can modify other monitors too.
        if kind != ResourceKind::Monitor
            || upcoming_resources.iter().any(|resource| resource.renamed_from.is_some())
        {
            return Ok(());
        }

        let ApplyContext { caller, options, .. } = self.ctx;
        let names = unchanged::valid_slugs(upcoming_resources.into_iter());
        let ids = monitors::ids_by_name(tx, caller.organisation, names.clone()).await?;
        let unused_names = names.into_iter().filter(|name| !ids.contains_key(name));
        self.prefetched_revisions.extend(unused_names.map(|name| (name, None)));

        let owner = self.owner();
        let owned_ids = sources::find_unchanged(
            tx,
            caller.organisation,
            kind.as_ref(),
            ids.into_values().collect(),
            &owner,
            &options.paths,
        )
        .await?;
        let revisions = monitors::revisions_by_name(tx, caller.organisation, owned_ids).await?;
        self.prefetched_revisions
            .extend(revisions.into_iter().map(|(name, revision)| (name, Some(revision))));
        Ok(())
    }

    /// Creates or updates a resource. New monitors are buffered until [`Self::flush`].
    pub(super) async fn upsert(
        &mut self,
        tx: &mut Tx,
        kind: ResourceKind,
        index: usize,
        resource: &RawResource,
    ) -> Result<UpsertOutcome, Problem> {
        let ApplyContext { api, caller, unchanged_monitors, .. } = self.ctx;
        let name = to_slug(resource.name.clone());
        match self.prefetched_revisions.remove(&name) {
            Some(None) => {
                let draft = Monitors::parse_draft(&resource.to_request_body()?)?;
                if self.pending_bytes > MAX_APPLY_BATCH_BYTES
                    || self.pending_monitors.contains_dependency_of(&draft.value)
                {
                    self.flush(tx).await?;
                }
                self.pending_bytes += resource.json_len();
                return self.pending_monitors.add(tx, api, caller, draft).await;
            }
            Some(Some(stored_revision @ (id, _)))
                if unchanged_monitors.get(&index) == Some(&stored_revision) =>
            {
                return Ok(UpsertOutcome {
                    id: Some(id.as_uuid()),
                    name,
                    is_new: false,
                    changes: Changes::new(),
                });
            }
            _ => {}
        }

        self.flush(tx).await?;
        let outcome = one::upsert(tx, self.ctx, kind, resource).await?;
        if outcome.is_new {
            // Reset the buffer, because its cached monitor count does not include the monitor just
            // created.
            self.pending_monitors = MonitorBatch::default();
        }
        Ok(outcome)
    }

    /// Inserts the buffered monitors.
    pub(super) async fn flush(&mut self, tx: &mut Tx) -> Result<(), Problem> {
        let ApplyContext { api, caller, options, .. } = self.ctx;
        let ids = self.pending_monitors.flush(tx, api, caller).await?;
        self.pending_bytes = 0;
        let owner = self.owner();
        Ok(sources::set_owner(
            tx,
            caller.organisation,
            ResourceKind::Monitor.as_ref(),
            &ids,
            &owner,
            &options.paths,
        )
        .await?)
    }

    fn owner(&self) -> Owner {
        let options = self.ctx.options;
        Owner { source: options.source.clone(), repository: options.repository.clone() }
    }
}
