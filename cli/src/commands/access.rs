//! `hyperverge people access`: what ends when a person is removed.

use crate::client::Client;
use crate::print;
use crate::session::Output;
use anyhow::Result;
use serde::Deserialize;
use serde_json::Value;

#[derive(Deserialize)]
struct Access {
    sessions: usize,
    api_tokens: Vec<ApiToken>,
    invitations: Vec<Invitation>,
    enrollment_tokens: Vec<EnrollmentToken>,
}

#[derive(Deserialize)]
struct ApiToken {
    name: String,
    role: String,
    used_at: Option<String>,
}

#[derive(Deserialize)]
struct Invitation {
    email: String,
    role: String,
}

#[derive(Deserialize)]
struct EnrollmentToken {
    region: String,
}

pub(super) async fn show(client: &Client, person: &str, output: Output) -> Result<()> {
    let answer: Value = client.get(&format!("people/{person}/access")).await?;
    if output.printed(&answer) {
        return Ok(());
    }
    let access = Access::deserialize(answer)?;
    print::line(&format!("sessions: {}", access.sessions));
    for ApiToken { name, role, used_at } in &access.api_tokens {
        let used = used_at.as_ref().map_or("never used".to_owned(), |at| format!("last used {at}"));
        print::line(&format!("API token: {name} ({role}, {used})"));
    }
    for Invitation { email, role } in access.invitations {
        print::line(&format!("invitation: {email} ({role})"));
    }
    for EnrollmentToken { region } in access.enrollment_tokens {
        print::line(&format!("enrolment token: {region}"));
    }
    if !access.api_tokens.is_empty() {
        print::line("To keep an API token, run `hyperverge tokens take-over NAME`.");
    }
    Ok(())
}
