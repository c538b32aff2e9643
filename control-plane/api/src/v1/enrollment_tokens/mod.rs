//! Endpoints for managing the enrolment tokens that new agents use to register.

mod create;
mod delete;
mod issue;
mod list;
mod own_agent;

pub use own_agent::issue_local_agent_token;

use crate::Api;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list, create::create))
        .routes(routes!(delete::delete))
}
