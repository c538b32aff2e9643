//! Digest authentication (RFC 7616): the server sends a challenge, and the request is repeated with
//! the response.

use ::http::HeaderValue;
use http_auth::{PasswordClient, PasswordParams};
use hyperverge_protocol::monitor::Basic;
use hyperverge_protocol::sigv4::Request;
use url::Position;

/// Computes the `Authorization` header for the `WWW-Authenticate` values in `challenges`.
pub(super) fn respond(
    login: &Basic,
    challenges: &str,
    request: &Request<'_>,
) -> Option<HeaderValue> {
    let response = PasswordClient::try_from(challenges).ok()?.respond(&PasswordParams {
        username: &login.username,
        password: &login.password,
        uri: &request.url[Position::BeforePath..Position::AfterQuery],
        method: request.method,
        body: Some(request.body),
    });
    super::sensitive_header(response.ok()?)
}
