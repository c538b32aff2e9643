//! The people of the demo's organisation, and its API token.

use crate::client::Client;
use anyhow::{Context, Result};
use hyperverge_api_types::{Invitation, NewApiToken, NewPerson, OrganisationChange, TokenPair};
use hyperverge_control_core::people::Role;
use serde::Serialize;
use serde::de::IgnoredAny;

pub(super) const OWNER: &str = "owner@demo.example";
const EDITOR: &str = "developer@example.com";
const INVITED: &str = "support@example.com";

#[derive(Serialize)]
struct Joining<'a> {
    token: &'a str,
    password: &'a str,
}

/// Adds an editor with this password, an open invitation and a token. Returns the editor's client.
pub(super) async fn make(owner: &Client, password: &str) -> Result<Client> {
    // Reports show this name, also where they have no label of a monitor.
    let organisation = OrganisationChange { name: "Example Shop (generated past)".to_owned() };
    owner.patch::<IgnoredAny>("organisation", &organisation).await?;
    let token = NewApiToken { name: "dashboard".to_owned(), role: Role::Viewer, expires_at: None };
    owner.post::<IgnoredAny>("api-tokens", &token).await?;
    invite(owner, INVITED, Role::Viewer).await?;
    let link = invite(owner, EDITOR, Role::Editor).await?;
    let (_, token) = link.rsplit_once('#').context("the invitation has no token")?;
    let session: TokenPair = owner.post("auth/join", &Joining { token, password }).await?;
    Ok(Client::with_token(owner.base(), session.access_token)?)
}

/// Returns the link of the invitation.
async fn invite(owner: &Client, email: &str, role: Role) -> Result<String> {
    let person = NewPerson { email: email.to_owned(), role };
    Ok(owner.post::<Invitation>("people", &person).await?.invitation)
}
