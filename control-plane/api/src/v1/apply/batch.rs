//! Applies monitors in batches to keep the transaction short, because SQLite cannot store check
//! results while it is open.
//!
//! Most monitors in a large request are new or unchanged, and these are handled with a few bulk
//! statements. All other resources are applied individually by `one.rs`.

use super::one::{self, ApplyRun};
use super::request::RawResource;
use super::{ResourceKind, UpsertOutcome, unchanged};
use crate::Problem;
use crate::limits::MAX_APPLY_BATCH_BYTES;
use crate::resource::Context;
use crate::v1::monitors::{KIND, MonitorBatch, Referrers};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::monitors;
use hyperverge_control_store::sources::{self, Owner};
use hyperverge_protocol::names::to_slug;
use std::collections::BTreeMap;

pub(super) struct ApplyBatch<'a> {
    run: ApplyRun<'a>,
    /// Maps a name to the ID and revision of the monitor last applied from the same files, or to
    /// `None` if the name is unused.
    prefetched_revisions: BTreeMap<String, Option<(MonitorId, i64)>>,
    pending_monitors: MonitorBatch,
    /// Total size of the pending monitors in the request body.
    pending_bytes: usize,
    /// Loaded when a team editor first creates a monitor.
    referrers: Option<Referrers>,
}

impl<'a> ApplyBatch<'a> {
    pub(super) fn new(run: ApplyRun<'a>) -> Self {
        Self {
            run,
            prefetched_revisions: BTreeMap::new(),
            pending_monitors: MonitorBatch::default(),
            pending_bytes: 0,
            referrers: None,
        }
    }

    /// Prefetches the stored monitors that have the same names as `upcoming_resources`.
    pub(super) async fn prefetch(
        &mut self,
        ctx: &mut Context<'_>,
        kind: ResourceKind,
        upcoming_resources: Vec<&RawResource>,
    ) -> Result<(), Problem> {
        self.prefetched_revisions.clear();
        // Skip prefetching if there is a rename, because it can modify other monitors too.
        if kind != ResourceKind::Monitor
            || upcoming_resources.iter().any(|resource| !resource.renamed_from.is_empty())
        {
            return Ok(());
        }

        let options = self.run.options;
        let names = unchanged::valid_slugs(upcoming_resources.into_iter());
        let ids = monitors::ids_by_name(ctx.tx, ctx.organisation, names.clone()).await?;
        let unused_names = names.into_iter().filter(|name| !ids.contains_key(name));
        self.prefetched_revisions.extend(unused_names.map(|name| (name, None)));

        let owner = self.owner();
        let owned_ids = sources::find_unchanged(
            ctx.tx,
            ctx.organisation,
            kind.as_ref(),
            ids.into_values().collect(),
            &owner,
            &options.paths,
        )
        .await?;
        let revisions = monitors::revisions_by_name(ctx.tx, ctx.organisation, owned_ids).await?;
        self.prefetched_revisions
            .extend(revisions.into_iter().map(|(name, revision)| (name, Some(revision))));
        Ok(())
    }

    /// Creates or updates a resource. New monitors are buffered until [`Self::flush`].
    pub(super) async fn upsert(
        &mut self,
        ctx: &mut Context<'_>,
        kind: ResourceKind,
        index: usize,
        resource: &RawResource,
    ) -> Result<UpsertOutcome, Problem> {
        let unchanged_monitors = self.run.unchanged_monitors;
        let name = to_slug(resource.name.clone());
        match self.prefetched_revisions.remove(&name) {
            Some(None) => {
                let draft = resource.parse(&KIND)?;
                if self.pending_bytes > MAX_APPLY_BATCH_BYTES
                    || self.pending_monitors.contains_dependency_of(&draft.value)
                {
                    self.flush(ctx).await?;
                }
                self.pending_bytes += resource.json_len();
                let outcome = self.pending_monitors.add(ctx, draft).await?;
                return self.warn_of_reused_name(ctx, kind, outcome).await;
            }
            Some(Some(stored_revision @ (id, _)))
                if unchanged_monitors.get(&index) == Some(&stored_revision) =>
            {
                kind.authorise(ctx, id.as_uuid()).await?;
                return Ok(UpsertOutcome::unchanged(Some(id.as_uuid()), name));
            }
            _ => {}
        }

        self.flush(ctx).await?;
        let outcome = one::upsert(ctx, self.run, kind, index, resource).await?;
        if outcome.is_new {
            // Reset the buffer, because its cached monitor count does not include the monitor just
            // created.
            self.pending_monitors = MonitorBatch::default();
        }
        self.warn_of_reused_name(ctx, kind, outcome).await
    }

    /// Warns a team editor about the resources that already list a new monitor's name.
    async fn warn_of_reused_name(
        &mut self,
        ctx: &mut Context<'_>,
        kind: ResourceKind,
        mut outcome: UpsertOutcome,
    ) -> Result<UpsertOutcome, Problem> {
        if ctx.caller.is_team_editor && kind == ResourceKind::Monitor && outcome.is_new {
            let referrers = match &mut self.referrers {
                Some(referrers) => referrers,
                empty => empty.insert(Referrers::load(ctx.tx, ctx.organisation, None).await?),
            };
            outcome.feedback.warnings.extend(referrers.reused_name_warnings(&outcome.name));
        }
        Ok(outcome)
    }

    /// Inserts the buffered monitors.
    pub(super) async fn flush(&mut self, ctx: &mut Context<'_>) -> Result<(), Problem> {
        let options = self.run.options;
        let ids = self.pending_monitors.flush(ctx.tx, ctx.api, ctx.caller).await?;
        self.pending_bytes = 0;
        if !self.run.is_managed {
            return Ok(());
        }

        let owner = self.owner();
        Ok(sources::set_owner(
            ctx.tx,
            ctx.organisation,
            ResourceKind::Monitor.as_ref(),
            &ids,
            &owner,
            &options.paths,
        )
        .await?)
    }

    fn owner(&self) -> Owner {
        let options = self.run.options;
        Owner { source: options.source.clone(), repository: options.repository.clone() }
    }
}
