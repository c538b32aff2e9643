//! `GET /board/page`, which lists monitors with the least healthy first. Region states are loaded
//! only for the monitors on the page.

use super::items::Surroundings;
use crate::caller::Viewer;
use crate::input::Params;
use crate::page::{PageQuery, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_store::states::{Position, Rank, Ranking};

fn counts(ranks: Vec<(Rank, i64)>) -> types::BoardCounts {
    let mut counts = types::BoardCounts::default();
    for (rank, monitors) in ranks {
        let count = match rank {
            Rank::Down => &mut counts.down,
            Rank::Degraded => &mut counts.degraded,
            Rank::Unknown => &mut counts.unknown,
            Rank::BelowQuorum | Rank::Up => &mut counts.up,
            Rank::Paused => &mut counts.disabled,
        };
        *count += u32::try_from(monitors).unwrap_or(u32::MAX);
    }
    counts
}

fn parse_position(key: &str) -> Option<Position> {
    let (state, rest) = key.split_once(' ')?;
    let (time, id) = rest.split_once(' ')?;
    Some((state.parse().ok()?, time.parse().ok()?, id.parse().ok()?))
}

/// Returns state counts for all monitors, and one page of monitors. They are ordered down,
/// degraded, unknown, up and then paused, with the most recent failure first. A monitor whose state
/// changes between requests may appear on two pages or be skipped.
#[utoipa::path(get, path = "/board/page", tag = "monitors", operation_id = "get_board_page", params(PageQuery),
    responses((status = 200, body = types::BoardPage)))]
pub(super) async fn page(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Response, Problem> {
    let (after, rows) = (query.after_key(parse_position)?, query.rows()?);
    let mut tx = api.shared.store.read().await?;
    let around = Surroundings::read(&mut tx, caller.organisation).await?;
    let ranking = Ranking::load(&mut tx, caller.organisation).await?;
    let counts = counts(ranking.counts(&mut tx).await?);

    let positions = ranking.page(&mut tx, after, rows).await?;
    let page = Paged::new(positions, &query, |(state, time, id)| format!("{state} {time} {id}"))?;
    let ids: Vec<MonitorId> = page.0.items.iter().map(|(.., id)| *id).collect();
    let mut items = around.items(&mut tx, &ids).await?;
    items.sort_by_cached_key(|item| ids.iter().position(|id| *id == MonitorId::from_uuid(item.id)));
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
