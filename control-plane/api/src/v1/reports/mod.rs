//! `GET /reports`: returns a report as JSON, HTML or CSV.

mod query;

use super::definitions::validate_monitor_names;
use crate::caller::Viewer;
use crate::input::Params;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::{Html, IntoResponse, Response};
use axum::{Extension, Json};
use http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use hyperverge_control_services::reports::{self, Report, ReportError};
use hyperverge_control_services::status::PagePolicy;
use query::{Format, ReportQuery};
use utoipa_axum::{router::OpenApiRouter, routes};

/// Carries a warning outside the body, which may be forwarded to a customer as is.
const WARNING_HEADER: &str = "hyperverge-warning";

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(report))
}

/// Returns a report of uptime, SLOs, response times and outages, broken down by monitor, label and
/// region. By default, the report covers the previous calendar month and all monitors, including
/// deleted monitors.
#[utoipa::path(get, path = "/reports", tag = "reports", operation_id = "get_report", params(ReportQuery),
    responses((status = 200, content((Report = "application/json"), (String = "text/html"), (String = "text/csv")))))]
async fn report(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<ReportQuery>,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.read().await?;
    let format = query.output_format()?;
    let request = query.to_request(tx.now().await?)?;
    let problems = validate_monitor_names(&mut tx, caller.organisation, &request.monitors).await?;
    if let Some(problem) = problems.into_iter().next() {
        return Err(Problem::invalid_field("monitor", problem.rule));
    }
    drop(tx);

    let report = match reports::build(&api.shared.store, caller.organisation, &request).await {
        Ok(report) => report,
        Err(ReportError::Store(error)) => return Err(error.into()),
        Err(ReportError::TooLarge(problem)) => return Err(Problem::invalid(vec![problem])),
    };
    let warning = report.warning.clone().map(|warning| [(WARNING_HEADER, warning)]);
    let body = tokio::task::spawn_blocking(move || render(&report, format)).await;
    Ok((warning, body.map_err(Problem::internal)?).into_response())
}

fn render(report: &Report, format: Format) -> Response {
    match format {
        Format::Json => Json(report).into_response(),
        Format::Html => {
            (Extension(PagePolicy::with_style(&reports::STYLE)), Html(reports::render_html(report)))
                .into_response()
        }
        Format::Csv(table) => {
            let headers = [
                (CONTENT_TYPE, "text/csv; charset=utf-8".to_owned()),
                (CONTENT_DISPOSITION, format!("attachment; filename={}.csv", report.file_stem())),
            ];
            (headers, reports::render_csv(report, table)).into_response()
        }
    }
}
