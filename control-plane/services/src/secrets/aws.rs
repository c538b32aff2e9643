//! Reads secrets from AWS Secrets Manager, using only the explicitly configured credentials or
//! role.

use super::{SecretManagers, SecretReadError, aws_role};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::SecretsSettings;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::monitor::AwsSigv4;
use hyperverge_protocol::redaction::excerpt;
use hyperverge_protocol::sigv4;
use serde::Deserialize;
use serde_json::json;

const HEADERS: [(&str, &str); 2] = [
    ("content-type", "application/x-amz-json-1.1"),
    ("x-amz-target", "secretsmanager.GetSecretValue"),
];
/// Maximum number of characters of an AWS error code to include in a message.
pub(super) const MAX_ERROR_CHARS: usize = 100;

#[derive(Default, Deserialize)]
struct GetSecretValueResponse {
    #[serde(rename = "SecretString")]
    text: Option<String>,
    #[serde(rename = "__type", default)]
    error: String,
}

/// Reads the current version of a secret. `id` is the secret's name or ARN.
pub(super) async fn read(managers: &SecretManagers, id: &str) -> Result<String, SecretReadError> {
    let settings = &managers.settings;
    let url = match settings.aws_url.as_str() {
        "" => parse_url(&format!("https://secretsmanager.{}.amazonaws.com/", settings.aws_region)),
        url => parse_url(url),
    };
    let url = url.map_err(SecretReadError::InvalidAwsUrl)?;
    let credentials = if settings.aws_role_arn.is_empty() {
        static_credentials(settings)
    } else {
        managers.role_credentials.get_or_init(|| aws_role::assume_role(managers)).await.clone()?
    };

    let body = json!({ "SecretId": id }).to_string().into_bytes();
    let signing_input =
        sigv4::Request { method: "POST", url: &url, headers: HEADERS.into(), body: &body };
    let mut request = http::Request::post(url.as_str());
    let base_headers = HEADERS.map(|(name, value)| (name, value.to_owned()));
    for (name, value) in base_headers.into_iter().chain(sigv4::sign(
        &credentials,
        &signing_input,
        clock::wall().as_millis(),
    )) {
        request = request.header(name, value);
    }

    let response = managers.send(request.body(body)).await?;
    let response_body: GetSecretValueResponse =
        serde_json::from_slice(response.body()).unwrap_or_default();
    if !response.status().is_success() {
        let error = excerpt(&response_body.error, MAX_ERROR_CHARS);
        return Err(SecretReadError::AwsStatus {
            service: "AWS",
            status: response.status(),
            code: error,
        });
    }
    response_body.text.ok_or(SecretReadError::MissingSecretString)
}

pub(super) fn static_credentials(settings: &SecretsSettings) -> AwsSigv4 {
    let token = settings.aws_session_token.expose().trim();
    AwsSigv4 {
        access_key_id: settings.aws_access_key_id.trim().to_owned(),
        secret_access_key: settings.aws_secret_access_key.expose().trim().to_owned(),
        session_token: (!token.is_empty()).then(|| token.to_owned()),
        region: settings.aws_region.clone(),
        service: "secretsmanager".to_owned(),
    }
}
