//! `POST /imports`: converts the files of another monitor, as `hyperverge import` does.

use crate::admission::Memory;
use crate::caller::Editor;
use crate::input::JsonBody;
use crate::limits::{IMPORT_BYTES, IMPORT_FILES, IMPORT_NAME_BYTES};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::{Request, State};
use base64::prelude::{BASE64_STANDARD, Engine};
use hyperverge_import::openapi;
use hyperverge_import::upload::{self, File, Format};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(convert))
}

/// Files to convert.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct ImportRequest {
    format: ImportFormat,
    /// One file. `gatus` and `blackbox` take several. Together they have less than 24 MiB.
    #[schema(min_items = 1, max_items = 200)]
    files: Vec<ImportFile>,
    /// The values of the environment variables that the files use.
    #[serde(default)]
    variables: BTreeMap<String, String>,
    /// For `openapi`: where the API runs. The default is the document's server.
    base_url: Option<String>,
    /// For `openapi`: the beginning of each monitor's name. The default is the document's title.
    prefix: Option<String>,
    /// For `openapi`: the values of parameters.
    #[serde(default)]
    values: BTreeMap<String, String>,
}

/// The program or standard that the files come from.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "kebab-case")]
enum ImportFormat {
    UptimeKuma,
    Gatus,
    Openstatus,
    Blackbox,
    Openapi,
}

/// A file.
#[derive(Deserialize, utoipa::ToSchema)]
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
    /// The variables without a value. Convert the files again with them before you apply the resources.
    variables: Vec<String>,
}

/// Something that was not converted.
#[derive(Serialize, utoipa::ToSchema)]
struct ImportOmission {
    /// Its monitor or section.
    name: String,
    what: String,
}

/// Converts the files of another monitor. Stores nothing, and reads no file or variable of the server.
#[utoipa::path(post, path = "/imports", tag = "monitors", operation_id = "convert_files",
    request_body = ImportRequest, responses((status = 200, body = ImportResult)))]
async fn convert(
    State(api): State<Api>,
    _editor: Editor,
    request: Request,
) -> Result<Json<ImportResult>, Problem> {
    // A small file can take much memory and time, so one is converted at a time.
    static TURN: Semaphore = Semaphore::const_new(1);
    let memory = Memory::of(&request, &api);
    let body = JsonBody::receive(request, &api, IMPORT_BYTES).await?;
    let turn = TURN.acquire().await.map_err(Problem::internal)?;
    let work = tokio::task::spawn_blocking(move || {
        let _held = (turn, memory);
        Handle::current().block_on(result(body.read()?))
    });
    work.await.map_err(Problem::internal)?.map(Json)
}

async fn result(request: ImportRequest) -> Result<ImportResult, Problem> {
    let ImportRequest { format, files, variables, base_url, prefix, values } = request;
    if !(1..=IMPORT_FILES).contains(&files.len()) {
        return Err(Problem::field("files", format!("must be 1 to {IMPORT_FILES} files")));
    }
    let given =
        |text: Option<String>| text.map(|it| it.trim().to_owned()).filter(|it| !it.is_empty());
    let format = match format {
        ImportFormat::UptimeKuma => Format::UptimeKuma,
        ImportFormat::Gatus => Format::Gatus,
        ImportFormat::Openstatus => Format::Openstatus,
        ImportFormat::Blackbox => Format::Blackbox,
        ImportFormat::Openapi => {
            let options = openapi::Options::of_upload(
                given(base_url).as_deref(),
                Vec::from_iter(values),
                given(prefix),
            );
            Format::Openapi(
                options.map_err(|why| Problem::field("base_url", why.trim_start_matches("it ")))?,
            )
        }
    };
    let files = files.into_iter().enumerate().map(decode).collect::<Result<_, _>>()?;
    let done = upload::convert(format, files, &variables).await;
    let done =
        done.map_err(|why| Problem::field("files", format!("cannot be imported: {why:#}")))?;
    Ok(ImportResult {
        resources: done.resources,
        left_out: done
            .left_out
            .into_iter()
            .map(|(name, what)| ImportOmission { name, what })
            .collect(),
        variables: Vec::from_iter(done.unset),
    })
}

fn decode((index, file): (usize, ImportFile)) -> Result<File, Problem> {
    let ImportFile { name, mut content } = file;
    let refused =
        |field: &str, rule: &str| Problem::field(format!("files[{index}].{field}").as_str(), rule);
    if name.len() > IMPORT_NAME_BYTES {
        return Err(refused("name", &format!("must be at most {IMPORT_NAME_BYTES} bytes")));
    }
    content.retain(|c| !c.is_ascii_whitespace());
    let content =
        BASE64_STANDARD.decode(content).map_err(|_| refused("content", "must be Base64"))?;
    Ok(File { name, content })
}
