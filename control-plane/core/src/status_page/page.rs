//! The configuration of a status page.

use super::{
    Appearance, MaintenanceNotice, PagePassword, PublicRegion, check_line, response_times,
};
use crate::words::words;
use hyperverge_protocol::egress::Cidr;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// Maximum number of component groups per page.
pub const GROUPS: usize = 50;
/// Maximum number of components per page.
pub const PARTS: usize = 200;
/// Maximum number of monitors per component.
pub const PART_MONITORS: usize = 50;
/// Maximum number of networks in a page's allowlist.
pub const NETWORKS: usize = 50;
/// Maximum length of a name or title.
pub const TITLE_CHARS: usize = 100;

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
    pub ungrouped: Vec<Part>,
    pub groups: Vec<Group>,
    pub appearance: Appearance,
    pub response_times: Vec<PublicRegion>,
    pub maintenance: MaintenanceNotice,
}

/// Components displayed under a common heading.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub name: String,
    pub parts: Vec<Part>,
}

/// A service listed on a status page under its customer-facing name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    pub name: String,
    /// Names of the component's monitors. The component is disrupted when any of them is down.
    pub monitors: Vec<String>,
    pub state: PartWord,
}

/// Whether a component's state is derived from its monitors or set manually.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum PartWord {
    #[default]
    Automatic,
    Up,
    Disrupted,
}
words!(
    /// The state of a status page component. Use `automatic` to derive it from the component's monitors.
    PartWord,
    "state of a part",
    Automatic = "automatic",
    Up = "up",
    Disrupted = "disrupted"
);

impl StatusPage {
    pub fn parts(&self) -> impl Iterator<Item = &Part> {
        self.ungrouped.iter().chain(self.groups.iter().flat_map(|group| &group.parts))
    }

    pub fn parts_mut(&mut self) -> impl Iterator<Item = &mut Part> {
        self.ungrouped.iter_mut().chain(self.groups.iter_mut().flat_map(|group| &mut group.parts))
    }

    /// Returns each component with its field path in an API request.
    pub fn part_fields(&self) -> impl Iterator<Item = (String, &Part)> {
        let groups = self.groups.iter().enumerate();
        let groups = groups.map(|(place, group)| (format!("groups[{place}]."), &group.parts));
        [(String::new(), &self.ungrouped)].into_iter().chain(groups).flat_map(|(at, parts)| {
            parts.iter().enumerate().map(move |(place, part)| (format!("{at}parts[{place}]"), part))
        })
    }

    /// Returns the groups, preceded by an unnamed group for any ungrouped components. Older
    /// versions expect this representation.
    pub fn sections(&self) -> Vec<Group> {
        let first = Group { name: String::new(), parts: self.ungrouped.clone() };
        let first = Some(first).filter(|first| !first.parts.is_empty());
        first.into_iter().chain(self.groups.iter().cloned()).collect()
    }

    /// Sets the groups and ungrouped components from the output of [`Self::sections`].
    pub fn with_sections(self, sections: Vec<Group>) -> Self {
        let (unnamed, groups): (Vec<_>, _) =
            sections.into_iter().partition(|it| it.name.is_empty());
        Self { ungrouped: unnamed.into_iter().flat_map(|it| it.parts).collect(), groups, ..self }
    }

    /// Returns the names of the monitors in all components.
    pub fn monitors(&self) -> BTreeSet<String> {
        self.parts().flat_map(|part| part.monitors.iter().cloned()).collect()
    }

    /// Returns the page's public URL, which is also the base URL for its other formats and
    /// subscriptions.
    pub fn url(&self, public_url: &str) -> String {
        let (public_url, name) = (public_url.trim_end_matches('/'), &self.name);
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
    pub fn admits(&self, visitor: Option<IpAddr>) -> bool {
        let is_in = |visitor| self.networks.iter().any(|network| network.contains(visitor));
        self.networks.is_empty() || visitor.is_some_and(is_in)
    }

    /// Returns all validation errors.
    pub fn check(&self) -> Vec<FieldProblem> {
        let mut problems = self.appearance.check();
        check_line("title", &self.title, &mut problems);
        if self.host.as_ref().is_some_and(|host| !is_host(host)) {
            let rule = "must be a host name, such as status.example.com";
            problems.push(FieldProblem::new("host", rule));
        }

        if self.networks.len() > NETWORKS {
            problems.push(FieldProblem::new("networks", format!("must be at most {NETWORKS}")));
        }
        if self.groups.len() > GROUPS {
            problems.push(FieldProblem::new("groups", format!("must be at most {GROUPS}")));
        }
        if self.parts().count() > PARTS {
            let field = if self.groups.is_empty() { "parts" } else { "groups" };
            problems
                .push(FieldProblem::new(field, format!("must have at most {PARTS} components")));
        }

        for (place, group) in self.groups.iter().enumerate() {
            check_line(&format!("groups[{place}].name"), &group.name, &mut problems);
        }

        let mut names = BTreeSet::new();
        for (at, part) in self.part_fields() {
            check_line(&format!("{at}.name"), &part.name, &mut problems);
            if !names.insert(&part.name) {
                let rule = "is the name of another component of this page";
                problems.push(FieldProblem::new(format!("{at}.name"), rule));
            }
            if part.monitors.len() > PART_MONITORS {
                let rule = format!("must be at most {PART_MONITORS}");
                problems.push(FieldProblem::new(format!("{at}.monitors"), rule));
            }
        }

        response_times::check(&self.response_times, &mut problems);
        problems
    }
}

/// Returns `true` if `host` is an ASCII domain name containing at least one dot.
fn is_host(host: &str) -> bool {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let has_letter = |label: &str| label.bytes().any(|b| b.is_ascii_alphabetic());
    let last = host.rsplit('.').next().unwrap_or_default();
    host.len() <= 253 && host.contains('.') && host.split('.').all(is_label) && has_letter(last)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_a_name_of_its_own() {
        for host in ["status.example.com", "xn--stats-cva.example"] {
            assert!(is_host(host), "{host}");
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
            assert!(!is_host(host), "{host}");
        }
    }
}
