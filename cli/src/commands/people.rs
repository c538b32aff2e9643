//! The `hyperverge people` and `hyperverge tokens` commands.

use super::{Resource, ResourceArg, list, resolve_id, run_action};
use crate::print::{self, display_or_empty, row};
use crate::session::{Output, client, parse_argument, parse_optional_argument};
use anyhow::Result;
use clap::Subcommand;
use hyperverge_api_types::{
    ApiToken, ApiTokens, CreatedApiToken, Invitation, Member, NewApiToken, NewPerson, People,
    PersonChange, ProviderAccount,
};
use serde::de::IgnoredAny;

impl Resource for Member {
    type List = People;
    const PATH: &str = "people";
    const TYPE_NAME: &str = "person";
    const COLUMNS: &[&str] = &["E-MAIL", "ROLE", "SECOND FACTOR", "STANDING", "LAST SEEN"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.email.clone()
    }

    fn row(&self) -> Vec<String> {
        row![
            self.email,
            self.role,
            self.second_factor,
            self.standing,
            display_or_empty(&self.seen_at)
        ]
    }
}

impl Resource for ApiToken {
    type List = ApiTokens;
    const PATH: &str = "api-tokens";
    const TYPE_NAME: &str = "API token";
    const COLUMNS: &[&str] =
        &["NAME", "BEGINS WITH", "ROLE", "PERSON", "PAUSED", "LAST USED", "EXPIRES"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.name.clone()
    }

    fn row(&self) -> Vec<String> {
        row![
            self.name,
            self.prefix,
            self.role,
            display_or_empty(&self.person),
            self.paused,
            display_or_empty(&self.used_at),
            display_or_empty(&self.expires_at)
        ]
    }
}

/// Commands for managing users.
#[derive(Debug, Subcommand)]
pub enum PeopleCommand {
    /// List all users and their roles.
    List(Output),
    /// Invite a user by email, and print the invitation link.
    Invite {
        email: String,
        /// The user's role: viewer, editor, admin or owner.
        #[arg(long, default_value = "editor")]
        role: String,
    },
    /// Change a user's role.
    Role {
        #[command(flatten)]
        selector: ResourceArg,
        /// The new role: viewer, editor, admin or owner.
        role: String,
    },
    /// Show the access that would be revoked by removing a user.
    Access {
        #[command(flatten)]
        selector: ResourceArg,
        #[command(flatten)]
        output: Output,
    },
    /// Remove a user, immediately revoking their sessions, API tokens, invitations and enrolment
    /// tokens.
    Remove(ResourceArg),
    /// Reset two-factor authentication for a user who has lost their authenticator.
    ResetSecondFactor(ResourceArg),
    /// Link a user to their account at the SSO provider.
    Link {
        #[command(flatten)]
        selector: ResourceArg,
        /// The `sub` claim of the SSO account, which is shown when a sign-in is rejected.
        #[arg(long, allow_hyphen_values = true)]
        subject: String,
    },
    /// Unlink a user from the SSO provider, making their account local.
    Unlink(ResourceArg),
}

/// Commands for API tokens.
#[derive(Debug, Subcommand)]
pub enum TokensCommand {
    /// List all tokens and their prefixes.
    List(Output),
    /// Create and print a token. The token is only shown once.
    Create {
        /// A name that describes the token's purpose.
        name: String,
        /// Role of the token: viewer, editor, admin or owner.
        #[arg(long, default_value = "editor")]
        role: String,
        /// Expiry time, in RFC 3339 format. If omitted, the token is valid until it is revoked.
        #[arg(long, value_name = "TIME")]
        expires_at: Option<String>,
    },
    /// Revoke a token with immediate effect.
    Revoke(ResourceArg),
    /// Take ownership of a token, so that it keeps working after its current owner is removed.
    TakeOver(ResourceArg),
}

impl PeopleCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<Member>(output).await,
            Self::Invite { email, role } => {
                let body = NewPerson { email, role: parse_argument("role", &role)? };
                let response: Invitation = client()?.post("people", &body).await?;
                print::line(&response.invitation);
                Ok(())
            }
            Self::Role { selector, role } => {
                let client = client()?;
                let id = resolve_id::<Member>(&client, &selector.name_or_id).await?;
                let body = PersonChange { role: parse_argument("role", &role)? };
                client.patch::<IgnoredAny>(&format!("people/{id}"), &body).await?;
                print::line(&format!("{} has the role {role}", selector.name_or_id));
                Ok(())
            }
            Self::Access { selector, output } => {
                let client = client()?;
                let id = resolve_id::<Member>(&client, &selector.name_or_id).await?;
                super::access::show(&client, &id, output).await
            }
            Self::Remove(selector) => run_action::<Member>(&selector, None, "removed").await,
            Self::ResetSecondFactor(selector) => {
                delete_subresource(&selector, "second-factor", "has no second factor").await
            }
            Self::Link { selector, subject } => {
                let client = client()?;
                let id = resolve_id::<Member>(&client, &selector.name_or_id).await?;
                let body = ProviderAccount { subject };
                client.put::<IgnoredAny>(&format!("people/{id}/provider"), &body).await?;
                print::line(&format!("{} is linked to {}", selector.name_or_id, body.subject));
                Ok(())
            }
            Self::Unlink(selector) => {
                delete_subresource(&selector, "provider", "has a local account").await
            }
        }
    }
}

/// Deletes one of a user's subresources, such as their second factor, and prints `message`.
async fn delete_subresource(user: &ResourceArg, subresource: &str, message: &str) -> Result<()> {
    let client = client()?;
    let id = resolve_id::<Member>(&client, &user.name_or_id).await?;
    client.delete(&format!("people/{id}/{subresource}")).await?;
    print::line(&format!("{} {message}", user.name_or_id));
    Ok(())
}

impl TokensCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<ApiToken>(output).await,
            Self::Create { name, role, expires_at } => {
                let body = NewApiToken {
                    name,
                    role: parse_argument("role", &role)?,
                    expires_at: parse_optional_argument("expires_at", expires_at.as_deref())?,
                };
                let created_token: CreatedApiToken = client()?.post("api-tokens", &body).await?;
                print::line(&created_token.token);
                Ok(())
            }
            Self::Revoke(selector) => run_action::<ApiToken>(&selector, None, "revoked").await,
            Self::TakeOver(selector) => {
                run_action::<ApiToken>(&selector, Some("take-over"), "taken over").await
            }
        }
    }
}
