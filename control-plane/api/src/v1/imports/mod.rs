//! `POST /imports`: converts the files of another monitor, as `hyperverge import` does.
//!
//! A small file can take any amount of memory and time. So a child process with limits converts it.

mod child;
mod converters;

pub use child::convert_upload;
pub(crate) use converters::Converters;

use crate::admission::Memory;
use crate::caller::Editor;
use crate::input::JsonBody;
use crate::limits::IMPORT_BYTES;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::{Request, State};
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
    format: ImportFormat,
    /// One file. `gatus` and `blackbox` take several, and `postman` also environments. Together they have less than 24 MiB.
    #[schema(min_items = 1, max_items = 200)]
    files: Vec<ImportFile>,
    /// The values of the environment variables that the files use.
    #[serde(default)]
    variables: BTreeMap<String, String>,
    /// For `openapi`: where the API runs. The default is the document's server.
    base_url: Option<String>,
    /// For `openapi` and `postman`: the beginning of each monitor's name. The default is the document's title.
    prefix: Option<String>,
    /// For `openapi` and `postman`: the values of parameters and variables.
    #[serde(default)]
    values: BTreeMap<String, String>,
    /// For `openapi`: the tags of the operations to import. Without tags, paths and operations, all are.
    #[serde(default)]
    tags: Vec<String>,
    /// For `openapi`: also the operations at these paths and below them.
    #[serde(default)]
    paths: Vec<String>,
    /// For `openapi`: also those with these ids, even if they are deprecated or seem to change something.
    #[serde(default)]
    operations: Vec<String>,
    /// For `openapi`: tags, paths and ids to leave out. For `postman`: names of folders and requests.
    #[serde(default)]
    exclude: Vec<String>,
    /// For `openapi`: the name of the security scheme to use, or `none`.
    credentials: Option<String>,
    /// For `openapi`: do not check formats such as `date-time`.
    #[serde(default)]
    no_formats: bool,
    /// For `openapi`: do not check the content type.
    #[serde(default)]
    no_content_type: bool,
    /// For `postman`: do not pause requests that may change something.
    #[serde(default)]
    all_methods: bool,
}

/// The program or standard that the files come from.
#[derive(Serialize, Deserialize, utoipa::ToSchema)]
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

/// A file.
#[derive(Serialize, Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct ImportFile {
    #[schema(example = "config.yaml", max_length = 255)]
    name: String,
    /// Its bytes in Base64.
    #[schema(example = "e30=")]
    content: String,
}

/// What the files describe.
#[derive(Serialize, utoipa::ToSchema)]
struct ImportResult {
    /// Resources for `POST /apply`. They have the secrets of the files as plain text.
    #[schema(value_type = Vec<Object>)]
    resources: Vec<Value>,
    left_out: Vec<ImportOmission>,
    /// What was converted, but needs a look.
    warnings: Vec<ImportOmission>,
    /// The variables without a value. Convert the files again with them before you apply the resources.
    variables: Vec<String>,
}

/// Something that was not converted, or needs a look.
#[derive(Serialize, utoipa::ToSchema)]
struct ImportOmission {
    /// Its monitor or section.
    name: String,
    what: String,
}

/// Why nothing was converted.
#[derive(Serialize, Deserialize)]
struct Refusal {
    field: String,
    rule: String,
}

impl Refusal {
    fn new(field: impl Into<String>, rule: impl Into<String>) -> Self {
        Self { field: field.into(), rule: rule.into() }
    }
}

/// Converts the files of another monitor. Stores nothing, and reads no file or variable of the server.
#[utoipa::path(post, path = "/imports", tag = "monitors", operation_id = "convert_files",
    request_body = ImportRequest, responses((status = 200, body = ImportResult)))]
async fn convert(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: Request,
) -> Result<Json<Box<RawValue>>, Problem> {
    let _memory = Memory::of(&request, &api);
    let request: ImportRequest = JsonBody::receive(request, &api, IMPORT_BYTES).await?.read()?;
    let converted = api.converters.run(&api.shared.program, caller.organisation, request).await?;
    converted.map(Json).map_err(|Refusal { field, rule }| Problem::field(field, rule))
}
