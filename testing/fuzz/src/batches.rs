//! Fuzzes the decoding and validation of result batches from agents.

use crate::Target;
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::ids::{BootId, ConfirmationId, MonitorId};
use hyperverge_control_core::results::{AssignedSlots, ConfirmationOrder, RowValidator};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::outcome::Details;
use hyperverge_protocol::wire::{self, MissedSlots, ResultBatch, ResultRow};
use prost::Message;

const ID: MonitorId = MonitorId::from_u128(7);
const NOW: Timestamp = Timestamp::from_millis(100_000);

pub(crate) fn target() -> Target {
    let slots = Slots::new(Timestamp::UNIX_EPOCH, TimeDelta::from_secs(1));
    let last_slot = None;
    let assigned_slots =
        AssignedSlots { monitor_id: ID, revision: 1, slots, first_slot: 0, last_slot };
    let confirmation_request = ConfirmationOrder {
        monitor_id: ID,
        revision: 1,
        max_failures: 2,
        requested_at: Timestamp::UNIX_EPOCH,
    };
    // Cover both rows with absolute timestamps and rows timed relative to the host's boot.
    let validators = [None, Some(BootId::from_uuid(ID.as_uuid()))].map(|boot| {
        RowValidator::new(
            [assigned_slots],
            [(ConfirmationId::from_uuid(ID.as_uuid()), confirmation_request)].into(),
            boot,
            NOW,
        )
    });

    let run = move |input: &[u8]| {
        let Ok(ResultBatch { rows, missed, .. }) = ResultBatch::decode(input) else { return false };
        let mut accepted_count = 0;
        for validator in &validators {
            accepted_count +=
                missed.iter().filter(|range| validator.validate_missed(range).is_ok()).count();
            for accepted_row in rows.iter().filter_map(|row| validator.validate_row(row).ok()) {
                let details =
                    wire::Details::decode(&accepted_row.row.details.unwrap_or_default()[..]);
                drop(serde_json::to_string(&Details::from_wire(&details.expect("stored details"))));
                accepted_count += 1;
            }
        }
        accepted_count > 0
    };
    Target { name: "batch", seeds: vec![seed_batch().encode_to_vec()], run: Box::new(run) }
}

fn seed_batch() -> ResultBatch {
    let monitor_id = ID.as_bytes().to_vec();
    let tls = Some(Default::default());
    let dns = Some(Default::default());
    let icmp = Some(Default::default());
    let row = ResultRow {
        monitor_id: monitor_id.clone().into(),
        revision: 1,
        slot: 1,
        due_us: 1_000_000,
        started_us: 1_000_100,
        ended_us: 1_000_200,
        outcome: wire::Outcome::Fail.into(),
        reason: "status".to_owned(),
        message: "answered 500".to_owned(),
        phases: Some(Default::default()),
        details: Some(wire::Details { tls, dns, icmp, ..Default::default() }),
        ..ResultRow::default()
    };
    let confirmation = ResultRow { burst_id: monitor_id.clone().into(), ..row.clone() };
    let missed = MissedSlots {
        monitor_id: monitor_id.into(),
        revision: 1,
        first_slot: 2,
        last_slot: 3,
        reason: 1,
    };
    ResultBatch { rows: vec![row, confirmation], missed: vec![missed], ..ResultBatch::default() }
}
