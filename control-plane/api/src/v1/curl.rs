//! `POST /imports/curl`: converts a curl command to a monitor, for the console's form.

use crate::caller::Editor;
use crate::input::JsonBody;
use crate::{Api, Problem};
use axum::Json;
use hyperverge_protocol::curl::{self, Conversion};
use hyperverge_protocol::monitor::MonitorSpec;
use serde::{Deserialize, Serialize};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(convert))
}

/// A curl command to convert.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
struct CurlCommand {
    /// As a browser copies it, for bash or the Windows command prompt. At most 256 KiB.
    command: String,
}

/// The monitor that sends the request of a curl command.
#[derive(Serialize, utoipa::ToSchema)]
struct CurlConversion {
    /// A body for `POST /monitors`. It has the secrets of the command as plain text.
    monitor: MonitorSpec,
    /// The options and headers that the monitor lacks, each with the reason.
    left_out: Vec<String>,
}

/// Converts a curl command to a monitor. Stores nothing, sends no request, and reads no file.
#[utoipa::path(post, path = "/imports/curl", tag = "monitors", operation_id = "convert_curl",
    request_body = CurlCommand, responses((status = 200, body = CurlConversion)))]
async fn convert(_editor: Editor, body: JsonBody) -> Result<Json<CurlConversion>, Problem> {
    let CurlCommand { command } = body.read()?;
    let Conversion { monitor, left_out } =
        curl::convert(&command).map_err(|rule| Problem::field("command", rule.to_string()))?;
    Ok(Json(CurlConversion { monitor, left_out }))
}
