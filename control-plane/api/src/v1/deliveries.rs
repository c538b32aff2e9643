//! `GET /deliveries`: lists notification deliveries across all incidents.

use crate::caller::Viewer;
use crate::page::{ListQuery, Page, PageQuery, Paged};
use crate::v1::named;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use hyperverge_control_core::ids::ChannelId;
use hyperverge_control_core::notification::{DeliveryState, NoticeKind};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::deliveries::{self, Delivery, DeliveryFilter};
use serde::{Deserialize, Serialize};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list))
}

/// Filter parameters. A delivery must match all filters.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
struct DeliveriesQuery {
    /// Filter by channel ID.
    channel: Option<Uuid>,
    /// Filter by state: `pending`, `delivered`, `dead`, `discarded` or `superseded`.
    state: Option<String>,
    /// Only include notifications created at or after this time.
    since: Option<ApiTimestamp>,
}

/// The delivery of a notification to one recipient.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Delivery)]
struct DeliveryView {
    id: Uuid,
    channel_id: Uuid,
    /// The address of the recipient. Empty for channels with a single recipient.
    recipient: String,
    incident_id: Uuid,
    /// The name of the monitor or other resource that the incident affects.
    subject: String,
    /// The incident event: `opened`, `widened` (the incident got worse) or `resolved`.
    #[schema(value_type = String, example = "opened")]
    kind: NoticeKind,
    /// Whether the notification hands an acknowledged incident over to the next on-call channel.
    handover: bool,
    /// The delivery state: `pending`, `delivered`, `dead` (undeliverable), `discarded` or
    /// `superseded` (replaced by a later notification).
    state: String,
    /// The number of delivery attempts since the notification was created or resent.
    attempts: u32,
    last_error: Option<String>,
    created_at: ApiTimestamp,
    /// When the notification was delivered or reached another final state.
    settled_at: Option<ApiTimestamp>,
}

/// Lists notifications and their recipients, newest first.
#[utoipa::path(get, path = "/deliveries", tag = "notification", operation_id = "list_deliveries",
    params(PageQuery, DeliveriesQuery), responses((status = 200, body = Page<DeliveryView>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    ListQuery { page, filter: query }: ListQuery<DeliveriesQuery>,
) -> Result<Paged<DeliveryView>, Problem> {
    let states = [
        ("pending", DeliveryState::Pending),
        ("delivered", DeliveryState::Delivered),
        ("dead", DeliveryState::Dead),
        ("discarded", DeliveryState::Discarded),
        ("superseded", DeliveryState::Superseded),
    ];
    let filter = DeliveryFilter {
        channel: query.channel.map(ChannelId::from_uuid),
        state: named::parse_choice("state", query.state.as_deref(), &states)?,
        since: query.since.map(Timestamp::from),
    };

    let before_id = page.cursor_id()?;
    let fetch_limit = page.fetch_limit()?;
    let mut tx = api.shared.store.read().await?;
    let items =
        deliveries::list_page(&mut tx, caller.organisation, &filter, before_id, fetch_limit)
            .await?;
    Ok(Paged::new(items, &page, |delivery| delivery.id.to_string())?.map(DeliveryView::from))
}

impl From<Delivery> for DeliveryView {
    fn from(delivery: Delivery) -> Self {
        Self {
            id: delivery.id.as_uuid(),
            channel_id: delivery.channel_id.as_uuid(),
            recipient: delivery.recipient,
            incident_id: delivery.notice.incident_id.as_uuid(),
            handover: delivery.notice.is_open_handover(),
            subject: delivery.notice.subject.name,
            kind: delivery.notice.kind,
            state: delivery.state.to_string(),
            attempts: delivery.attempts,
            last_error: delivery.last_error,
            created_at: ApiTimestamp::from(delivery.created_at),
            settled_at: delivery.settled_at.map(ApiTimestamp::from),
        }
    }
}
