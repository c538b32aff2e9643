//! `POST /imports`: converts files from other monitoring tools, like `hyperverge import`.
//!
//! Conversion runs in a resource-limited child process, because even a small file can consume
//! unbounded memory and CPU time.

mod child;
mod converters;
mod report;

pub use child::convert_upload;
pub(crate) use converters::ConverterPool;

use crate::admission::RequestMemory;
use crate::caller::TeamEditor;
use crate::input::JsonBody;
use crate::limits::MAX_IMPORT_BYTES;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::{Request, State};
use report::ImportCause;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(convert))
}

/// Files to convert.
#[derive(Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct ImportRequest {
    /// Detected from the contents of the files if omitted.
    format: Option<ImportFormat>,
    /// The files to convert, totalling less than 24 MiB. Most formats accept a single file. `gatus`
    /// and `blackbox` accept several, and `postman` also accepts environment files.
    #[schema(min_items = 1, max_items = 200)]
    files: Vec<ImportFile>,
    /// Values for the environment variables referenced in the files.
    #[serde(default)]
    variables: BTreeMap<String, String>,
    /// For `openapi`: the base URL of the API. Defaults to the server URL in the document.
    base_url: Option<String>,
    /// For `openapi` and `postman`: a prefix for monitor names. Defaults to the document title.
    prefix: Option<String>,
    /// For `openapi` and `postman`: the values of parameters and variables.
    #[serde(default)]
    values: BTreeMap<String, String>,
    /// For `openapi`: import operations with these tags. If `tags`, `paths` and `operations` are
    /// all empty, every operation is imported.
    #[serde(default)]
    tags: Vec<String>,
    /// For `openapi`: also import operations at or under these paths.
    #[serde(default)]
    paths: Vec<String>,
    /// For `openapi`: also import operations with these IDs, even if they are deprecated or appear
    /// to have side effects.
    #[serde(default)]
    operations: Vec<String>,
    /// Items to skip: tags, paths and operation IDs for `openapi`, or folder and request names for
    /// `postman`.
    #[serde(default)]
    exclude: Vec<String>,
    /// For `openapi`: the name of the security scheme to use, or `none`.
    credentials: Option<String>,
    /// For `openapi`: skip validation of string formats such as `date-time`.
    #[serde(default)]
    no_formats: bool,
    /// For `openapi`: skip validation of the response content type.
    #[serde(default)]
    no_content_type: bool,
    /// For `postman`: enable monitors for requests that may have side effects, instead of importing
    /// them as paused.
    #[serde(default)]
    all_methods: bool,
    /// For `postman`: the names of the requests that may be sent although they can change data.
    #[serde(default)]
    allow_writes: Vec<String>,
}

/// The tool or file format to import from.
#[derive(Clone, Copy, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "kebab-case")]
enum ImportFormat {
    UptimeKuma,
    Gatus,
    Openstatus,
    Blackbox,
    Openapi,
    Postman,
    Urls,
}

/// An uploaded file.
#[derive(Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct ImportFile {
    #[schema(example = "config.yaml", max_length = 255)]
    name: String,
    /// The Base64-encoded file contents.
    #[schema(example = "e30=")]
    content: String,
}

/// The result of converting the uploaded files.
#[derive(Serialize, utoipa::ToSchema)]
struct ImportResult {
    /// The requested or detected format.
    format: ImportFormat,
    /// Resources to pass to `POST /apply`. Any secrets in the files are included in plain text.
    #[schema(value_type = Vec<Object>)]
    resources: Vec<Value>,
    left_out: Vec<ImportOmission>,
    /// Items that were converted but should be reviewed.
    warnings: Vec<ImportOmission>,
    /// The items of `left_out` and `warnings`, grouped by cause.
    report: Vec<ImportCause>,
    /// Variables that have no value. Supply them and repeat the conversion before applying the
    /// resources.
    variables: Vec<String>,
}

/// An item that was not converted or should be reviewed.
#[derive(Serialize, utoipa::ToSchema)]
struct ImportOmission {
    /// The name of the affected monitor or section.
    name: String,
    what: String,
}

/// An error that prevented the upload from being converted.
#[derive(Serialize, Deserialize)]
struct ImportError {
    field: String,
    #[serde(rename = "rule")]
    message: String,
}

impl ImportError {
    fn new(field: impl Into<String>, message: impl Into<String>) -> Self {
        Self { field: field.into(), message: message.into() }
    }
}

/// Converts files from another monitoring tool. Nothing is saved, and the conversion does not
/// access the server's files or environment variables.
#[utoipa::path(post, path = "/imports", tag = "monitors", operation_id = "convert_files",
    request_body = ImportRequest, responses((status = 200, body = ImportResult)))]
async fn convert(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    request: Request,
) -> Result<Json<Box<RawValue>>, Problem> {
    let _memory_guard = RequestMemory::for_request(&request, &api);
    let request: ImportRequest =
        JsonBody::receive(request, &api, MAX_IMPORT_BYTES).await?.parse()?;
    let conversion_result =
        api.converters.run(&api.shared.executable, caller.organisation, request).await?;
    conversion_result
        .map(Json)
        .map_err(|ImportError { field, message }| Problem::invalid_field(field, message))
}
