//! Settings for single sign-on (SSO) with an OpenID Connect provider.

use super::Secret;
use super::check::Validator;
use hyperverge_control_core::people::email::is_valid_domain;
use hyperverge_control_core::people::{AccessPolicy, Role, teams};
use hyperverge_protocol::egress::parse_url;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const GOOGLE_ISSUER: &str = "https://accounts.google.com";
/// Authorisation request parameters that the OIDC flow sets itself, and which cannot be overridden.
const RESERVED_PARAMETERS: [&str; 9] = [
    "client_id",
    "code_challenge",
    "code_challenge_method",
    "nonce",
    "redirect_uri",
    "response_mode",
    "response_type",
    "scope",
    "state",
];

/// The `[oidc]` section, which configures the SSO provider and who may sign in.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OidcSettings {
    /// The provider's issuer URL. If empty, SSO is disabled.
    pub issuer: String,
    pub client_id: String,
    /// The OAuth client secret. Leave this empty for a public client.
    pub client_secret: Secret,
    /// The provider name shown on the sign-in button.
    pub name: String,
    pub scopes: Vec<String>,
    /// Whether to request a refresh token, so that users can be verified daily.
    pub offline_access: bool,
    /// The claim that lists a user's groups.
    pub groups_claim: String,
    /// Mappings of the form `group=role`. A user in several groups gets the highest role.
    pub groups: Vec<String>,
    /// Mappings of the form `group=team`. A user joins the teams of all their groups.
    pub teams: Vec<String>,
    /// The role for users who are in no mapped group. If empty, those users cannot sign in.
    pub default_role: String,
    /// Name or ID of the organisation that uses this provider. Defaults to the first organisation.
    pub organisation: String,
    /// Email domains that may sign in. If empty, all domains are allowed.
    pub allowed_domains: Vec<String>,
    /// Whether the organisation's users may also sign in with a password.
    pub passwords: bool,
    /// Extra parameters for the authorisation request, as `name=value`.
    pub parameters: Vec<String>,
}

impl Default for OidcSettings {
    fn default() -> Self {
        Self {
            issuer: String::new(),
            client_id: "hyperverge".into(),
            client_secret: Secret::default(),
            name: "Single sign-on".into(),
            scopes: ["email", "profile"].map(str::to_owned).to_vec(),
            offline_access: true,
            groups_claim: "groups".into(),
            groups: Vec::new(),
            teams: Vec::new(),
            default_role: String::new(),
            organisation: String::new(),
            allowed_domains: Vec::new(),
            passwords: true,
            parameters: Vec::new(),
        }
    }
}

impl OidcSettings {
    /// Returns the access policy defined by these settings.
    pub fn policy(&self) -> AccessPolicy {
        let mut group_teams = BTreeMap::<String, BTreeSet<String>>::new();
        for (group, team) in self.teams.iter().filter_map(|entry| parse_team_mapping(entry)) {
            group_teams.entry(group.to_owned()).or_default().insert(team.to_owned());
        }
        AccessPolicy {
            group_teams,
            group_roles: self
                .groups
                .iter()
                .filter_map(|entry| parse_group_mapping(entry))
                .collect(),
            default_role: parse_role(&self.default_role),
            allowed_domains: self
                .allowed_domains
                .iter()
                .map(|entry| normalise_domain(entry))
                .collect(),
            needs_hosted_domain: self.is_google(),
        }
    }

    pub fn is_google(&self) -> bool {
        self.issuer == GOOGLE_ISSUER
    }

    pub(super) fn validate(&self, validator: &mut Validator<'_>) {
        if !self.issuer.is_empty() {
            validator.require_ok(
                parse_url(&self.issuer).map_err(|error| error.to_string()),
                "oidc.issuer",
            );
        }

        let is_default_role_valid =
            self.default_role.is_empty() || parse_role(&self.default_role).is_some();
        validator.require(
            is_default_role_valid,
            "oidc.default_role",
            "must be viewer, editor, admin or owner",
        );
        let are_groups_valid = self.groups.iter().all(|entry| parse_group_mapping(entry).is_some());
        validator.require(
            are_groups_valid,
            "oidc.groups",
            "must be a list of GROUP=ROLE entries, such as \"ops=admin\"",
        );

        validator.require(
            self.teams.iter().all(|entry| parse_team_mapping(entry).is_some()),
            "oidc.teams",
            "must be a list of GROUP=TEAM entries, such as \"payments-developers=payments\"",
        );

        for entry in &self.allowed_domains {
            let message =
                format!("must be a list of domains such as \"example.com\", not {entry:?}");
            validator.require(
                is_valid_domain(&normalise_domain(entry)),
                "oidc.allowed_domains",
                message,
            );
        }

        let has_sign_in_method = self.passwords || !self.issuer.is_empty();
        validator.require(
            has_sign_in_method,
            "oidc.passwords",
            "can only be false when oidc.issuer is set",
        );

        for entry in &self.parameters {
            let name = entry.split_once('=').map(|(name, _)| name.trim());
            let is_allowed =
                name.is_some_and(|name| !name.is_empty() && !RESERVED_PARAMETERS.contains(&name));
            let message = format!(
                "entry {entry:?} must be NAME=VALUE, such as \"prompt=consent\", and must not \
                 override a parameter that HyperVerge sets"
            );
            validator.require(is_allowed, "oidc.parameters", message);
        }
    }
}

fn parse_role(text: &str) -> Option<Role> {
    text.trim().parse().ok()
}

/// Parses a `group=role` mapping. This splits at the last `=`, because LDAP group names may contain
/// that character.
fn parse_group_mapping(entry: &str) -> Option<(String, Role)> {
    let (group, role_name) = entry.rsplit_once('=')?;
    Some((group.trim().to_owned(), parse_role(role_name)?))
}

fn parse_team_mapping(entry: &str) -> Option<(&str, &str)> {
    let (group, team) = entry.rsplit_once('=')?;
    teams::is_valid_name(team.trim()).then_some((group.trim(), team.trim()))
}

fn normalise_domain(entry: &str) -> String {
    entry.trim().trim_start_matches('@').to_ascii_lowercase()
}
