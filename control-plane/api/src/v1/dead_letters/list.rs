//! `GET /dead-letters`.

use super::load_channel;
use crate::caller::Viewer;
use crate::input::Params;
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem};
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_store::channels::Channel;
use hyperverge_control_store::deliveries;
use std::collections::BTreeMap;

/// Lists notifications that could not be delivered, oldest first.
#[utoipa::path(get, path = "/dead-letters", tag = "notification", operation_id = "list_dead_letters",
    params(PageQuery), responses((status = 200, body = Page<types::DeadLetter>)))]
pub(super) async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::DeadLetter>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let after_id = query.cursor_id()?;
    let rows =
        deliveries::list_dead_letters(&mut tx, caller.organisation, after_id, query.fetch_limit()?)
            .await?;

    let mut channels: BTreeMap<ChannelId, Channel> = BTreeMap::new();
    for row in &rows {
        if !channels.contains_key(&row.channel_id)
            && let Some(channel) = load_channel(&mut tx, row).await?
        {
            channels.insert(channel.id, channel);
        }
    }

    let page = Paged::new(rows, &query, |delivery| delivery.id.to_string())?.0;
    let items = page.items.into_iter().filter_map(|delivery| {
        let channel = channels.get(&delivery.channel_id)?;
        Some(super::to_response(delivery, channel))
    });
    Ok(Paged(Page { items: items.collect(), next_cursor: page.next_cursor }))
}
