//! Endpoints for managing the regions that agents run checks from.

mod create;
mod list;
mod patch;
mod retire;

use crate::from_stored::FromStored;
use crate::{Api, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_store::regions::Region;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list::list, create::create))
        .routes(routes!(patch::patch, retire::retire))
}

impl FromStored<Region> for types::Region {
    fn from_stored(region: Region) -> Self {
        Self {
            id: region.id.as_uuid(),
            name: region.name,
            created_at: ApiTimestamp::from(region.created_at),
            first_agent_at: region.first_agent_at.map(ApiTimestamp::from),
            agents: region.agents,
            private: region.is_private,
        }
    }
}
