//! OAuth 2.0 client credentials for Gatus and `blackbox_exporter`. The two formats only differ in
//! using hyphens or underscores in keys.

use hyperverge_protocol::monitor::{Auth, Oauth2};
use serde::Deserialize;

#[derive(Default, Clone, Deserialize)]
#[serde(default)]
pub(super) struct ClientCredentials {
    #[serde(alias = "token-url")]
    token_url: String,
    #[serde(alias = "client-id")]
    client_id: String,
    #[serde(alias = "client-secret")]
    client_secret: String,
    scopes: Vec<String>,
    endpoint_params: EndpointParams,
}

#[derive(Default, Clone, Deserialize)]
#[serde(default)]
struct EndpointParams {
    audience: Option<String>,
}

impl From<ClientCredentials> for Auth {
    fn from(client: ClientCredentials) -> Self {
        let ClientCredentials { token_url, client_id, client_secret, scopes, endpoint_params } =
            client;
        let audience = endpoint_params.audience;
        Self::Oauth2(Oauth2 { token_url, client_id, client_secret, scopes, audience })
    }
}
