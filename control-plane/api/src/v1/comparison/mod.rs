//! Endpoints for comparing regions, covering both historical statistics and current differences.

mod differences;
mod list;
mod order;
mod stats;

pub(crate) use differences::DifferenceCache;
pub(crate) use order::OrderCache;

use crate::Api;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list::compare)).routes(routes!(differences::list))
}
