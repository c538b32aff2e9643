//! `GET /board/page`: the worst monitors first. It reads the regions of only those on the page.

use super::items::Surroundings;
use crate::caller::Viewer;
use crate::input::Params;
use crate::page::{PageQuery, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_store::states::{self, Stamp};
use uuid::Uuid;

/// Where a monitor stands: by its state, by the newest failure, and by its id.
type Position = (u8, i64, Uuid);

fn position((id, stamp): (&Uuid, &Stamp)) -> Position {
    match stamp.verdict {
        _ if !stamp.is_enabled => (5, 0, *id),
        Verdict::Down => (0, -stamp.since, *id),
        Verdict::Degraded => (1, -stamp.since, *id),
        Verdict::Unknown => (2, 0, *id),
        Verdict::Up if stamp.scope.is_some() => (3, 0, *id),
        Verdict::Up => (4, 0, *id),
    }
}

fn parse_position(key: &str) -> Option<Position> {
    let (state, rest) = key.split_once(' ')?;
    let (time, id) = rest.split_once(' ')?;
    Some((state.parse().ok()?, time.parse().ok()?, id.parse().ok()?))
}

/// Returns the counts of all monitors, and a page of them: down, degraded, unknown, up, and then paused. The newest
/// failure comes first. A monitor whose state changes between two pages can be on both, or on none.
#[utoipa::path(get, path = "/board/page", tag = "monitors", operation_id = "get_board_page", params(PageQuery),
    responses((status = 200, body = types::BoardPage)))]
pub(super) async fn page(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Response, Problem> {
    let (after, rows) = (query.after_key(parse_position)?, query.rows()? as usize);
    let mut tx = api.shared.store.read().await?;
    let around = Surroundings::read(&mut tx, caller.organisation).await?;
    let stamps = states::stamps(&mut tx, caller.organisation).await?;
    let mut counts = types::BoardCounts::default();
    stamps.values().for_each(|stamp| counts.add(stamp.is_enabled, Some(stamp.verdict)));
    let mut positions: Vec<Position> =
        stamps.iter().map(position).filter(|it| Some(*it) > after).collect();
    positions.sort_unstable();
    positions.truncate(rows);
    let page = Paged::new(positions, &query, |(state, time, id)| format!("{state} {time} {id}"))?;
    let ids: Vec<Uuid> = page.0.items.iter().map(|(.., id)| *id).collect();
    let mut items = around.items(&mut tx, &ids).await?;
    items.sort_by_cached_key(|item| stamps.get_key_value(&item.id).map(position));
    items.iter_mut().for_each(|item| item.held_until = around.held_until(item));
    let (regions, behind_seconds) = (around.regions, around.behind_seconds);
    Ok(page.respond(|types::Page { next_cursor, .. }| types::BoardPage {
        regions,
        counts,
        behind_seconds,
        items,
        next_cursor,
    }))
}
