//! Backtests, which show the notifications that a different policy would have sent.

mod create;
mod views;

use crate::Api;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(create::create))
}
