//! Incidents for SLOs whose error budget is burning too fast.

use super::burn::Burn;
use super::{Budget, ObjectivePast, ObjectiveSpec};
use crate::correlation::Verdict;
use crate::ids::ChannelId;
use crate::incident::{Closing, Condition, Details, Failure, Open};
use crate::recovery::{Ending, Observation, Proof};
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::elapsed;
use crate::uptime::State;
use std::collections::BTreeSet;

/// The cause recorded for burn rate incidents.
pub const CAUSE: &str = "budget_burn";
const REASON: &str = "burn rates count the time that was bad by the quorum";

/// Returns an SLO's condition. `exempt_channels` have already been notified of all of its downtime
/// as outages.
pub fn condition(
    (spec, budget): (&ObjectiveSpec, &Budget),
    (past, spared): (&ObjectivePast, &BTreeSet<ChannelId>),
    open: Option<&Open>,
    now: Timestamp,
) -> Condition {
    let closing = |news: &str| closing(&spec.name, open, news);
    if !spec.alerts {
        return closing("has its alerts turned off").because(Ending::RuleOff);
    }
    if past.has_open_outage {
        return Condition::Unseen;
    }
    if past.recent.all.at(now - TimeDelta::MILLISECOND) == State::Unchecked {
        return closing("has no monitor that is checked").because(Ending::Unobserved);
    }

    if let Some(burn) = past.recent.burn(spec.target, now) {
        let mut failure = failure(spec, budget, &burn);
        failure.details.spared.clone_from(spared);
        return failure.into();
    }

    let Some(open) = open.filter(|_| past.unsuppressed.burn(spec.target, now).is_none()) else {
        return Condition::Unseen;
    };
    if open.details.definition.as_ref().is_some_and(|then| *then != definition(spec)) {
        let news = "was changed, and its new definition causes no alert";
        return closing(news).because(Ending::Changed);
    }
    if past.lost_failure_at.is_some_and(|at| at > open.started_at) {
        return closing("no longer checks a monitor that used its error budget")
            .because(Ending::Unobserved);
    }

    let good_at = (past.unsuppressed.all.at(now - TimeDelta::MILLISECOND) == State::Up)
        .then_some(now - TimeDelta::MILLISECOND);
    closing(&format!("has stopped using its error budget too fast. {}", rest(budget))).if_proven(
        Proof::from_observation(good_at.map(Observation::HealthyObjective), open.started_at, now),
    )
}

/// Returns the condition for an SLO that has been deleted.
pub fn deleted(name: &str, open: Option<&Open>) -> Condition {
    closing(name, open, "was deleted").because(Ending::Deleted)
}

fn failure(spec: &ObjectiveSpec, budget: &Budget, burn: &Burn) -> Failure {
    let severity = burn.rule.severity;
    let details = Details {
        stage: severity as i64,
        members: [spec.title.as_ref().unwrap_or(&spec.name).clone()].into(),
        definition: Some(definition(spec)),
        ..Details::default()
    };
    let failure =
        Failure::warning(CAUSE, summary(spec, budget, burn), burn.since, &burn.rule.reason());
    Failure { verdict: Verdict::Degraded, severity, details, ..failure }
}

fn definition(spec: &ObjectiveSpec) -> String {
    serde_json::json!([spec.target, spec.latency, spec.monitors, spec.labels]).to_string()
}

fn summary(spec: &ObjectiveSpec, budget: &Budget, burn: &Burn) -> String {
    let fault = spec.latency.map_or("down".to_owned(), |it| format!("slower than {it} or down"));
    format!(
        "{} was {fault} for {} of the last {}, which is {:.1} times what its objective of {}% allows. {}",
        spec.title.as_ref().unwrap_or(&spec.name),
        elapsed(burn.bad_ms),
        elapsed(burn.rule.window_ms),
        burn.rate,
        spec.target.percent(),
        rest(budget),
    )
}

fn rest(budget: &Budget) -> String {
    match budget.left() {
        Some(left) if left > 0.0 => {
            format!("{}% of the error budget is left", (left * 100.0).floor())
        }
        Some(_) => "The error budget is used up".to_owned(),
        None => "Its window has no data yet".to_owned(),
    }
}

fn closing(name: &str, open: Option<&Open>, news: &str) -> Closing {
    let is_critical = open.is_some_and(|open| open.details.stage == Severity::Critical as i64);
    Closing {
        severity: if is_critical { Severity::Critical } else { Severity::Warning },
        ..Closing::new(format!("the objective {name} {news}"), REASON)
    }
}
