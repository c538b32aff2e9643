//! The rule for teams.
//!
//! A viewer who belongs to teams is a *team editor*. A team editor may make an editor's change if
//! everything it touches belongs to one of those teams, both before and after the change.
//!
//! A team is a value of the [`TEAM_LABEL`] label, so teams don't have to be created.

use super::Role;
use crate::notification::{ANY, Labels};
use hyperverge_protocol::limits::MAX_NAME_BYTES;
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeSet;
use std::fmt;

pub use crate::notification::TEAM_LABEL;

/// Maximum number of teams that an admin can assign to a user or API token.
pub const MAX_TEAMS: usize = 100;

const NAME_RULE: &str = "must be a team name of 1 to 63 bytes, without commas or `*`";

/// The team that a resource belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ownership {
    /// The resource as errors describe it, such as `monitor checkout`.
    pub subject: String,
    /// `None` and [`ANY`] both mean that the resource belongs to the organisation.
    pub team: Option<String>,
    /// The field that would assign the resource to a team.
    pub field: Option<&'static str>,
}

impl Ownership {
    /// Describes a resource that can't belong to a team.
    pub fn organisation(subject: impl Into<String>) -> Self {
        Self { subject: subject.into(), team: None, field: None }
    }

    pub fn from_labels(subject: String, labels: &Labels, field: &'static str) -> Self {
        Self { subject, team: labels.get(TEAM_LABEL).cloned(), field: Some(field) }
    }

    /// Describes a resource that has a `team` field.
    pub fn from_field(subject: String, team: Option<&String>) -> Self {
        Self { subject, team: team.cloned(), field: Some("team") }
    }
}

/// The resources that a caller may change, provided that their role allows the operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Permissions {
    Unrestricted,
    Teams(Vec<String>),
}

impl Permissions {
    pub fn covers(&self, team: Option<&String>) -> bool {
        match self {
            Self::Unrestricted => true,
            Self::Teams(teams) => team.is_some_and(|team| team != ANY && teams.contains(team)),
        }
    }

    /// Decides whether the caller may change a resource.
    pub fn check_change(&self, ownership: Ownership) -> Result<(), Denial> {
        match self {
            Self::Teams(teams) if !self.covers(ownership.team.as_ref()) => {
                Err(Denial { ownership, teams: teams.clone() })
            }
            _ => Ok(()),
        }
    }

    /// Decides whether the caller may start to use a secret or private region, which an admin can
    /// share with all teams.
    pub fn check_use(&self, ownership: Ownership) -> Result<(), Denial> {
        if ownership.team.as_deref() == Some(ANY) { Ok(()) } else { self.check_change(ownership) }
    }
}

/// A change touches a resource outside the caller's teams.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct Denial {
    ownership: Ownership,
    teams: Vec<String>,
}

impl fmt::Display for Denial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Ownership { subject, team, field } = &self.ownership;
        let owner = match (team.as_deref(), field) {
            (Some(ANY), _) => "the organisation because it covers all teams".to_owned(),
            (Some(team), _) => format!("team {team}"),
            (None, Some(field)) => {
                format!("the organisation because its `{field}` does not specify a team")
            }
            (None, None) => "the organisation".to_owned(),
        };
        let membership = match self.teams.as_slice() {
            [] => "no team".to_owned(),
            [team] => format!("team {team}"),
            teams => format!("teams {}", teams.join(", ")),
        };
        write!(f, "{subject} belongs to {owner}, but you are in {membership}")
    }
}

/// The role and teams of a user or API token.
#[derive(Debug, Clone, Copy)]
pub struct Grant<'a> {
    pub role: Role,
    pub teams: &'a [String],
}

/// Returns the teams that an API token can act for, which never exceed its owner's permissions.
pub fn token_teams(token: Grant<'_>, owner: Grant<'_>) -> Vec<String> {
    if owner.role >= Role::Editor {
        return token.teams.to_vec();
    }
    let is_granted = |team: &&String| token.role >= Role::Editor || token.teams.contains(team);
    owner.teams.iter().filter(is_granted).cloned().collect()
}

pub fn is_valid_name(name: &str) -> bool {
    (1..=MAX_NAME_BYTES).contains(&name.len())
        && !name.contains(|c: char| c.is_control() || c == ',' || c == '*')
}

/// Trims, sorts and deduplicates the team names in `field`.
pub fn parse_names(field: &str, names: &[impl AsRef<str>]) -> Result<Vec<String>, FieldProblem> {
    if names.len() > MAX_TEAMS {
        return Err(FieldProblem::new(field, format!("must list at most {MAX_TEAMS} teams")));
    }
    let names = names.iter().map(|name| name.as_ref().trim());
    match names.clone().position(|name| !is_valid_name(name)) {
        Some(index) => Err(FieldProblem::new(format!("{field}[{index}]"), NAME_RULE)),
        None => Ok(BTreeSet::from_iter(names).into_iter().map(str::to_owned).collect()),
    }
}

/// Parses a resource's `team` field, in which an empty string means the organisation.
pub fn parse_owner(text: &str) -> Result<Option<String>, FieldProblem> {
    match text.trim() {
        "" => Ok(None),
        name if name == ANY || is_valid_name(name) => Ok(Some(name.to_owned())),
        _ => Err(FieldProblem::new("team", NAME_RULE)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(names: &[&str]) -> Vec<String> {
        parse_names("teams", names).unwrap()
    }

    #[test]
    fn shared_resources_can_be_used_but_not_changed() {
        let search = Permissions::Teams(names(&["search"]));
        for (team, can_change, can_use) in [
            (Some("search"), true, true),
            (Some("Search"), false, false),
            (Some(ANY), false, true),
            (None, false, false),
        ] {
            let secret = Ownership::from_field("secret".into(), team.map(str::to_owned).as_ref());
            assert_eq!(search.check_change(secret.clone()).is_ok(), can_change, "{team:?}");
            assert_eq!(search.check_use(secret.clone()).is_ok(), can_use, "{team:?}");
            assert!(Permissions::Unrestricted.check_change(secret).is_ok());
        }
    }

    #[test]
    fn denial_explains_that_resource_is_shared() {
        let secret = Ownership::from_field("secret key".into(), Some(&ANY.to_owned()));
        let denial = Permissions::Teams(names(&["search"])).check_change(secret).unwrap_err();
        assert!(denial.to_string().contains("because it covers all teams"), "{denial}");
    }

    #[test]
    fn token_never_exceeds_its_owner() {
        let [granted, owned] = [names(&["a", "b"]), names(&["b", "c"])];
        let teams = |token_role, owner_role| {
            let token = Grant { role: token_role, teams: &granted };
            token_teams(token, Grant { role: owner_role, teams: &owned })
        };
        assert_eq!(teams(Role::Viewer, Role::Admin), granted);
        assert_eq!(teams(Role::Viewer, Role::Viewer), ["b"]);
        assert_eq!(teams(Role::Editor, Role::Viewer), owned);
    }

    #[test]
    fn names_are_normalised_and_wildcards_rejected() {
        assert_eq!(names(&["b", " a ", "b"]), ["a", "b"]);
        for name in ["", " ", "*", "a,b", "a\0"] {
            assert!(parse_names("teams", &[name]).is_err(), "{name:?}");
        }
    }
}
