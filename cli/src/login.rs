//! The `hyperverge login`, `logout` and `whoami` commands.

use crate::client::{Client, ClientError, Login, TokenFile};
use crate::environment::{Environment, parse_base_url};
use crate::print;
use crate::session::{Output, client};
use anyhow::{Context, Result, bail};
use hyperverge_api_types::Account;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use serde_json::{Value, json};
use std::io::{BufRead, IsTerminal, Write};
use std::path::PathBuf;

/// Arguments for `hyperverge login`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// URL of the control plane, such as `https://hyperverge.example.com`.
    #[arg(long)]
    url: String,
    #[arg(long)]
    email: String,
    /// Read the password from the first line of FILE. By default, it is read from
    /// HYPERVERGE_PASSWORD or a prompt.
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

/// Signs in and saves the session.
pub async fn run(options: Options) -> Result<()> {
    let url = parse_base_url("--url", &options.url)?;
    let password = read_password(options.password_file)?;
    let mut login = Login { email: options.email, password, code: None };
    let file = TokenFile::for_current_user().context("finding the folder for the tokens")?;
    let client = Client::new(&url, login.clone())?;

    match client.sign_in(&login, &file).await {
        Err(error) if requires_two_factor_code(&error) && std::io::stdin().is_terminal() => {
            login.code = Some(prompt_hidden("Code of your authenticator: ")?);
            client.sign_in(&login, &file).await?;
        }
        other => other?,
    }

    print::line(&format!(
        "Signed in to {url} as {}. The session is stored in {}",
        login.email,
        file.path().display()
    ));
    Ok(())
}

fn requires_two_factor_code(error: &ClientError) -> bool {
    matches!(error, ClientError::Problem { errors, .. } if errors.iter().any(|problem| problem.field == "code"))
}

/// Signs out and deletes the stored tokens.
pub(crate) async fn logout() -> Result<()> {
    let file = TokenFile::for_current_user().context("finding the tokens")?;
    if file.load()?.is_none() {
        print::line("You were not signed in.");
        return Ok(());
    }

    let client = Environment::read().session_client(file.clone())?;
    // Delete the tokens even if the session has already ended.
    let result = client.post::<Value>("auth/logout", &json!({})).await;
    std::fs::remove_file(file.path()).context("deleting the tokens")?;
    print::line("Signed out.");
    match result {
        Err(error @ ClientError::Unreachable { .. }) => Err(error.into()),
        _ => Ok(()),
    }
}

/// Prints the signed-in user or API token.
pub(crate) async fn whoami(output: Output) -> Result<()> {
    output.print(&client()?.get("me").await?, |me: &Account| {
        let name = match &me.token {
            Some(token) => format!("the API token {token}"),
            None => me.email.clone(),
        };
        print::line(&format!("{name}, {} of {}", me.role, me.organisation.name));
    })
}

fn read_password(file: Option<PathBuf>) -> Result<String> {
    if let Some(path) = file {
        let text = std::fs::read_to_string(&path)
            .with_context(|| format!("reading {}", path.display()))?;
        return Ok(text.lines().next().unwrap_or_default().to_owned());
    }
    if let Ok(password) = std::env::var("HYPERVERGE_PASSWORD") {
        return Ok(password);
    }
    if !std::io::stdin().is_terminal() {
        bail!("without a terminal, use --password-file or HYPERVERGE_PASSWORD for the password");
    }
    prompt_hidden("Password: ")
}

/// Prompts for a line of input on the terminal, with echo disabled.
pub(crate) fn prompt_hidden(prompt: &str) -> Result<String> {
    let mut out = std::io::stderr();
    write!(out, "{prompt}").ok();
    out.flush().ok();

    let stdin = std::io::stdin();
    let original_mode = tcgetattr(&stdin).context("asking at the terminal")?;
    let mut no_echo_mode = original_mode.clone();
    no_echo_mode.local_modes.remove(LocalModes::ECHO);
    tcsetattr(&stdin, OptionalActions::Flush, &no_echo_mode).context("hiding the answer")?;

    let mut input = String::new();
    let result = stdin.lock().read_line(&mut input);
    tcsetattr(&stdin, OptionalActions::Flush, &original_mode).context("restoring the terminal")?;
    writeln!(out).ok();
    result.context("reading the answer")?;
    Ok(input.trim_end_matches(['\r', '\n']).to_owned())
}
