//! `hyperverge people` and `hyperverge tokens`.

use super::{Named, Noun};
use crate::print;
use crate::session::{Output, client};
use anyhow::Result;
use clap::Subcommand;
use serde_json::{Value, json};

const PEOPLE: Noun = Noun {
    path: "people",
    one: "person",
    name: "/email",
    columns: &[
        ("E-MAIL", "/email"),
        ("ROLE", "/role"),
        ("SECOND FACTOR", "/second_factor"),
        ("STANDING", "/standing"),
        ("LAST SEEN", "/seen_at"),
    ],
};
const TOKENS: Noun = Noun {
    path: "api-tokens",
    one: "API token",
    name: "/name",
    columns: &[
        ("NAME", "/name"),
        ("BEGINS WITH", "/prefix"),
        ("ROLE", "/role"),
        ("PERSON", "/person"),
        ("PAUSED", "/paused"),
        ("LAST USED", "/used_at"),
        ("EXPIRES", "/expires_at"),
    ],
};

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
            Self::List(output) => PEOPLE.list(output).await,
            Self::Invite { email, role } => {
                let body = json!({ "email": email, "role": role });
                let made: Value = client()?.post("people", &body).await?;
                print::line(print::at(&made, "/invitation"));
                Ok(())
            }
            Self::Role { named, role } => {
                let client = client()?;
                let id = PEOPLE.find(&client, &named.named).await?;
                let body = json!({ "role": role });
                client.patch::<Value>(&format!("people/{id}"), &body).await?;
                print::line(&format!("{} has the role {role}", named.named));
                Ok(())
            }
            Self::Access { named, output } => {
                let client = client()?;
                let id = PEOPLE.find(&client, &named.named).await?;
                super::access::show(&client, &id, output).await
            }
            Self::Remove(named) => PEOPLE.act(&named, None, "removed").await,
            Self::ResetSecondFactor(named) => {
                delete(&named, "second-factor", "has no second factor").await
            }
            Self::Link { named, subject } => {
                let client = client()?;
                let id = PEOPLE.find(&client, &named.named).await?;
                let body = json!({ "subject": subject });
                client.put::<Value>(&format!("people/{id}/provider"), &body).await?;
                print::line(&format!("{} is linked to {subject}", named.named));
                Ok(())
            }
            Self::Unlink(named) => delete(&named, "provider", "has a local account").await,
        }
    }
}

/// Deletes a part of a person's account.
async fn delete(named: &Named, part: &str, done: &str) -> Result<()> {
    let client = client()?;
    let id = PEOPLE.find(&client, &named.named).await?;
    client.delete(&format!("people/{id}/{part}")).await?;
    print::line(&format!("{} {done}", named.named));
    Ok(())
}

impl TokensCommand {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::List(output) => TOKENS.list(output).await,
            Self::Create { name, role, expires_at } => {
                let body = json!({ "name": name, "role": role, "expires_at": expires_at });
                let made: Value = client()?.post("api-tokens", &body).await?;
                print::line(print::at(&made, "/token"));
                Ok(())
            }
            Self::Revoke(named) => TOKENS.act(&named, None, "revoked").await,
            Self::TakeOver(named) => TOKENS.act(&named, Some("take-over"), "taken over").await,
        }
    }
}
