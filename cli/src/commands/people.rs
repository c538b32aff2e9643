//! `hyperverge people` and `hyperverge tokens`.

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

/// Commands for people.
#[derive(Debug, Subcommand)]
pub enum PeopleCommand {
    /// List all people with their roles.
    List(Output),
    /// Invite a person by mail, and print the link.
    Invite {
        email: String,
        /// Role of the person: viewer, editor, admin or owner.
        #[arg(long, default_value = "editor")]
        role: String,
    },
    /// Change the role of a person.
    Role {
        #[command(flatten)]
        named: Named,
        /// The new role: viewer, editor, admin or owner.
        role: String,
    },
    /// Show what ends when you remove a person.
    Access {
        #[command(flatten)]
        named: Named,
        #[command(flatten)]
        output: Output,
    },
    /// Remove a person. Their sessions, API tokens, invitations and enrolment tokens end at once.
    Remove(Named),
    /// Remove the second factor of a person who lost it.
    ResetSecondFactor(Named),
    /// Link a person to their account at the sign-in provider.
    Link {
        #[command(flatten)]
        named: Named,
        /// The claim `sub` of that account. A refused sign-in shows it.
        #[arg(long, allow_hyphen_values = true)]
        subject: String,
    },
    /// Make a linked account a local one.
    Unlink(Named),
}

/// Commands for API tokens.
#[derive(Debug, Subcommand)]
pub enum TokensCommand {
    /// List all tokens with their first characters.
    List(Output),
    /// Create a token and print it. It is never shown again.
    Create {
        /// What the token is for.
        name: String,
        /// Role of the token: viewer, editor, admin or owner.
        #[arg(long, default_value = "editor")]
        role: String,
        /// When the token expires, RFC 3339. Without it, the token is valid until you revoke it.
        #[arg(long, value_name = "TIME")]
        expires_at: Option<String>,
    },
    /// Revoke a token. It stops working at once.
    Revoke(Named),
    /// Make a token yours, so that it goes on when its person leaves.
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

/// Deletes a part of a person's account.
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
