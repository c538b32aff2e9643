//! Looks up and validates a plan's monitors, regions and agents before anything is written.

use anyhow::{Context, Result, ensure};
use hyperverge_control_core::assignment::{Slots, voting_region_names};
use hyperverge_control_core::generated::{LABEL, MonitorPlan, HistoryPlan, Period, SeriesGenerator};
use hyperverge_control_core::history::Revision;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::agents::{self, Agent, AgentFilter, AgentState};
use hyperverge_control_store::{Tx, history, monitors, regions};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::ops::Range;

/// A monitor for which history will be generated.
#[derive(Debug)]
pub(super) struct Subject {
    pub(super) organisation_id: OrganisationId,
    pub(super) monitor_id: MonitorId,
    pub(super) plan: MonitorPlan,
    /// The time range covered by the generated history.
    pub(super) range: Range<Timestamp>,
    /// Start of the recent history, which is stored as rows instead of packed segments.
    pub(super) recent_start: Timestamp,
    /// The monitor's revisions, oldest first, backdated to the times in the plan.
    pub(super) revisions: Vec<Revision>,
    /// The check generator for each region, paired with the region's ID.
    pub(super) series: Vec<(RegionId, SeriesGenerator)>,
}

impl Subject {
    /// Loads the monitors in `history_plan`, for a history that finishes at `end`.
    pub(super) async fn find_all(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        past: &HistoryPlan,
        end: Timestamp,
    ) -> Result<Vec<Self>> {
        let mut agents = BTreeMap::new();
        for region in regions::list_names(tx, organisation_id).await? {
            let filter = AgentFilter { states: vec![AgentState::Enrolled], region: Some(region) };
            let first = agents::list(tx, organisation_id, &filter, None, 1).await?.pop();
            agents.extend(filter.region.zip(first));
        }

        let mut subjects = Vec::new();
        for plan in &past.monitors {
            let found = monitors::find_by_name(tx, organisation_id, &plan.name).await?;
            let monitor_id =
                found.with_context(|| format!("there is no monitor {}", plan.name))?.id;
            let mut subject = Self {
                organisation_id,
                monitor_id,
                plan: plan.clone(),
                range: past.start(end)..end,
                recent_start: past.recent_start(end),
                revisions: history::load_revisions(tx, organisation_id, monitor_id, end).await?,
                series: Vec::new(),
            };
            let added = subject.date_revisions().and_then(|()| subject.add_series(&agents));
            added.with_context(|| format!("monitor {}", plan.name))?;
            subjects.push(subject);
        }
        Ok(subjects)
    }

    fn date_revisions(&mut self) -> Result<()> {
        let edits = self.revisions.len().checked_sub(1).context("it cannot be read")?;
        ensure!(
            edits == self.plan.edits.len(),
            "`edits` must have {edits} times, one for each edit"
        );
        let edited = |ago: &Span| self.range.end.saturating_sub(TimeDelta::from_std(ago.0));
        let times = std::iter::once(self.range.start).chain(self.plan.edits.iter().map(edited));
        for (revision, at) in self.revisions.iter_mut().zip(times) {
            revision.created_at = at;
        }
        Ok(())
    }

    fn add_series(&mut self, agents: &BTreeMap<String, Agent>) -> Result<()> {
        for revision in &self.revisions {
            self.validate(&revision.spec, agents)?;
        }

        let newest = &self.revisions.last().context("it cannot be read")?.spec;
        // The recent period must be long enough for the latest check to stay unpacked, and for an
        // outage to recover.
        let checks = (self.range.end - self.recent_start) / interval_ms(newest);
        ensure!(
            checks > i64::from(newest.policy.recover_after),
            "`recent` must last more intervals than its `recover_after`"
        );

        // Leave the current slot empty, so that the agent runs its first check immediately.
        let until = self.range.end - interval_ms(newest);
        let ends = self.revisions.iter().skip(1).map(|next| next.created_at).chain([until]);
        let revisions: Vec<_> = self.revisions.iter().zip(ends).collect();
        let count = u32::try_from(self.plan.regions.len())?;
        for (region, rank) in self.plan.regions.keys().zip(0..) {
            let agent = agents.get(region).with_context(|| format!("{region} has no agent"))?;
            let periods = revisions.iter().map(|(revision, end)| Period {
                revision: revision.number,
                slots: Slots::staggered(self.monitor_id, interval_ms(&revision.spec), rank, count),
                range: revision.created_at..*end,
            });
            let generator = SeriesGenerator {
                monitor_id: self.monitor_id,
                region: region.clone(),
                agent_id: agent.id.clone(),
                address: address(newest),
                periods: periods.collect(),
                end: self.range.end,
            };
            self.series.push((agent.region_id, generator));
        }
        Ok(())
    }

    fn validate(&self, spec: &MonitorSpec, agents: &BTreeMap<String, Agent>) -> Result<()> {
        let (name, value) = LABEL;
        let is_labelled = spec.labels.get(name).is_some_and(|it| it == value);
        ensure!(is_labelled, "it must have the label `{name}: {value}` since its creation");
        ensure!(spec.kind == Kind::Http && spec.enabled, "it must be an enabled `http` monitor");

        let named = spec.regions.iter().map(String::as_str);
        let regions = Vec::from_iter(voting_region_names(named, agents.keys().map(String::as_str)));
        let is_same = regions.iter().eq(self.plan.regions.keys());
        ensure!(is_same, "`regions` must list exactly its regions: {}", regions.join(", "));
        Ok(())
    }
}

pub(super) fn interval_ms(spec: &MonitorSpec) -> TimeDelta {
    TimeDelta::from_std(spec.interval.0).max(TimeDelta::from_millis(1))
}

/// Returns the target's socket address, if its URL contains an IP address and a port.
fn address(spec: &MonitorSpec) -> Option<String> {
    let authority = spec.target.split('/').nth(2)?;
    authority.parse::<SocketAddr>().ok().map(|address| address.to_string())
}
