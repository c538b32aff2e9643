//! Decides which channels are notified of an incident.
//!
//! A notification goes to the monitor's `notify` channels and to the channels of every matching
//! [`Route`], once each. If there are none, it goes to the default channels.
//!
//! Some incidents go only to routes that name their scope or subject ([`Facts::quiet`]): a failure
//! in fewer regions than the quorum, a distrusted agent, or a region that is offline for a short
//! time.
//!
//! To match on something else, add a field to [`Facts`] and to [`Match`], a [`Mismatch`] that
//! explains it, and a line to [`Match::mismatches`].

use super::escalation::{self, EscalationStep};
use super::hours::{self, Hours};
use super::labels::{self, LabelMismatch, Labels};
use super::limits::ROUTE_CHANNELS;
use crate::correlation::{Scope, Verdict};
use crate::severity::Severity;
use crate::subject::SubjectKind;
use crate::time::Timestamp;
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// What decides which channels are notified of an incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    pub subject: SubjectKind,
    /// The subject's name: of a monitor, an agent or a region.
    pub name: String,
    /// The monitor's labels.
    pub labels: Labels,
    pub severity: Severity,
    /// The incident's verdict. `unknown`: there is no data, or (scope `local`) it fails and only
    /// regions without data keep it from its quorum.
    pub verdict: Verdict,
    pub scope: Scope,
}

impl Facts {
    /// Whether only routes that name its scope or its subject are notified.
    pub fn quiet(&self) -> bool {
        match self.subject {
            SubjectKind::Monitor => self.scope == Scope::Local && self.verdict != Verdict::Unknown,
            // What has been offline for minutes is `global`.
            SubjectKind::Agent
            | SubjectKind::Region
            | SubjectKind::Database
            | SubjectKind::Channel
            | SubjectKind::Secret => self.scope != Scope::Global,
            SubjectKind::Latency => true,
            SubjectKind::Objective => false,
        }
    }

    fn is_unconfirmed(&self) -> bool {
        self.subject == SubjectKind::Monitor
            && (self.verdict, self.scope) == (Verdict::Unknown, Scope::Local)
    }
}

/// Sends matching incidents to channels.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Route {
    pub name: String,
    #[serde(rename = "match", default)]
    pub matches: Match,
    /// Names of channels.
    pub channels: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub escalate: Vec<EscalationStep>,
    /// When it applies. Empty: always.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hours: Vec<Hours>,
}

/// Which incidents a route matches. All fields must match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Match {
    /// All of these labels must match exactly. The value `*` matches any value.
    pub labels: Labels,
    /// Empty: every severity.
    pub severity: Vec<Severity>,
    /// Empty: regional and global. For incidents of agents and regions, every scope.
    pub scope: Vec<Scope>,
    /// Empty: monitors.
    pub subject: Vec<SubjectKind>,
}

/// Why a route does not match an incident.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Mismatch {
    #[error(transparent)]
    Label(#[from] LabelMismatch),
    #[error("its severity is {0}")]
    Severity(Severity),
    #[error("its scope is {0}, which the route must name")]
    Scope(Scope),
    #[error("its subject is a {0}, which the route must name")]
    Subject(SubjectKind),
    #[error("the route gets an incident of its own, for exactly its labels")]
    OwnIncident,
}

impl Match {
    /// Every reason why these facts do not match. Empty if they match.
    pub fn mismatches(&self, facts: &Facts) -> Vec<Mismatch> {
        let mut found: Vec<Mismatch> =
            labels::mismatches(&self.labels, &facts.labels).map(Mismatch::from).collect();
        let is_asked =
            facts.subject == SubjectKind::Latency && self.subject.contains(&facts.subject);
        if is_asked && found.is_empty() && self.labels != facts.labels {
            found.push(Mismatch::OwnIncident);
        }
        if !self.severity.is_empty() && !self.severity.contains(&facts.severity) {
            found.push(Mismatch::Severity(facts.severity));
        }
        let scope = match self.scope.as_slice() {
            // For incidents that are not about monitors, it is enough to name the subject.
            [] => facts.subject != SubjectKind::Monitor || !facts.quiet(),
            named => {
                // If only regions without data keep a failure from its quorum, it counts as
                // `regional`.
                let counts = facts.is_unconfirmed() && named.contains(&Scope::Regional);
                named.contains(&facts.scope) || counts
            }
        };
        if !scope {
            found.push(Mismatch::Scope(facts.scope));
        }
        let subject = match self.subject.as_slice() {
            [] => facts.subject == SubjectKind::Monitor,
            named => named.contains(&facts.subject),
        };
        if !subject {
            found.push(Mismatch::Subject(facts.subject));
        }
        found
    }
}

impl Route {
    /// Every rule that it breaks. Whether its channels exist is not checked here.
    pub fn check(&self) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        if !is_slug(&self.name) {
            problems.push(FieldProblem::new("name", NAME_RULE));
        }
        problems.extend(labels::check(&self.matches.labels, "match.labels"));
        repeated(&self.matches.severity, "match.severity", &mut problems);
        repeated(&self.matches.scope, "match.scope", &mut problems);
        repeated(&self.matches.subject, "match.subject", &mut problems);
        problems.extend(check_channels(&self.channels, "channels"));
        problems.extend(escalation::check(&self.escalate));
        problems.extend(hours::check(&self.hours));
        problems
    }

    /// Since when it has applied without a break. `None`: `now` is outside its hours.
    pub fn applies_since(&self, now: Timestamp) -> Option<Timestamp> {
        if self.hours.is_empty() { Some(Timestamp::MIN) } else { hours::since(&self.hours, now) }
    }

    /// The next time after `now` at which its hours may begin or end.
    pub fn next_change(&self, now: Timestamp) -> Option<Timestamp> {
        hours::next_change(&self.hours, now)
    }

    /// Every list of channels that it has, with its field.
    pub fn channel_lists(&self) -> impl Iterator<Item = (String, &[String])> {
        let steps = self.escalate.iter().enumerate();
        let steps =
            steps.map(|(index, step)| (format!("escalate[{index}].channels"), &*step.channels));
        [("channels".to_owned(), &*self.channels)].into_iter().chain(steps)
    }
}

/// Every rule that a list of channels breaks.
pub(crate) fn check_channels(names: &[String], field: &str) -> Vec<FieldProblem> {
    if !(1..=ROUTE_CHANNELS).contains(&names.len()) {
        return vec![FieldProblem::new(
            field,
            format!("must be 1 to {ROUTE_CHANNELS} channels by name"),
        )];
    }
    let wrong = names.iter().enumerate().filter(|(_, name)| !is_slug(name));
    let mut problems =
        wrong.map(|(index, _)| FieldProblem::new(format!("{field}[{index}]"), NAME_RULE)).collect();
    repeated(names, field, &mut problems);
    problems
}

/// Reports items that are in a list twice.
pub(super) fn repeated<T: PartialEq>(list: &[T], field: &str, problems: &mut Vec<FieldProblem>) {
    for (index, item) in list.iter().enumerate() {
        if list[..index].contains(item) {
            problems.push(FieldProblem::new(format!("{field}[{index}]"), "must not repeat"));
        }
    }
}

/// The routes that match, in their order.
pub fn matching<'a>(routes: impl IntoIterator<Item = &'a Route>, facts: &Facts) -> Vec<&'a Route> {
    routes.into_iter().filter(|route| route.matches.mismatches(facts).is_empty()).collect()
}

/// The channels to notify.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Recipients {
    /// Channels by name: first those of the monitor, then those of the routes.
    Channels(Vec<String>),
    /// The organisation's default channels.
    Defaults,
    Nobody {
        why: String,
    },
}

/// Why nobody is notified of an incident that only routes can match.
pub const NO_ROUTE: &str = "no route names it";

/// The channels to notify of an incident with these facts. `notify` are those of its monitor.
pub fn recipients<'a>(
    notify: &[String],
    routes: impl IntoIterator<Item = &'a Route>,
    facts: &Facts,
) -> Recipients {
    let own = if facts.quiet() { &[] } else { notify };
    let routed = matching(routes, facts).into_iter().flat_map(|route| &route.channels);
    let mut names: Vec<String> = Vec::new();
    for name in own.iter().chain(routed) {
        if !names.contains(name) {
            names.push(name.clone());
        }
    }
    match (names.is_empty(), facts.quiet()) {
        (false, _) => Recipients::Channels(names),
        (true, false) => Recipients::Defaults,
        (true, true) => Recipients::Nobody { why: NO_ROUTE.to_owned() },
    }
}
