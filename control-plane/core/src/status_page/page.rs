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

/// Groups of a page.
pub const GROUPS: usize = 50;
/// Parts of a page.
pub const PARTS: usize = 200;
/// Monitors of a part.
pub const PART_MONITORS: usize = 50;
/// Networks that can see a page.
pub const NETWORKS: usize = 50;
/// Characters of a name or title.
pub const TITLE_CHARS: usize = 100;

/// A status page.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StatusPage {
    /// The last part of its address.
    pub name: String,
    pub title: String,
    /// Visitors can see it.
    pub published: bool,
    /// A host name that shows only this page.
    pub host: Option<String>,
    /// The networks that can see it. Empty: everybody can.
    pub networks: Vec<Cidr>,
    pub password: Option<PagePassword>,
    /// The parts without a group. They come first.
    pub ungrouped: Vec<Part>,
    pub groups: Vec<Group>,
    pub appearance: Appearance,
    pub response_times: Vec<PublicRegion>,
    pub maintenance: MaintenanceNotice,
}

/// Parts under one heading.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub name: String,
    pub parts: Vec<Part>,
}

/// A service that customers know by this name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    pub name: String,
    /// Names of monitors. It is disrupted when one of them is down.
    pub monitors: Vec<String>,
    pub state: PartWord,
}

/// Whether the monitors decide the state of a part, or a person.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum PartWord {
    #[default]
    Automatic,
    Up,
    Disrupted,
}
words!(
    /// The state of a part of a status page.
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

    /// Each part with its field in a request.
    pub fn part_fields(&self) -> impl Iterator<Item = (String, &Part)> {
        let groups = self.groups.iter().enumerate();
        let groups = groups.map(|(place, group)| (format!("groups[{place}]."), &group.parts));
        [(String::new(), &self.ungrouped)].into_iter().chain(groups).flat_map(|(at, parts)| {
            parts.iter().enumerate().map(move |(place, part)| (format!("{at}parts[{place}]"), part))
        })
    }

    /// The groups, after one without a name that has the other parts. Older versions read this form.
    pub fn sections(&self) -> Vec<Group> {
        let first = Group { name: String::new(), parts: self.ungrouped.clone() };
        let first = Some(first).filter(|first| !first.parts.is_empty());
        first.into_iter().chain(self.groups.iter().cloned()).collect()
    }

    /// The reverse of [`Self::sections`].
    pub fn with_sections(self, sections: Vec<Group>) -> Self {
        let (unnamed, groups): (Vec<_>, _) =
            sections.into_iter().partition(|it| it.name.is_empty());
        Self { ungrouped: unnamed.into_iter().flat_map(|it| it.parts).collect(), groups, ..self }
    }

    /// The names of the monitors of all its parts.
    pub fn monitors(&self) -> BTreeSet<String> {
        self.parts().flat_map(|part| part.monitors.iter().cloned()).collect()
    }

    /// Its address for visitors. Other formats and the subscriptions are below this address.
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

    /// Whether a visitor with this address can see it, if the address is known.
    pub fn admits(&self, visitor: Option<IpAddr>) -> bool {
        let is_in = |visitor| self.networks.iter().any(|network| network.contains(visitor));
        self.networks.is_empty() || visitor.is_some_and(is_in)
    }

    /// Every rule that it breaks.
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

/// A name with a dot, in ASCII.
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
