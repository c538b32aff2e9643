//! Explains why people were notified: for an incident, and for a monitor at any time.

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
