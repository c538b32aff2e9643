//! `GET /groups`.

use super::{GroupView, views};
use crate::caller::Viewer;
use crate::input::Params;
use crate::limits;
use crate::page::{Page, PageQuery, Paged};
use crate::v1::named;
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_control_store::groups;
use serde::Deserialize;

/// The page and the filter of the list.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct GroupsQuery {
    /// The number of items on a page, 1 to 200.
    #[param(default = 50, minimum = 1, maximum = 200)]
    limit: Option<i64>,
    /// The `next_cursor` of the previous page. Leave it out to get the first page.
    cursor: Option<String>,
    /// `open` or `resolved`.
    state: Option<String>,
}

/// Lists groups, the newest first.
#[utoipa::path(get, path = "/groups", tag = "incidents", operation_id = "list_groups",
    params(GroupsQuery), responses((status = 200, body = Page<GroupView>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<GroupsQuery>,
) -> Result<Paged<GroupView>, Problem> {
    let states = [("open", true), ("resolved", false)];
    let open = named::word("state", query.state.as_deref(), &states)?;
    let page = PageQuery { limit: query.limit, cursor: query.cursor };
    let (before, rows) = (page.after_id()?, page.rows()?);
    let organisation = caller.organisation;
    let mut tx = api.shared.store.read().await?;
    let found = groups::page(&mut tx, organisation, open, before, rows).await?;
    let Page { items, next_cursor } = Paged::new(found, &page, |group| group.id.to_string())?.0;
    let items = views(&mut tx, organisation, items, limits::GROUP_MEMBERS_IN_LIST).await?;
    Ok(Paged(Page { items, next_cursor }))
}
