//! Joins the pasts of an objective's monitors. The worst one counts at each moment.

use super::ObjectiveSpec;
use super::burn::RecentPast;
use crate::uptime::{Condition, MonitorPast, OutageIncident, Timeline};
use std::ops::Range;

/// The past of one monitor of an objective.
#[derive(Debug, Clone, Default)]
pub struct MemberPast {
    pub past: MonitorPast,
    /// When the objective selected it.
    pub selected: Vec<Range<i64>>,
    /// Its recent silences and maintenance windows.
    pub suppressed: Vec<Range<i64>>,
    /// Its recent outages.
    pub incidents: Vec<OutageIncident>,
}

/// The past of an objective. `Down` is its bad time.
#[derive(Debug, Clone, Default)]
pub struct ObjectivePast {
    pub corrected: Timeline,
    pub measured: Timeline,
    pub recent: RecentPast,
    /// The monitors that it selects at the end, and those of them without data.
    pub monitors: usize,
    pub monitors_without_data: usize,
}

impl ObjectivePast {
    /// The past that one monitor gives, up to `end`.
    pub fn of(spec: &ObjectiveSpec, member: MemberPast, end: i64) -> Self {
        let MemberPast { mut past, selected, mut suppressed, incidents } = member;
        if spec.count_maintenance {
            past.maintenance.clear();
        }
        // Corrected time needs no alert. `Unknown` lets the other monitors decide.
        suppressed.extend(past.corrections.iter().map(|it| it.time.clone()));
        let all = past.record.covered(&suppressed, Condition::Unknown).within(&selected);
        let notified = incidents.iter().filter(|it| it.is_notified).map(|it| it.time.clone());
        let notified = Vec::from_iter(notified);
        let is_selected = selected.iter().any(|time| time.contains(&(end - 1)));
        let is_suppressed = suppressed.iter().any(|time| time.contains(&(end - 1)));
        // The good time of other monitors must count during its maintenance, as their bad time does.
        let [corrected, measured] = [past.corrected(), past.measured()]
            .map(|it| it.replaced(Condition::Maintenance, Condition::Excluded).within(&selected));
        Self {
            corrected,
            measured,
            monitors: usize::from(is_selected),
            monitors_without_data: usize::from(
                is_selected && past.record.at(end - 1) <= Condition::Unknown,
            ),
            recent: RecentPast {
                unnotified: all.covered(&notified, Condition::Unknown),
                notified: Timeline::during(&notified, Condition::Down).within(&selected),
                has_open_outage: is_selected
                    && !is_suppressed
                    && incidents.iter().any(|it| it.is_open),
                all,
            },
        }
    }

    /// The past that several give together.
    pub fn worst(parts: &[Self]) -> Self {
        let worst = |of: fn(&Self) -> &Timeline| Timeline::worst(parts.iter().map(of));
        Self {
            corrected: worst(|it| &it.corrected),
            measured: worst(|it| &it.measured),
            monitors: parts.iter().map(|it| it.monitors).sum(),
            monitors_without_data: parts.iter().map(|it| it.monitors_without_data).sum(),
            recent: RecentPast {
                all: worst(|it| &it.recent.all),
                unnotified: worst(|it| &it.recent.unnotified),
                notified: worst(|it| &it.recent.notified),
                has_open_outage: parts.iter().any(|it| it.recent.has_open_outage),
            },
        }
    }
}
