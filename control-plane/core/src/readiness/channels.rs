//! The readiness item about the channels that alerts are sent to.

use super::{Assessment, format_names};
use crate::correlation::{Scope, Verdict};
use crate::incident::{severity, simulated_outage};
use crate::notification::route::{
    IncidentAttributes, Recipients, Route, matching_routes, select_recipients,
};
use crate::objective::ObjectiveSpec;
use crate::subject::SubjectKind;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::{BTreeMap, BTreeSet};

/// Whether a channel is known to deliver alerts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChannelStatus {
    /// The latest test or notification was accepted, and the settings haven't changed since.
    Verified,
    Unverified,
    /// Disabled by a user, which is harmless next to a verified channel.
    Paused,
    /// Disabled because its destination no longer exists.
    Gone,
}

#[derive(Debug, Clone, Copy)]
pub struct ChannelState {
    pub is_default: bool,
    pub status: ChannelStatus,
}

/// Everything that determines where an organisation's alerts go.
#[derive(Debug)]
pub struct AlertRouting<'a> {
    /// Keyed by name.
    pub channels: BTreeMap<String, ChannelState>,
    pub routes: Vec<Route>,
    /// The enabled monitors.
    pub monitors: Vec<&'a MonitorSpec>,
    pub objectives: Vec<&'a ObjectiveSpec>,
    pub now: Timestamp,
}

/// The names of unusable channels, and of whatever sends alerts to them.
#[derive(Default)]
struct Gaps<'a> {
    channels: BTreeSet<&'a String>,
    senders: BTreeSet<String>,
}

impl<'a> Gaps<'a> {
    fn add(&mut self, sender: &str, channels: &[&'a String]) {
        if !channels.is_empty() {
            self.senders.insert(sender.to_owned());
            self.channels.extend(channels);
        }
    }
}

impl AlertRouting<'_> {
    /// Requires every channel that an alert can reach to be verified, at any time of day. Default
    /// channels are always needed, because alerts about the installation are sent there.
    pub fn assess(&self) -> Assessment {
        let defaults = self.channels.iter().filter(|(_, channel)| channel.is_default);
        let defaults: Vec<String> = defaults.map(|(name, _)| name.clone()).collect();
        let unusable_defaults = self.find_unusable(&defaults);

        let mut gaps = self.find_gaps();
        if defaults.is_empty() || !unusable_defaults.is_empty() {
            let monitors = self.monitors.iter().filter(|spec| self.uses_defaults(spec));
            gaps.senders.extend(monitors.map(|spec| spec.name.clone()));
            gaps.senders.insert("HyperVerge itself".to_owned());
            gaps.channels.extend(unusable_defaults);
        }
        let verified = defaults.iter().rfind(|name| self.status(name) == ChannelStatus::Verified);
        if let Some(name) = verified
            && gaps.senders.is_empty()
        {
            return Assessment::ready(format!(
                "The default channel {name} accepted its last message."
            ));
        }

        let effect = format!("Alerts may not be delivered for: {}.", format_names(&gaps.senders));
        if gaps.channels.is_empty() {
            return Assessment::not_ready(
                format!("There is no default channel. {effect}"),
                "Add a channel or run `hyperverge channels edit NAME --default`, then send it a test.",
            );
        }
        let causes = gaps.channels.iter().map(|name| match self.status(name) {
            ChannelStatus::Unverified => format!("{name} is untested or failing"),
            _ => format!("{name} is disabled"),
        });
        Assessment::not_ready(
            format!("Channel {}. {effect}", format_names(causes)),
            "Make sure that each channel is enabled, and test it: `hyperverge channels test NAME`.",
        )
    }

    /// Finds the unusable channels that monitors, SLOs and routes specify.
    fn find_gaps(&self) -> Gaps<'_> {
        let mut gaps = Gaps::default();
        let mut broken_routes = Vec::new();
        for route in &self.routes {
            let unusable = self.find_unusable_in_route(route);
            if route.matcher.subject.iter().any(|subject| *subject != SubjectKind::Monitor) {
                gaps.add(&format!("route {}", route.name), &unusable);
            }
            if !unusable.is_empty() {
                broken_routes.push(route);
            }
        }

        for spec in &self.monitors {
            gaps.add(&spec.name, &self.find_unusable(&spec.notify));
            for route in find_possible_routes(&broken_routes, spec) {
                gaps.add(&spec.name, &self.find_unusable_in_route(route));
            }
        }
        for spec in self.objectives.iter().filter(|spec| spec.alerts) {
            gaps.add(&format!("SLO {}", spec.name), &self.find_unusable(&spec.notify));
        }
        gaps
    }

    fn find_unusable_in_route<'r>(&self, route: &'r Route) -> Vec<&'r String> {
        let lists = route.channel_lists(self.now).into_iter();
        lists.flat_map(|(_, names)| self.find_unusable(names)).collect()
    }

    /// Returns the channels that need attention, among channels that are notified together.
    fn find_unusable<'n>(&self, names: &'n [String]) -> Vec<&'n String> {
        let has_verified = names.iter().any(|name| self.status(name) == ChannelStatus::Verified);
        let is_unusable = |name: &&String| match self.status(name) {
            ChannelStatus::Verified => false,
            ChannelStatus::Paused => !has_verified,
            ChannelStatus::Unverified | ChannelStatus::Gone => true,
        };
        names.iter().filter(is_unusable).collect()
    }

    fn status(&self, name: &str) -> ChannelStatus {
        self.channels.get(name).map_or(ChannelStatus::Gone, |channel| channel.status)
    }

    /// Returns `true` if an outage goes to the default channels, at least outside routes' hours.
    fn uses_defaults(&self, spec: &MonitorSpec) -> bool {
        let permanent_routes = self.routes.iter().filter(|route| route.hours.is_empty());
        select_recipients(&spec.notify, permanent_routes, &simulated_outage(spec))
            == Recipients::Defaults
    }
}

/// Returns the routes that match any kind of incident of the monitor, possibly more than once.
fn find_possible_routes<'r>(routes: &[&'r Route], spec: &MonitorSpec) -> Vec<&'r Route> {
    let mut incident = simulated_outage(spec);
    let mut matches = Vec::new();
    for verdict in [Verdict::Down, Verdict::Unknown] {
        for scope in [Scope::Global, Scope::Regional, Scope::Local] {
            // These two verdicts produce every severity that is possible in each scope.
            let severity = severity(verdict, scope, &spec.labels);
            incident = IncidentAttributes { verdict, scope, severity, ..incident };
            matches.extend(matching_routes(routes.iter().copied(), &incident));
        }
    }
    matches
}
