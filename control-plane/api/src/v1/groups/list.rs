//! `GET /groups`.

use super::{GroupView, build_responses};
use crate::caller::Viewer;
use crate::page::{ListQuery, Page, PageQuery, Paged};
use crate::v1::named;
use crate::{Api, Problem, limits};
use axum::extract::State;
use hyperverge_control_store::groups;
use serde::Deserialize;

/// Filter parameters.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct GroupsQuery {
    /// Filter by state: `open` or `resolved`.
    state: Option<String>,
}

/// Lists incident groups, newest first.
#[utoipa::path(get, path = "/groups", tag = "incidents", operation_id = "list_groups",
    params(PageQuery, GroupsQuery), responses((status = 200, body = Page<GroupView>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    ListQuery { page, filter: query }: ListQuery<GroupsQuery>,
) -> Result<Paged<GroupView>, Problem> {
    let states = [("open", true), ("resolved", false)];
    let is_open = named::parse_choice("state", query.state.as_deref(), &states)?;
    let before_id = page.cursor_id()?;
    let fetch_limit = page.fetch_limit()?;
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let stored_groups =
        groups::list_page(&mut tx, organisation, is_open, before_id, fetch_limit).await?;
    let Page { items, next_cursor } =
        Paged::new(stored_groups, &page, |group| group.id.to_string())?.0;
    let items =
        build_responses(&mut tx, organisation, items, limits::MAX_GROUP_MEMBERS_IN_LIST).await?;
    Ok(Paged(Page { items, next_cursor }))
}
