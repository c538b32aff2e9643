//! Exchanges a web identity token, such as an EKS service account token, for role credentials from
//! AWS STS.

use super::aws::{MAX_ERROR_CHARS, static_credentials};
use super::{SecretManagers, SecretReadError, file};
use hyperverge_protocol::monitor::AwsSigv4;
use hyperverge_protocol::redaction::excerpt;
use url::form_urlencoded::Serializer;

/// Assumes the configured role. The token file is re-read on every call because its issuer rotates
/// it.
pub(super) async fn assume_role(managers: &SecretManagers) -> Result<AwsSigv4, SecretReadError> {
    let settings = &managers.settings;
    let token = file::read(settings.aws_web_identity_token_path.clone(), None).await;
    let token = token.map_err(|error| error.in_token_file("aws_web_identity_token_path"))?;
    let url = match settings.aws_sts_url.as_str() {
        "" => format!("https://sts.{}.amazonaws.com/", settings.aws_region),
        url => url.to_owned(),
    };

    let form = [
        ("Action", "AssumeRoleWithWebIdentity"),
        ("Version", "2011-06-15"),
        ("RoleArn", settings.aws_role_arn.trim()),
        ("RoleSessionName", "hyperverge"),
        ("WebIdentityToken", token.trim()),
    ];
    let body = Serializer::new(String::new()).extend_pairs(form).finish().into_bytes();
    let request =
        http::Request::post(url).header("content-type", "application/x-www-form-urlencoded");

    let response = managers.send(request.body(body)).await?;
    let xml = String::from_utf8_lossy(response.body());
    let credentials =
        ["AccessKeyId", "SecretAccessKey", "SessionToken"].map(|name| element_text(&xml, name));
    let [Some(access_key_id), Some(secret_access_key), session_token] = credentials else {
        let code = excerpt(&element_text(&xml, "Code").unwrap_or_default(), MAX_ERROR_CHARS);
        return Err(SecretReadError::AwsStatus {
            service: "AWS STS",
            status: response.status(),
            code,
        });
    };
    Ok(AwsSigv4 { access_key_id, secret_access_key, session_token, ..static_credentials(settings) })
}

/// Returns the text of an XML element. No unescaping is needed, because credentials and error codes
/// contain no special characters.
fn element_text(xml: &str, name: &str) -> Option<String> {
    let (_, rest) = xml.split_once(&format!("<{name}>"))?;
    Some(rest.split_once('<')?.0.split_whitespace().collect())
}
