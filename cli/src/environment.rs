//! Reads `HYPERVERGE_URL` and `HYPERVERGE_TOKEN`, which scripts use to select a control plane.

use crate::client::{Client, ClientError, TokenFile};
use anyhow::{Context, Result, ensure};
use url::Url;

/// The trimmed values of `HYPERVERGE_URL` and `HYPERVERGE_TOKEN`. Empty values are treated as
/// unset.
pub(crate) struct Environment {
    url: Option<String>,
    token: Option<String>,
}

impl Environment {
    pub(crate) fn read() -> Self {
        let variable = |name| std::env::var_os(name).unwrap_or_default();
        let url = variable("HYPERVERGE_URL");
        let token = variable("HYPERVERGE_TOKEN");
        Self::new(&url.to_string_lossy(), &token.to_string_lossy())
    }

    /// Replaces the variables with the settings of Terraform's provider block, where it has any.
    #[cfg(unix)]
    pub(crate) fn with_overrides(self, url: &str, token: &str) -> Self {
        let overrides = Self::new(url, token);
        Self { url: overrides.url.or(self.url), token: overrides.token.or(self.token) }
    }

    fn new(url: &str, token: &str) -> Self {
        let non_empty = |text: &str| Some(text.trim().to_owned()).filter(|text| !text.is_empty());
        Self { url: non_empty(url), token: non_empty(token) }
    }

    /// Returns a client that uses `HYPERVERGE_TOKEN`, or `None` if it is unset.
    pub(crate) fn token_client(&self) -> Result<Option<Client>> {
        let Some(token) = &self.token else { return Ok(None) };
        let url = self.url.as_deref().context("HYPERVERGE_TOKEN is set, but not HYPERVERGE_URL. Set HYPERVERGE_URL to your control plane's URL")?;
        ensure!(
            token.chars().all(|c| c.is_ascii_graphic()),
            "HYPERVERGE_TOKEN must be one token, without spaces, line breaks or special characters"
        );
        Ok(Some(Client::with_token(&parse_base_url("HYPERVERGE_URL", url)?, token.clone())?))
    }

    /// Returns a client for the stored session.
    ///
    /// Fails if `HYPERVERGE_URL` is set without a token and points to a different control plane, so
    /// that a command meant for staging can't reach production.
    pub(crate) fn session_client(&self, file: TokenFile) -> Result<Client> {
        let client = Client::from_token_file(file)?;
        if let (Some(url), None) = (&self.url, &self.token) {
            let requested_url = parse_base_url("HYPERVERGE_URL", url)?;
            let session_url = client.base_url().to_owned();
            if Url::parse(&requested_url) != Url::parse(&session_url) {
                return Err(ClientError::ControlPlaneMismatch {
                    wanted: requested_url,
                    signed_in: session_url,
                }
                .into());
            }
        }
        Ok(client)
    }
}

/// Validates and normalises a control plane URL. `origin` is the option or variable to mention in
/// errors.
pub(crate) fn parse_base_url(origin: &str, text: &str) -> Result<String> {
    let text = text.trim().trim_end_matches('/');
    let is_http = Url::parse(text).is_ok_and(|url| matches!(url.scheme(), "http" | "https"));
    ensure!(is_http, "{origin} must be a URL that begins with http:// or https://");
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::Tokens;

    #[test]
    fn url_without_token_must_match_stored_session() {
        hyperverge_trust::crypto_provider().install_default().ok();
        let dir = tempfile::tempdir().unwrap();
        let file = TokenFile::new(dir.path().join("session.json"));
        let [email, access_token, refresh_token] = ["a", "b", "c"].map(str::to_owned);
        let url = "http://production.example".to_owned();
        file.save(&Tokens {
            url,
            email,
            access_token,
            refresh_token,
            ca_file: None,
            fingerprint: None,
        })
        .unwrap();

        let is_accepted = |url| Environment::new(url, "\n").session_client(file.clone()).is_ok();
        for equivalent_url in ["", "http://production.example/\n", "HTTP://Production.example:80"] {
            assert!(is_accepted(equivalent_url), "{equivalent_url}");
        }
        for different_url in
            ["http://staging.example", "http://production.example/staging", "staging"]
        {
            assert!(!is_accepted(different_url), "{different_url}");
        }
    }

    #[test]
    fn token_is_trimmed_and_rejects_inner_whitespace() {
        assert_eq!(Environment::new("", " hv_1\r\n").token.unwrap(), "hv_1");
        let error = Environment::new("http://a.example", "hv_1\nhv_2").token_client().unwrap_err();
        assert!(error.to_string().starts_with("HYPERVERGE_TOKEN must be one token"));
    }
}
