//! Decides which channels to notify about an incident.
//!
//! A notification goes once to each of the monitor's `notify` channels and the channels of every
//! matching [`Route`]. If there are none, it goes to the default channels.
//!
//! Low-priority incidents (see [`IncidentAttributes::is_low_priority`]) only go to routes that
//! explicitly list their scope or subject. They include failures below the quorum, distrusted
//! agents and regions that are briefly offline. A failure below the quorum that lasts also goes to
//! [`lasting_warning_recipients`].
//!
//! To match on a new attribute, add a field to [`IncidentAttributes`] and [`RouteMatcher`], add a
//! [`Mismatch`] variant, and check it in [`RouteMatcher::mismatches`].

use super::Selector;
use super::escalation::{self, EscalationStep};
use super::hours::{self, Hours};
use super::labels::{self, LabelMismatch, Labels, TEAM_LABEL};
use super::limits::{MAX_ESCALATION_STEPS, MAX_ROTATION_OVERRIDES, MAX_ROUTE_CHANNELS};
use super::name_changes::replace_name;
use super::rotation::{OnCall, Rotation, Schedule, Shift};
use crate::correlation::{Scope, Verdict};
use crate::severity::Severity;
use crate::subject::SubjectKind;
use crate::time::Timestamp;
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// The attributes of an incident that determine which channels are notified.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncidentAttributes {
    pub subject: SubjectKind,
    /// The name of the monitor, agent or region.
    pub name: String,
    /// The monitor's labels.
    pub labels: Labels,
    /// For a latency incident, what else selects its monitors.
    #[serde(default, skip_serializing_if = "Selector::is_empty")]
    pub selector: Selector,
    pub severity: Severity,
    /// The state that the incident reports. The meaning of `unknown` depends on `scope`:
    ///
    /// - With `local`, some regions are failing, and the monitor would be down if the regions
    ///   without data were failing too.
    /// - Otherwise, there is no data.
    pub verdict: Verdict,
    pub scope: Scope,
}

impl IncidentAttributes {
    /// Returns `true` if notification routes must opt in to this incident, by listing it in their
    /// `scope` or `subject` filter.
    pub fn is_low_priority(&self) -> bool {
        match self.subject {
            SubjectKind::Monitor => self.scope == Scope::Local && self.verdict != Verdict::Unknown,
            // The incident for an offline agent or region is raised to `global` after several
            // minutes.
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

/// A rule that sends matching incidents to a set of channels.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Route {
    pub name: String,
    #[serde(rename = "match", default)]
    pub matcher: RouteMatcher,
    /// Names of the channels to notify.
    pub channels: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub escalate: Vec<EscalationStep>,
    /// The hours during which the route applies. An empty list means always.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hours: Vec<Hours>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rotation: Option<Rotation>,
}

/// A route as it applies at one moment.
#[derive(Debug, Clone)]
pub struct ActiveRoute {
    /// The route, whose channels and escalation steps include those of its rotation.
    pub route: Route,
    /// When the route's hours or the current shift started, which restarts escalation.
    pub since: Timestamp,
    pub shift: Option<Shift>,
}

/// The conditions that an incident must meet to match a route. All fields must match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RouteMatcher {
    /// All of these labels must match exactly. The value `*` matches any value.
    pub labels: Labels,
    #[serde(default, skip_serializing_if = "Selector::is_empty")]
    pub selector: Selector,
    /// The severities to match. An empty list matches every severity.
    pub severity: Vec<Severity>,
    /// The scopes to match. An empty list matches `regional`, `global` and lasting `local`
    /// failures for monitors, and every scope for agents and regions.
    pub scope: Vec<Scope>,
    /// What the incident must be about, such as a monitor, agent or region. An empty list matches
    /// monitors only.
    pub subject: Vec<SubjectKind>,
}

/// Why a route does not match an incident.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Mismatch {
    #[error(transparent)]
    Label(#[from] LabelMismatch),
    #[error("the labels do not match `{0}`")]
    Selector(Selector),
    #[error("the route does not match severity {0}")]
    Severity(Severity),
    #[error("the route does not match scope {0}")]
    Scope(Scope),
    #[error("the route does not match {0} incidents")]
    Subject(SubjectKind),
    #[error("a separate incident covers the monitors with this route's labels")]
    HasSeparateIncident,
}

impl RouteMatcher {
    /// Returns `true` if some incident of a monitor with these labels could match.
    pub fn may_match_monitor(&self, labels: &Labels) -> bool {
        (self.subject.is_empty() || self.subject.contains(&SubjectKind::Monitor))
            && labels::has_labels(labels, &self.labels)
            && self.selector.matches(labels)
    }

    /// Returns every reason why `incident` doesn't match, or an empty list if it matches.
    pub fn mismatches(&self, incident: &IncidentAttributes) -> Vec<Mismatch> {
        let mut mismatches: Vec<Mismatch> =
            labels::mismatches(&self.labels, &incident.labels).map(Mismatch::from).collect();

        let wants_latency =
            incident.subject == SubjectKind::Latency && self.subject.contains(&incident.subject);
        let has_same_selector =
            self.labels == incident.labels && self.selector == incident.selector;
        if wants_latency && mismatches.is_empty() && !has_same_selector {
            mismatches.push(Mismatch::HasSeparateIncident);
        }
        if !wants_latency && !self.selector.matches(&incident.labels) {
            mismatches.push(Mismatch::Selector(self.selector.clone()));
        }
        if !self.severity.is_empty() && !self.severity.contains(&incident.severity) {
            mismatches.push(Mismatch::Severity(incident.severity));
        }

        let scope_matches = match self.scope.as_slice() {
            // A route without a `scope` filter only excludes low-priority monitor incidents. For
            // other kinds of incident, matching the `subject` filter is enough.
            [] => incident.subject != SubjectKind::Monitor || !incident.is_low_priority(),
            scopes => {
                // Routes for `regional` outages also match possible outages, where the monitor
                // would be down if the regions without data were failing too.
                let counts_as_regional =
                    incident.is_unconfirmed() && scopes.contains(&Scope::Regional);
                scopes.contains(&incident.scope) || counts_as_regional
            }
        };
        if !scope_matches {
            mismatches.push(Mismatch::Scope(incident.scope));
        }

        let subject_matches = match self.subject.as_slice() {
            [] => incident.subject == SubjectKind::Monitor,
            subjects => subjects.contains(&incident.subject),
        };
        if !subject_matches {
            mismatches.push(Mismatch::Subject(incident.subject));
        }

        mismatches
    }
}

impl Route {
    /// Validates the route and returns all errors. Doesn't check that its channels exist.
    pub fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = Vec::new();
        if !is_slug(&self.name) {
            problems.push(FieldProblem::new("name", NAME_RULE));
        }
        let RouteMatcher { labels, selector, .. } = &self.matcher;
        problems.extend(labels::check_selection(labels, selector, "match."));
        report_duplicates(&self.matcher.severity, "match.severity", &mut problems);
        report_duplicates(&self.matcher.scope, "match.scope", &mut problems);
        report_duplicates(&self.matcher.subject, "match.subject", &mut problems);
        problems.extend(validate_channel_names(&self.channels, "channels"));
        problems.extend(escalation::validate(&self.escalate));
        problems.extend(hours::validate(&self.hours));
        problems.extend(self.rotation.iter().flat_map(Rotation::validate));
        problems
    }

    /// Returns when the route's current active period started, or `None` if `now` is outside its
    /// hours.
    pub fn active_since(&self, now: Timestamp) -> Option<Timestamp> {
        if self.hours.is_empty() {
            Some(Timestamp::MIN)
        } else {
            hours::active_since(&self.hours, now)
        }
    }

    /// Returns who is on call, if the route has a rotation.
    pub fn on_call(&self, now: Timestamp, is_enabled: impl Fn(&str) -> bool) -> Option<OnCall> {
        Some(Schedule::new(self.rotation.as_ref()?, is_enabled)?.on_call(now))
    }

    /// Returns the route as it applies at `now`, or `None` outside its hours.
    pub fn resolve(
        &self,
        now: Timestamp,
        is_enabled: impl Fn(&str) -> bool,
    ) -> Option<ActiveRoute> {
        let since = self.active_since(now)?;
        let mut route = self.clone();
        let escalate_after = route.rotation.take().and_then(|rotation| rotation.escalate_after);
        let Some(OnCall { current: Some(shift), escalates_to, .. }) = self.on_call(now, is_enabled)
        else {
            return Some(ActiveRoute { route, since, shift: None });
        };

        if !route.channels.contains(&shift.channel) {
            route.channels.push(shift.channel.clone());
        }
        if let Some((after, channel)) = escalate_after.zip(escalates_to) {
            match route.escalate.binary_search_by_key(&after, |step| step.after) {
                Ok(index) => route.escalate[index].channels.push(channel),
                Err(index) => {
                    route.escalate.insert(index, EscalationStep { after, channels: vec![channel] });
                }
            }
        }
        Some(ActiveRoute { route, since: since.max(shift.from), shift: Some(shift) })
    }

    /// Returns the next time after `now` at which [`Self::resolve`] may give another result.
    pub fn next_change(&self, now: Timestamp) -> Option<Timestamp> {
        let schedule =
            self.rotation.as_ref().and_then(|rotation| Schedule::new(rotation, |_| true));
        let next_shift = schedule.and_then(|schedule| schedule.next_boundary(now));
        hours::next_change(&self.hours, now).into_iter().chain(next_shift).min()
    }

    /// Returns `true` if the route escalates at any time.
    pub fn has_escalations(&self) -> bool {
        !self.escalate.is_empty()
            || self.rotation.as_ref().is_some_and(|rotation| rotation.escalate_after.is_some())
    }

    /// Returns each list of channels that the route can notify from `now` on, with its field path.
    pub fn channel_lists(&self, now: Timestamp) -> Vec<(String, &[String])> {
        let mut lists = vec![("channels".to_owned(), &*self.channels)];
        for (index, step) in self.escalate.iter().enumerate().take(MAX_ESCALATION_STEPS) {
            lists.push((format!("escalate[{index}].channels"), &step.channels));
        }
        let Some(rotation) = &self.rotation else { return lists };
        lists.push(("rotation.channels".to_owned(), &rotation.channels));
        for (index, entry) in rotation.overrides().iter().enumerate().take(MAX_ROTATION_OVERRIDES) {
            if !rotation.has_ended(entry, now) {
                let field = format!("rotation.overrides[{index}].channel");
                lists.push((field, std::slice::from_ref(&entry.channel)));
            }
        }
        lists
    }

    /// Replaces every reference to a renamed channel.
    pub fn rename_channel(&mut self, old_name: &str, new_name: &str) {
        replace_name(&mut self.channels, old_name, new_name);
        for step in &mut self.escalate {
            replace_name(&mut step.channels, old_name, new_name);
        }
        let Some(rotation) = &mut self.rotation else { return };
        replace_name(&mut rotation.channels, old_name, new_name);
        for entry in
            rotation.overrides.iter_mut().flatten().filter(|entry| entry.channel == old_name)
        {
            new_name.clone_into(&mut entry.channel);
        }
    }
}

/// Validates a list of channel names and returns all errors.
pub(crate) fn validate_channel_names(names: &[String], field: &str) -> Vec<FieldProblem> {
    if !(1..=MAX_ROUTE_CHANNELS).contains(&names.len()) {
        return vec![FieldProblem::new(
            field,
            format!("must list 1 to {MAX_ROUTE_CHANNELS} channel names"),
        )];
    }

    let invalid_names = names.iter().enumerate().filter(|(_, name)| !is_slug(name));
    let mut problems = invalid_names
        .map(|(index, _)| FieldProblem::new(format!("{field}[{index}]"), NAME_RULE))
        .collect();
    report_duplicates(names, field, &mut problems);
    problems
}

/// Adds an error to `problems` for each duplicate in `list`.
pub(super) fn report_duplicates<T: PartialEq>(
    list: &[T],
    field: &str,
    problems: &mut Vec<FieldProblem>,
) {
    for (index, item) in list.iter().enumerate() {
        if list[..index].contains(item) {
            problems.push(FieldProblem::new(format!("{field}[{index}]"), "is a duplicate"));
        }
    }
}

/// Returns the routes that match `incident`, preserving their order.
pub fn matching_routes<'a>(
    routes: impl IntoIterator<Item = &'a Route>,
    incident: &IncidentAttributes,
) -> Vec<&'a Route> {
    routes.into_iter().filter(|route| route.matcher.mismatches(incident).is_empty()).collect()
}

/// Returns the channels that a team's own routes would notify if `incident` were about a monitor.
///
/// Most teams only route monitor alerts, but also need to know about their SLOs and failing
/// channels. The list is empty for other subjects.
pub fn team_channels<'a>(
    routes: impl IntoIterator<Item = &'a Route>,
    incident: &IncidentAttributes,
) -> Vec<String> {
    let has_owner = matches!(incident.subject, SubjectKind::Objective | SubjectKind::Channel);
    let Some(team) = incident.labels.get(TEAM_LABEL).filter(|_| has_owner) else {
        return Vec::new();
    };

    let as_monitor = IncidentAttributes { subject: SubjectKind::Monitor, ..incident.clone() };
    matching_routes(routes, &as_monitor)
        .into_iter()
        .filter(|route| route.matcher.labels.get(TEAM_LABEL) == Some(team))
        .flat_map(|route| route.channels.iter().cloned())
        .collect()
}

/// The channels to notify.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Recipients {
    /// Channel names, with the monitor's own channels before those from routes.
    Channels(Vec<String>),
    /// The organisation's default channels.
    Defaults,
    Nobody {
        #[serde(rename = "why")]
        reason: String,
    },
}

/// The reason given when a low-priority incident matches no route.
pub const NO_ROUTE_REASON: &str = "no route matches this incident";

/// Returns the additional recipients of a failure below the quorum, once it has lasted. These are
/// the recipients of any other warning, except for routes whose `scope` excludes `local`.
pub fn lasting_warning_recipients<'a>(
    notify: &[String],
    routes: impl IntoIterator<Item = &'a Route>,
    incident: &IncidentAttributes,
) -> Recipients {
    let routes = routes.into_iter().filter(|route| {
        route.matcher.scope.is_empty() || route.matcher.scope.contains(&Scope::Local)
    });
    let as_regional = IncidentAttributes { scope: Scope::Regional, ..incident.clone() };
    select_recipients(notify, routes, &as_regional)
}

/// Returns the channels to notify about `incident`. `notify` lists the monitor's own channels.
pub fn select_recipients<'a>(
    notify: &[String],
    routes: impl IntoIterator<Item = &'a Route>,
    incident: &IncidentAttributes,
) -> Recipients {
    let monitor_channels = if incident.is_low_priority() { &[] } else { notify };
    let route_channels =
        matching_routes(routes, incident).into_iter().flat_map(|route| &route.channels);
    let mut names: Vec<String> = Vec::new();
    for name in monitor_channels.iter().chain(route_channels) {
        if !names.contains(name) {
            names.push(name.clone());
        }
    }

    match (names.is_empty(), incident.is_low_priority()) {
        (false, _) => Recipients::Channels(names),
        (true, false) => Recipients::Defaults,
        (true, true) => Recipients::Nobody { reason: NO_ROUTE_REASON.to_owned() },
    }
}
