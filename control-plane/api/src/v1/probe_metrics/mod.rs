//! Exports monitor results as Prometheus metrics.

mod get;
mod objectives;
mod scraper;

use crate::Api;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(get::get))
}
