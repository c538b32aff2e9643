//! The configuration of a status page.

use super::{
    Appearance, MaintenanceNotice, PagePassword, PublicRegion, response_times, validate_line,
};
use crate::words::string_enum;
use hyperverge_protocol::egress::Cidr;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// Maximum number of component groups per page.
pub const MAX_GROUPS: usize = 50;
/// Maximum number of components per page.
pub const MAX_COMPONENTS: usize = 200;
/// Maximum number of monitors per component.
pub const MAX_MONITORS_PER_COMPONENT: usize = 50;
/// Maximum number of networks in a page's allowlist.
pub const MAX_NETWORKS: usize = 50;
/// Maximum length of a name or title.
pub const MAX_TITLE_CHARS: usize = 100;

/// The configuration of a status page.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StatusPage {
    /// The page's slug, used as the last segment of its URL.
    pub name: String,
    pub title: String,
    /// Whether the page is visible to visitors.
    pub published: bool,
    /// A custom domain that serves only this page.
    pub host: Option<String>,
    /// The networks allowed to view the page. An empty list allows everyone.
    pub networks: Vec<Cidr>,
    pub password: Option<PagePassword>,
    /// Components that belong to no group, which are displayed first.
    pub ungrouped: Vec<Component>,
    pub groups: Vec<ComponentGroup>,
    pub appearance: Appearance,
    pub response_times: Vec<PublicRegion>,
    pub maintenance: MaintenanceNotice,
}

/// Components displayed under a common heading.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComponentGroup {
    pub name: String,
    #[serde(rename = "parts")]
    pub components: Vec<Component>,
}

/// A service listed on a status page under its customer-facing name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredComponent")]
pub struct Component {
    pub name: String,
    /// Names of the component's monitors. The component is disrupted when any of them is down.
    pub monitors: Vec<String>,
    pub state: ComponentStateOverride,
    /// Whether a monitor's warning makes the component degraded.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub show_warnings: bool,
}

/// Reads a stored [`Component`]. Versions up to 0.6.0 store the state `degraded` as `disrupted` with
/// a flag.
#[derive(Deserialize)]
struct StoredComponent {
    name: String,
    monitors: Vec<String>,
    state: ComponentStateOverride,
    #[serde(default)]
    degraded: bool,
    #[serde(default)]
    show_warnings: bool,
}

impl From<StoredComponent> for Component {
    fn from(stored: StoredComponent) -> Self {
        let StoredComponent { name, monitors, state, degraded, show_warnings } = stored;
        let state = if degraded { ComponentStateOverride::Degraded } else { state };
        Self { name, monitors, state, show_warnings }
    }
}

/// Whether a component's state is derived from its monitors or set manually.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ComponentStateOverride {
    #[default]
    Automatic,
    Up,
    Degraded,
    Disrupted,
}
string_enum!(
    /// The state of a status page component. Use `automatic` to derive it from the component's monitors.
    ComponentStateOverride as PartWord,
    "component status",
    Automatic = "automatic",
    Up = "up",
    Degraded = "degraded",
    Disrupted = "disrupted"
);

impl StatusPage {
    pub fn components(&self) -> impl Iterator<Item = &Component> {
        self.ungrouped.iter().chain(self.groups.iter().flat_map(|group| &group.components))
    }

    pub fn components_mut(&mut self) -> impl Iterator<Item = &mut Component> {
        self.ungrouped
            .iter_mut()
            .chain(self.groups.iter_mut().flat_map(|group| &mut group.components))
    }

    /// Returns each component with its field path in an API request.
    pub fn components_with_paths(&self) -> impl Iterator<Item = (String, &Component)> {
        let groups = self.groups.iter().enumerate();
        let groups = groups.map(|(index, group)| (format!("groups[{index}]."), &group.components));
        [(String::new(), &self.ungrouped)].into_iter().chain(groups).flat_map(
            |(prefix, components)| {
                components
                    .iter()
                    .enumerate()
                    .map(move |(index, component)| (format!("{prefix}parts[{index}]"), component))
            },
        )
    }

    /// Returns the groups, preceded by an unnamed group for any ungrouped components. Older
    /// versions expect this representation.
    pub fn sections(&self) -> Vec<ComponentGroup> {
        let unnamed_group =
            ComponentGroup { name: String::new(), components: self.ungrouped.clone() };
        let unnamed_group =
            Some(unnamed_group).filter(|unnamed_group| !unnamed_group.components.is_empty());
        unnamed_group.into_iter().chain(self.groups.iter().cloned()).collect()
    }

    /// Sets the groups and ungrouped components from the output of [`Self::sections`].
    pub fn with_sections(self, sections: Vec<ComponentGroup>) -> Self {
        let (unnamed_groups, groups): (Vec<_>, _) =
            sections.into_iter().partition(|section| section.name.is_empty());
        Self {
            ungrouped: unnamed_groups.into_iter().flat_map(|section| section.components).collect(),
            groups,
            ..self
        }
    }

    /// Returns the names of the monitors in all components.
    pub fn monitor_names(&self) -> BTreeSet<String> {
        self.components().flat_map(|component| component.monitors.iter().cloned()).collect()
    }

    /// Returns the page's public URL, which is also the base URL for its other formats and
    /// subscriptions.
    pub fn url(&self, public_url: &str) -> String {
        let public_url = public_url.trim_end_matches('/');
        let name = &self.name;
        match &self.host {
            Some(host) => {
                let scheme = public_url.split("://").next().unwrap_or("https");
                format!("{scheme}://{host}/{name}")
            }
            None => format!("{public_url}/status/{name}"),
        }
    }

    /// Returns `true` if a visitor with this IP address may view the page. An unknown address is
    /// only allowed if the page is unrestricted.
    pub fn allows_visitor(&self, visitor: Option<IpAddr>) -> bool {
        let is_allowed = |visitor| self.networks.iter().any(|network| network.contains(visitor));
        self.networks.is_empty() || visitor.is_some_and(is_allowed)
    }

    /// Returns all validation errors.
    pub fn validate(&self) -> Vec<FieldProblem> {
        let mut problems = self.appearance.validate();
        validate_line("title", &self.title, &mut problems);
        if self.host.as_ref().is_some_and(|host| !is_valid_custom_domain(host)) {
            let message = "must be a host name, such as status.example.com";
            problems.push(FieldProblem::new("host", message));
        }

        if self.networks.len() > MAX_NETWORKS {
            problems.push(FieldProblem::new(
                "networks",
                format!("must have at most {MAX_NETWORKS} networks"),
            ));
        }
        if self.groups.len() > MAX_GROUPS {
            problems.push(FieldProblem::new(
                "groups",
                format!("must have at most {MAX_GROUPS} groups"),
            ));
        }
        if self.components().count() > MAX_COMPONENTS {
            let field = if self.groups.is_empty() { "parts" } else { "groups" };
            problems.push(FieldProblem::new(
                field,
                format!("must have at most {MAX_COMPONENTS} components"),
            ));
        }

        for (index, group) in self.groups.iter().enumerate() {
            validate_line(&format!("groups[{index}].name"), &group.name, &mut problems);
        }

        let mut names = BTreeSet::new();
        for (path, component) in self.components_with_paths() {
            validate_line(&format!("{path}.name"), &component.name, &mut problems);
            if !names.insert(&component.name) {
                let message = "is already used by another component on this page";
                problems.push(FieldProblem::new(format!("{path}.name"), message));
            }
            if component.monitors.len() > MAX_MONITORS_PER_COMPONENT {
                let message = format!("must have at most {MAX_MONITORS_PER_COMPONENT} monitors");
                problems.push(FieldProblem::new(format!("{path}.monitors"), message));
            }
        }

        response_times::validate(&self.response_times, &mut problems);
        problems
    }
}

/// Returns `true` if `host` is an ASCII domain name containing at least one dot.
fn is_valid_custom_domain(host: &str) -> bool {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let has_letter = |label: &str| label.bytes().any(|b| b.is_ascii_alphabetic());
    let top_level = host.rsplit('.').next().unwrap_or_default();
    host.len() <= 253
        && host.contains('.')
        && host.split('.').all(is_label)
        && has_letter(top_level)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_stored_forms_of_a_degraded_component_are_read() {
        let state = ComponentStateOverride::Degraded;
        let component =
            Component { name: "Shop".into(), monitors: Vec::new(), state, show_warnings: false };
        let stored = serde_json::to_value(&component).unwrap();
        assert_eq!(stored["state"], "degraded");

        let flagged = serde_json::json!({ "name": "Shop", "monitors": [], "state": "disrupted", "degraded": true });
        for stored in [stored, flagged] {
            assert_eq!(serde_json::from_value::<Component>(stored).unwrap(), component);
        }
    }

    #[test]
    fn custom_domain_must_be_qualified_host_name() {
        for host in ["status.example.com", "xn--stats-cva.example"] {
            assert!(is_valid_custom_domain(host), "{host}");
        }
        for host in [
            "",
            "localhost",
            "192.0.2.1",
            "a.example:8080",
            "a..example",
            "-a.example",
            "a b.example",
            "[::1]",
        ] {
            assert!(!is_valid_custom_domain(host), "{host}");
        }
    }
}
