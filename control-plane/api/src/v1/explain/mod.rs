//! Endpoints that explain notification decisions, either for an incident or for a monitor at a
//! given time.

mod confirmations;
mod group;
mod incident;
mod monitor;
mod notifications;
mod views;

use crate::Api;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(incident::explain)).routes(routes!(monitor::explain))
}
