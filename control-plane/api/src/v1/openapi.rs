//! `GET /openapi.json`: serves the OpenAPI document.

use crate::{Problem, openapi_text};
use http::header::{CONTENT_TYPE, HeaderName};
use std::sync::OnceLock;

static CACHED_DOCUMENT: OnceLock<String> = OnceLock::new();

/// Returns the OpenAPI document for the running server version.
#[utoipa::path(get, path = "/openapi.json", tag = "about", operation_id = "openapi", security(()),
    responses((status = 200, body = Object)))]
pub(super) async fn document() -> Result<([(HeaderName, &'static str); 1], String), Problem> {
    let text = match CACHED_DOCUMENT.get() {
        Some(text) => text.clone(),
        None => {
            let generated_text = openapi_text().map_err(Problem::internal)?;
            CACHED_DOCUMENT.get_or_init(|| generated_text).clone()
        }
    };
    Ok(([(CONTENT_TYPE, "application/json")], text))
}
