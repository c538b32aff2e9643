//! The `hyperverge people` and `hyperverge tokens` commands.

use super::{Named, Resource, act, find, list};
use crate::print::{self, optional, row};
use crate::session::{Output, argument, client, optional_argument};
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
    const NOUN: &str = "person";
    const HEAD: &[&str] = &["E-MAIL", "ROLE", "SECOND FACTOR", "STANDING", "LAST SEEN"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.email.clone()
    }

    fn row(&self) -> Vec<String> {
        row![self.email, self.role, self.second_factor, self.standing, optional(&self.seen_at)]
    }
}

impl Resource for ApiToken {
    type List = ApiTokens;
    const PATH: &str = "api-tokens";
    const NOUN: &str = "API token";
    const HEAD: &[&str] =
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
            optional(&self.person),
            self.paused,
            optional(&self.used_at),
            optional(&self.expires_at)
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
        named: Named,
        /// The new role: viewer, editor, admin or owner.
        role: String,
    },
    /// Show the access that would be revoked by removing a user.
    Access {
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        output: Output,
    },
    /// Remove a user, immediately revoking their sessions, API tokens, invitations and enrolment
    /// tokens.
    Remove(Named),
    /// Reset two-factor authentication for a user who has lost their authenticator.
    ResetSecondFactor(Named),
    /// Link a user to their account at the SSO provider.
    Link {
        #[command(flatten)]
        named: Named,
        /// The `sub` claim of the SSO account, which is shown when a sign-in is rejected.
        #[arg(long, allow_hyphen_values = true)]
        subject: String,
    },
    /// Unlink a user from the SSO provider, making their account local.
    Unlink(Named),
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
    Revoke(Named),
    /// Take ownership of a token, so that it keeps working after its current owner is removed.
    TakeOver(Named),
}

impl PeopleCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<Member>(output).await,
            Self::Invite { email, role } => {
                let body = NewPerson { email, role: argument("role", &role)? };
                let made: Invitation = client()?.post("people", &body).await?;
                print::line(&made.invitation);
                Ok(())
            }
            Self::Role { named, role } => {
                let client = client()?;
                let id = find::<Member>(&client, &named.named).await?;
                let body = PersonChange { role: argument("role", &role)? };
                client.patch::<IgnoredAny>(&format!("people/{id}"), &body).await?;
                print::line(&format!("{} has the role {role}", named.named));
                Ok(())
            }
            Self::Access { named, output } => {
                let client = client()?;
                let id = find::<Member>(&client, &named.named).await?;
                super::access::show(&client, &id, output).await
            }
            Self::Remove(named) => act::<Member>(&named, None, "removed").await,
            Self::ResetSecondFactor(named) => {
                delete(&named, "second-factor", "has no second factor").await
            }
            Self::Link { named, subject } => {
                let client = client()?;
                let id = find::<Member>(&client, &named.named).await?;
                let body = ProviderAccount { subject };
                client.put::<IgnoredAny>(&format!("people/{id}/provider"), &body).await?;
                print::line(&format!("{} is linked to {}", named.named, body.subject));
                Ok(())
            }
            Self::Unlink(named) => delete(&named, "provider", "has a local account").await,
        }
    }
}

/// Deletes one of a user's subresources, such as their second factor, and prints `message`.
async fn delete(named: &Named, part: &str, done: &str) -> Result<()> {
    let client = client()?;
    let id = find::<Member>(&client, &named.named).await?;
    client.delete(&format!("people/{id}/{part}")).await?;
    print::line(&format!("{} {done}", named.named));
    Ok(())
}

impl TokensCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => list::<ApiToken>(output).await,
            Self::Create { name, role, expires_at } => {
                let body = NewApiToken {
                    name,
                    role: argument("role", &role)?,
                    expires_at: optional_argument("expires_at", expires_at.as_deref())?,
                };
                let made: CreatedApiToken = client()?.post("api-tokens", &body).await?;
                print::line(&made.token);
                Ok(())
            }
            Self::Revoke(named) => act::<ApiToken>(&named, None, "revoked").await,
            Self::TakeOver(named) => act::<ApiToken>(&named, Some("take-over"), "taken over").await,
        }
    }
}
