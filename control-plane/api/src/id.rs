//! Extracts a resource ID from the request path. Named resources can also be addressed by name.

use super::input::IdOrName;
use super::{Api, Problem};
use axum::extract::{FromRequestParts, MatchedPath};
use http::request::Parts;
use hyperverge_control_core::ids;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::names::{self, Names};

/// Resources that can be addressed by name, as `(path prefix, noun for errors, name lookup)`.
pub(super) const NAMED_RESOURCES: [(&str, &str, &Names); 10] = [
    ("/monitors/", "monitor", &names::MONITORS),
    ("/channels/", "channel", &names::CHANNELS),
    ("/routes/", "route", &names::ROUTES),
    ("/status-pages/", "status page", &names::STATUS_PAGES),
    ("/maintenance-windows/", "maintenance window", &names::MAINTENANCE_WINDOWS),
    ("/objectives/", "objective", &names::OBJECTIVES),
    ("/report-schedules/", "report schedule", &names::REPORT_SCHEDULES),
    ("/regions/", "region", &names::REGIONS),
    ("/secrets/", "secret", &names::SECRETS),
    ("/people/", "person", &names::USERS),
];

/// Extractor for the `{id}` path segment. A valid UUID is always treated as an ID, and anything
/// else is looked up as a name.
#[derive(Debug, Clone, Copy)]
pub struct Id<I>(pub I);

impl<I: ids::Id> FromRequestParts<Api> for Id<I> {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Problem> {
        let IdOrName(segment) = IdOrName::from_request_parts(parts, api).await?;
        if let Ok(id) = segment.parse() {
            return Ok(Self(I::from_uuid(id)));
        }

        let route = parts.extensions.get::<MatchedPath>().map_or("", MatchedPath::as_str);
        let Some((_, noun, names)) =
            NAMED_RESOURCES.iter().find(|(prefix, ..)| id_follows_prefix(route, prefix))
        else {
            return Err(Problem::not_found("id: an id is a UUID, as lists show it"));
        };

        let organisation = Caller::from_request_parts(parts, api).await?.organisation;
        let id = names.find_id(&mut api.shared.store.read().await?, organisation, &segment).await?;
        id.map(Self).ok_or_else(|| Problem::not_found(noun))
    }
}

/// Returns `true` if `{id}` directly follows `prefix` in `route`.
pub(super) fn id_follows_prefix(route: &str, prefix: &str) -> bool {
    route.split_once("{id}").is_some_and(|(start, _)| start.ends_with(prefix))
}
