//! Declares who owns each kind of resource, and what it uses. A new resource doesn't compile until
//! it is listed here.

use hyperverge_control_core::ids::{IncidentId, StatusPageId};
use hyperverge_control_core::notification::ANY;
use hyperverge_control_core::notification::suppression::{Suppression, SuppressionKind};
use hyperverge_control_core::people::teams::Ownership;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::api_tokens::ApiToken;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::incidents::Incident;
use hyperverge_control_store::manual_corrections::StoredCorrection;
use hyperverge_control_store::monitors::Monitor;
use hyperverge_control_store::named_secrets::StoredSecret;
use hyperverge_control_store::objectives::StoredObjective;
use hyperverge_control_store::regions::Region;
use hyperverge_control_store::report_mails::StoredSchedule;
use hyperverge_control_store::routes::StoredRoute;
use hyperverge_control_store::status_pages::{StoredPage, StoredPost};
use hyperverge_control_store::suppressions::StoredSuppression;
use hyperverge_control_store::tokens::EnrollmentToken;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

pub(crate) trait Owned: Sync {
    /// Returns at least one owner. A team editor must be in the teams of all of them.
    fn owners(&self) -> Vec<Owner>;

    /// Returns the resources that this one uses. Named secrets are authorised when they are loaded
    /// instead, because references to them can be encrypted.
    fn references(&self) -> BTreeSet<Reference> {
        BTreeSet::new()
    }

    /// Returns the team that the resource itself specifies.
    fn assigned_team(&self) -> Option<String> {
        self.owners().into_iter().find_map(|owner| match owner {
            Owner::Direct(ownership) => ownership.team,
            _ => None,
        })
    }

    /// Returns `true` if the resource itself specifies one of `teams`.
    fn is_assigned_to(&self, teams: &[String]) -> bool {
        self.owners().iter().any(|owner| {
            matches!(owner, Owner::Direct(Ownership { team: Some(team), .. }) if teams.contains(team))
        })
    }
}

/// A resource's team, or another resource that it takes its team from.
pub(crate) enum Owner {
    Direct(Ownership),
    Monitor(String),
    Page(StatusPageId),
    Incident(IncidentId),
    /// An incident, and the group of which it is the primary incident.
    IncidentGroup(IncidentId),
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reference {
    /// A monitor that is published, suppressed or corrected. `depends_on` only reads a monitor.
    Monitor(String),
    Channel(String),
    Region(String),
}

fn direct(ownership: Ownership) -> Vec<Owner> {
    vec![Owner::Direct(ownership)]
}

fn by_name(reference: fn(String) -> Reference, names: &[String]) -> BTreeSet<Reference> {
    names.iter().cloned().map(reference).collect()
}

pub(super) fn monitor_ownership(spec: &MonitorSpec) -> Ownership {
    Ownership::from_labels(format!("monitor {}", spec.name), &spec.labels, "labels.team")
}

/// A default channel receives every team's alerts, so it belongs to the organisation.
pub(super) fn channel_ownership(channel: &Channel) -> Ownership {
    if channel.is_default && channel.team.is_some() {
        return Ownership::organisation(format!("default channel {}", channel.name));
    }
    Ownership::from_field(format!("channel {}", channel.name), channel.team.as_ref())
}

pub(super) fn page_ownership(row: &StoredPage) -> Ownership {
    Ownership::from_field(format!("status page {}", row.page.name), row.team.as_ref())
}

impl Owned for MonitorSpec {
    fn owners(&self) -> Vec<Owner> {
        direct(monitor_ownership(self))
    }

    fn references(&self) -> BTreeSet<Reference> {
        &by_name(Reference::Channel, &self.notify) | &by_name(Reference::Region, &self.regions)
    }
}

impl Owned for Monitor {
    fn owners(&self) -> Vec<Owner> {
        self.spec.owners()
    }

    fn references(&self) -> BTreeSet<Reference> {
        Owned::references(&self.spec)
    }
}

impl Owned for Channel {
    fn owners(&self) -> Vec<Owner> {
        direct(channel_ownership(self))
    }
}

impl Owned for StoredRoute {
    fn owners(&self) -> Vec<Owner> {
        let subject = format!("route {}", self.route.name);
        direct(Ownership::from_labels(subject, &self.route.matcher.labels, "match.labels.team"))
    }

    fn references(&self) -> BTreeSet<Reference> {
        let lists = self.route.channel_lists(Timestamp::MIN).into_iter();
        lists.flat_map(|(_, names)| by_name(Reference::Channel, names)).collect()
    }
}

impl Owned for StoredSuppression {
    fn owners(&self) -> Vec<Owner> {
        let Suppression { kind, text, matchers, incident_id, .. } = &self.suppression;
        let subject = match kind {
            SuppressionKind::Silence => "this silence".to_owned(),
            SuppressionKind::Maintenance => format!("maintenance window {text}"),
        };
        let ownership = Ownership::from_labels(subject, &matchers.labels, "matchers.labels.team");
        // The link in an alert creates such a silence, which the team must be able to end.
        let is_silence_by_name = *kind == SuppressionKind::Silence
            && ownership.team.is_none()
            && !matchers.monitors.is_empty()
            && !matchers.monitors.iter().any(|name| name == ANY);

        let mut owners = Vec::from_iter(incident_id.map(Owner::IncidentGroup));
        if is_silence_by_name {
            owners.extend(matchers.monitors.iter().cloned().map(Owner::Monitor));
        } else if !matchers.is_empty() || owners.is_empty() {
            owners.push(Owner::Direct(ownership));
        }
        owners
    }

    fn references(&self) -> BTreeSet<Reference> {
        by_name(Reference::Monitor, &self.suppression.matchers.monitors)
    }
}

impl Owned for StoredObjective {
    fn owners(&self) -> Vec<Owner> {
        let subject = format!("SLO {}", self.spec.name);
        direct(Ownership::from_labels(subject, &self.spec.labels, "labels.team"))
    }

    fn references(&self) -> BTreeSet<Reference> {
        let monitors = by_name(Reference::Monitor, &self.spec.monitors);
        &monitors | &by_name(Reference::Channel, &self.spec.notify)
    }
}

impl Owned for StoredSchedule {
    fn owners(&self) -> Vec<Owner> {
        let subject = format!("report schedule {}", self.spec.name);
        direct(Ownership::from_labels(subject, &self.spec.labels, "labels.team"))
    }

    fn references(&self) -> BTreeSet<Reference> {
        by_name(Reference::Monitor, &self.spec.monitors)
    }
}

impl Owned for StoredCorrection {
    fn owners(&self) -> Vec<Owner> {
        direct(Ownership::from_labels("this correction".to_owned(), &self.labels, "labels.team"))
    }

    fn references(&self) -> BTreeSet<Reference> {
        by_name(Reference::Monitor, &self.monitors)
    }
}

impl Owned for StoredSecret {
    fn owners(&self) -> Vec<Owner> {
        direct(Ownership::from_field(format!("secret {}", self.name), self.team.as_ref()))
    }
}

impl Owned for StoredPage {
    fn owners(&self) -> Vec<Owner> {
        direct(page_ownership(self))
    }

    fn references(&self) -> BTreeSet<Reference> {
        self.page.monitor_names().into_iter().map(Reference::Monitor).collect()
    }
}

impl Owned for StatusPageId {
    fn owners(&self) -> Vec<Owner> {
        vec![Owner::Page(*self)]
    }
}

impl Owned for StoredPost {
    fn owners(&self) -> Vec<Owner> {
        self.page_id.owners()
    }
}

impl Owned for Incident {
    fn owners(&self) -> Vec<Owner> {
        vec![Owner::Incident(self.id)]
    }
}

impl Owned for Region {
    fn owners(&self) -> Vec<Owner> {
        direct(Ownership::organisation(format!("region {}", self.name)))
    }
}

impl Owned for ApiToken {
    fn owners(&self) -> Vec<Owner> {
        direct(Ownership::organisation("this API token"))
    }
}

impl Owned for EnrollmentToken {
    fn owners(&self) -> Vec<Owner> {
        direct(Ownership::organisation("this enrolment token"))
    }
}
