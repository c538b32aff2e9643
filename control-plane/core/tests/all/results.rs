//! Tests for the validation of result rows from agents.

use crate::units::{ms, ts};
use bytes::Bytes;
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::correlation::{CheckReport, ConfirmationMark, SlotReport};
use hyperverge_control_core::ids::{BootId, ConfirmationId, MonitorId};
use hyperverge_control_core::results::{
    AcceptedRow, AssignedSlots, ConfirmationOrder, RejectedRow, RowValidator,
};
use hyperverge_protocol::limits::{MAX_DETAILS_BYTES, MAX_MESSAGE_BYTES, MAX_SAMPLE_BYTES};
use hyperverge_protocol::wire::{self, MissedReason, MissedSlots, ResultRow};
use uuid::Uuid;

const NOW: i64 = 1_000_000;

fn validator(undated: bool) -> RowValidator {
    let span = |first_slot, last_slot| AssignedSlots {
        monitor_id: MonitorId::from_u128(1),
        revision: 3,
        slots: Slots { anchor_ms: ts(500), interval_ms: ms(1_000), first_due_ms: None },
        first_slot,
        last_slot,
    };
    let ordered = ConfirmationOrder {
        monitor_id: MonitorId::from_u128(1),
        revision: 3,
        failures: 2,
        asked_at: ts(40_600),
    };
    let of_another = ConfirmationOrder { monitor_id: MonitorId::from_u128(9), ..ordered };
    let ordered =
        [(ConfirmationId::from_u128(7), ordered), (ConfirmationId::from_u128(8), of_another)]
            .into();
    let undated = undated.then_some(BootId::max());
    RowValidator::new([span(10, Some(20)), span(30, None)], ordered, undated, ts(NOW))
}

fn undated() -> RowValidator {
    validator(true)
}

/// Returns the second check of confirmation round 7.
fn of_confirmation() -> ResultRow {
    ResultRow {
        burst_id: Bytes::copy_from_slice(Uuid::from_u128(7).as_bytes()),
        burst_index: 2,
        due_us: 40_800_000,
        started_us: 40_800_000,
        ended_us: 40_900_000,
        ..row(40)
    }
}

fn row(slot: i64) -> ResultRow {
    ResultRow {
        monitor_id: Bytes::copy_from_slice(Uuid::from_u128(1).as_bytes()),
        revision: 3,
        slot,
        due_us: slot * 1_000_000 + 500_000,
        started_us: slot * 1_000_000 + 501_000,
        ended_us: slot * 1_000_000 + 700_000,
        outcome: wire::Outcome::Ok.into(),
        ..ResultRow::default()
    }
}

fn field(checked: Result<AcceptedRow, RejectedRow>) -> Option<&'static str> {
    checked.err().map(|row| row.field)
}

#[test]
fn only_slots_that_the_agent_owned_and_that_are_past_are_believed() {
    let rows = validator(false);
    for (slot, wrong) in [
        (9, Some("slot")),
        (10, None),
        (20, None),
        (21, Some("slot")),
        (29, Some("slot")),
        (30, None),
        (999, None),
        (1_004, None),
        (1_005, Some("slot")),
        (i64::MAX, Some("slot")),
    ] {
        let mut row = row(slot.min(2_000));
        row.slot = slot;
        // Give the check zero duration, so that only the slot can cause a rejection.
        row.ended_us = row.started_us;
        assert_eq!(field(rows.row(&row)), wrong, "{slot}");
    }
}

#[test]
fn each_broken_rule_is_named() {
    let rows = validator(false);
    type Break = (&'static str, fn(&mut ResultRow));
    let broken: [Break; 17] = [
        ("monitor_id", |row| row.monitor_id = Bytes::from_static(b"short")),
        ("monitor_id", |row| row.monitor_id = Bytes::from_static(&[9; 16])),
        ("monitor_id", |row| row.revision = 4),
        ("monitor_id", |row| row.revision = u64::MAX),
        ("due_us", |row| row.due_us += 1_000_001),
        ("started_us", |row| row.started_us = row.due_us - 5_000_001),
        ("ended_us", |row| row.ended_us = row.started_us - 1),
        ("ended_us", |row| row.ended_us = NOW * 1_000 + 5_000_001),
        ("burst_id", |row| row.burst_id = Bytes::from_static(&[1; 16])),
        ("outcome", |row| row.outcome = 0),
        ("outcome", |row| row.outcome = 77),
        ("reason", |row| row.reason = "status".into()),
        ("reason", |row| row.outcome = wire::Outcome::Fail.into()),
        ("message", |row| row.message = "x".repeat(MAX_MESSAGE_BYTES + 1)),
        ("address", |row| row.address = "a\0b".into()),
        ("sample", |row| row.sample = Bytes::from(vec![0; MAX_SAMPLE_BYTES + 1])),
        ("details", |row| {
            let http_version = "x".repeat(MAX_DETAILS_BYTES);
            row.details = Some(wire::Details { http_version, ..wire::Details::default() });
        }),
    ];

    for (wrong, break_it) in broken {
        let mut row = row(40);
        break_it(&mut row);
        assert_eq!(field(rows.row(&row)), Some(wrong), "{row:?}");
    }
}

#[test]
fn confirmation_result_needs_an_earlier_order() {
    let rows = validator(false);
    let fit = rows.row(&of_confirmation()).unwrap();
    assert_eq!((fit.row.burst_id, fit.row.burst_index), (ConfirmationId::from_u128(7), 2));
    let mark = ConfirmationMark { id: ConfirmationId::from_u128(7), index: 2 };
    assert!(
        matches!(fit.report, Some(SlotReport::Check(CheckReport { confirmation: Some(m), .. })) if m == mark)
    );

    // A confirmation check may run during a slot that isn't assigned to the agent, so only the
    // start time is rejected here.
    let mut first = ResultRow { slot: 25, ..of_confirmation() };
    (first.due_us, first.started_us, first.ended_us) = (25_600_000, 25_600_000, 25_600_000);
    assert_eq!(field(rows.row(&first)), Some("started_us"), "before it was asked");

    type Break = (&'static str, fn(&mut ResultRow));
    let broken: [Break; 10] = [
        ("burst_id", |row| row.burst_id = Bytes::from_static(&[1; 16])),
        ("burst_id", |row| row.burst_id = Bytes::from_static(b"short")),
        ("burst_id", |row| {
            row.burst_id = Bytes::copy_from_slice(Uuid::from_u128(8).as_bytes());
        }),
        ("burst_id", |row| row.revision = 4),
        ("burst_index", |row| row.burst_index = 0),
        ("burst_index", |row| row.burst_index = 3),
        ("burst_index", |row| row.burst_id.clear()),
        ("slot", |row| row.slot = 34),
        ("slot", |row| row.slot = i64::MAX),
        ("due_us", |row| row.due_us -= 1),
    ];
    for (wrong, break_it) in broken {
        let mut row = of_confirmation();
        break_it(&mut row);
        assert_eq!(field(rows.row(&row)), Some(wrong), "{row:?}");
    }

    let nobody_knows_when = field(undated().row(&of_confirmation()));
    assert_eq!(nobody_knows_when, Some("burst_id"));
}

#[test]
fn undated_rows_are_history_of_what_was_asked() {
    let rows = validator(true);
    let mut undated = row(0);
    (undated.due_us, undated.started_us, undated.ended_us) = (0, 5, 9);
    assert!(rows.row(&undated).unwrap().report.is_none());
    undated.revision = 9;
    assert_eq!(field(rows.row(&undated)), Some("monitor_id"));
}

#[test]
fn what_was_observed_is_not_missed() {
    let rows = validator(false);
    let missed = |reason: MissedReason, first_slot, last_slot| MissedSlots {
        monitor_id: row(0).monitor_id,
        revision: 3,
        first_slot,
        last_slot,
        reason: reason.into(),
    };

    assert!(rows.missed(&missed(MissedReason::Overload, 30, 40)).unwrap().report.is_some());
    assert!(rows.missed(&missed(MissedReason::SpoolFull, 30, 40)).unwrap().report.is_none());
    for wrong in [
        missed(MissedReason::Overload, 40, 30),
        missed(MissedReason::Overload, 20, 30),
        missed(MissedReason::Unspecified, 30, 40),
        missed(MissedReason::Stopped, 30, 5_000),
    ] {
        assert!(rows.missed(&wrong).is_err(), "{wrong:?}");
    }
}

#[test]
fn agent_that_missed_an_edit_reports_the_earlier_revision_while_it_has_the_monitor() {
    let span = |revision, first_slot, last_slot| AssignedSlots {
        monitor_id: MonitorId::from_u128(1),
        revision,
        slots: Slots { anchor_ms: ts(500), interval_ms: ms(1_000), first_due_ms: None },
        first_slot,
        last_slot: Some(last_slot),
    };
    let assigned = [span(3, 10, 20), span(4, 21, 50)];
    let validator = RowValidator::new(assigned, [].into(), None, ts(NOW));
    assert!(validator.row(&row(50)).is_ok());
    assert_eq!(validator.row(&row(51)).unwrap_err().field, "slot");
}
