//! Version 1 of the REST API, with one module per resource.

mod agents;
mod api_tokens;
mod apply;
mod audit_log;
mod auth;
mod backtests;
mod backups;
mod board;
mod capacity;
mod channels;
mod comparison;
mod corrections;
mod curl;
mod dead_letters;
mod definitions;
mod deliveries;
mod enrollment_tokens;
mod explain;
mod groups;
mod history;
mod imports;
mod incidents;
pub(crate) mod maintenance_windows;
mod me;
mod monitors;
mod named;
mod objectives;
mod openapi;
mod organisation;
mod people;
mod probe_metrics;
mod readiness;
mod regions;
mod report_schedules;
mod reports;
mod reviews;
mod routes;
mod secrets;
mod silences;
mod smtp;
mod sources;
mod status_pages;
mod status_posts;
mod status_subscribers;
mod suppressions;

pub(super) use board::BoardCache;
pub(super) use comparison::{DifferenceCache, OrderCache};
pub use enrollment_tokens::issue_local_agent_token;
pub(crate) use imports::ConverterPool;
pub use imports::convert_upload;
pub use monitors::bulk_edit::resume_bulk_edits;

use super::Api;
use super::resource::Kind;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// Every kind of resource.
pub(super) const KINDS: [&Kind; 15] = [
    &monitors::KIND,
    &channels::KIND,
    &routes::KIND,
    &silences::KIND,
    &maintenance_windows::KIND,
    &objectives::KIND,
    &report_schedules::KIND,
    &secrets::KIND,
    &status_pages::KIND,
    &status_posts::KIND,
    &regions::KIND,
    &corrections::KIND,
    &api_tokens::KIND,
    &enrollment_tokens::KIND,
    &people::KIND,
];

/// Returns all version 1 routes.
pub(super) fn routes() -> OpenApiRouter<Api> {
    let v1 = OpenApiRouter::default()
        .merge(auth::router())
        .merge(monitors::router())
        .merge(monitors::overview_router())
        .merge(incidents::router())
        .merge(groups::router())
        .merge(auth::account_router())
        .merge(me::router())
        .merge(people::router())
        .merge(api_tokens::router())
        .merge(audit_log::router())
        .merge(apply::router())
        .merge(sources::router())
        .merge(curl::router())
        .merge(imports::router())
        .merge(organisation::router())
        .merge(smtp::router())
        .merge(readiness::router())
        .merge(backups::router())
        .merge(board::router())
        .merge(deliveries::router())
        .merge(history::router())
        .merge(corrections::router())
        .merge(objectives::router())
        .merge(reports::router())
        .merge(report_schedules::router())
        .merge(reviews::router())
        .merge(capacity::router())
        .merge(backtests::router())
        .merge(explain::router())
        .merge(probe_metrics::router())
        .merge(regions::router())
        .merge(comparison::router())
        .merge(agents::router())
        .merge(enrollment_tokens::router())
        .merge(channels::router())
        .merge(dead_letters::router())
        .merge(routes::router())
        .merge(secrets::router())
        .merge(silences::router())
        .merge(maintenance_windows::router())
        .merge(status_pages::router())
        .merge(status_posts::router())
        .merge(status_subscribers::router())
        .routes(routes!(openapi::document));

    // Also serve these routes without the prefix, for older scripts. Only the prefixed paths appear
    // in the OpenAPI document.
    let (legacy_routes, _) = auth::router().merge(monitors::router()).split_for_parts();
    OpenApiRouter::default().nest("/api/v1", v1).merge(legacy_routes.into())
}
