//! Tests for the validation of result rows from agents.

use crate::units::{ms, ts};
use bytes::Bytes;
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::correlation::{CheckReport, ConfirmationCheckId, SlotReport};
use hyperverge_control_core::ids::{BootId, ConfirmationId, MonitorId};
use hyperverge_control_core::results::{
    AcceptedRow, AssignedSlots, ConfirmationOrder, RejectedRow, RowValidator,
};
use hyperverge_protocol::limits::{MAX_DETAILS_BYTES, MAX_MESSAGE_BYTES, MAX_SAMPLE_BYTES};
use hyperverge_protocol::wire::{self, MissedReason, MissedSlots, ResultRow};
use uuid::Uuid;

const NOW: i64 = 1_000_000;

fn new_validator(has_boot_relative_times: bool) -> RowValidator {
    let assignment = |first_slot, last_slot| AssignedSlots {
        monitor_id: MonitorId::from_u128(1),
        revision: 3,
        slots: Slots { anchor_ms: ts(500), interval_ms: ms(1_000), first_due_ms: None },
        first_slot,
        last_slot,
    };
    let request = ConfirmationOrder {
        monitor_id: MonitorId::from_u128(1),
        revision: 3,
        max_failures: 2,
        requested_at: ts(40_600),
    };
    let other_monitor_request =
        ConfirmationOrder { monitor_id: MonitorId::from_u128(9), ..request };
    let requests = [
        (ConfirmationId::from_u128(7), request),
        (ConfirmationId::from_u128(8), other_monitor_request),
    ]
    .into();
    let boot_id = has_boot_relative_times.then_some(BootId::max());
    RowValidator::new([assignment(10, Some(20)), assignment(30, None)], requests, boot_id, ts(NOW))
}

fn boot_relative_validator() -> RowValidator {
    new_validator(true)
}

/// Returns the result of the second check for confirmation request 7.
fn confirmation_row() -> ResultRow {
    ResultRow {
        burst_id: Bytes::copy_from_slice(Uuid::from_u128(7).as_bytes()),
        burst_index: 2,
        due_us: 40_800_000,
        started_us: 40_800_000,
        ended_us: 40_900_000,
        ..scheduled_row(40)
    }
}

fn scheduled_row(slot: i64) -> ResultRow {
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

fn rejected_field(result: Result<AcceptedRow, RejectedRow>) -> Option<&'static str> {
    result.err().map(|error| error.field)
}

#[test]
fn results_are_accepted_only_for_assigned_checks_already_due() {
    let validator = new_validator(false);
    for (slot, expected_field) in [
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
        let mut row = scheduled_row(slot.min(2_000));
        row.slot = slot;
        // Give the check zero duration, so that it can only be rejected for its position in the
        // schedule (`slot`).
        row.ended_us = row.started_us;
        assert_eq!(rejected_field(validator.validate_row(&row)), expected_field, "{slot}");
    }
}

#[test]
fn invalid_row_reports_offending_field() {
    let validator = new_validator(false);
    type InvalidCase = (&'static str, fn(&mut ResultRow));
    let cases: [InvalidCase; 17] = [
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

    for (expected_field, corrupt) in cases {
        let mut row = scheduled_row(40);
        corrupt(&mut row);
        assert_eq!(rejected_field(validator.validate_row(&row)), Some(expected_field), "{row:?}");
    }
}

#[test]
fn confirmation_result_requires_prior_request() {
    let validator = new_validator(false);
    let accepted_row = validator.validate_row(&confirmation_row()).unwrap();
    assert_eq!(
        (accepted_row.row.confirmation_id, accepted_row.row.confirmation_index),
        (ConfirmationId::from_u128(7), 2)
    );
    let check_id = ConfirmationCheckId { id: ConfirmationId::from_u128(7), index: 2 };
    assert!(
        matches!(accepted_row.report, Some(SlotReport::Check(CheckReport { confirmation: Some(m), .. })) if m == check_id)
    );

    // Only the start time is invalid here. The `slot` is outside the agent's assigned schedule, but
    // that is allowed for confirmation checks.
    let mut too_early = ResultRow { slot: 25, ..confirmation_row() };
    (too_early.due_us, too_early.started_us, too_early.ended_us) =
        (25_600_000, 25_600_000, 25_600_000);
    assert_eq!(
        rejected_field(validator.validate_row(&too_early)),
        Some("started_us"),
        "before it was asked"
    );

    type InvalidCase = (&'static str, fn(&mut ResultRow));
    let cases: [InvalidCase; 10] = [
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
    for (expected_field, corrupt) in cases {
        let mut row = confirmation_row();
        corrupt(&mut row);
        assert_eq!(rejected_field(validator.validate_row(&row)), Some(expected_field), "{row:?}");
    }

    let boot_relative_error =
        rejected_field(boot_relative_validator().validate_row(&confirmation_row()));
    assert_eq!(boot_relative_error, Some("burst_id"));
}

#[test]
fn results_with_boot_relative_times_are_validated_but_not_evaluated() {
    let validator = new_validator(true);
    let mut boot_relative_row = scheduled_row(0);
    (boot_relative_row.due_us, boot_relative_row.started_us, boot_relative_row.ended_us) =
        (0, 5, 9);
    assert!(validator.validate_row(&boot_relative_row).unwrap().report.is_none());
    boot_relative_row.revision = 9;
    assert_eq!(rejected_field(validator.validate_row(&boot_relative_row)), Some("monitor_id"));
}

#[test]
fn reports_of_missed_checks_are_validated() {
    let validator = new_validator(false);
    let missed_slots = |reason: MissedReason, first_slot, last_slot| MissedSlots {
        monitor_id: scheduled_row(0).monitor_id,
        revision: 3,
        first_slot,
        last_slot,
        reason: reason.into(),
    };

    assert!(
        validator
            .validate_missed(&missed_slots(MissedReason::Overload, 30, 40))
            .unwrap()
            .report
            .is_some()
    );
    assert!(
        validator
            .validate_missed(&missed_slots(MissedReason::SpoolFull, 30, 40))
            .unwrap()
            .report
            .is_none()
    );
    for invalid in [
        missed_slots(MissedReason::Overload, 40, 30),
        missed_slots(MissedReason::Overload, 20, 30),
        missed_slots(MissedReason::Unspecified, 30, 40),
        missed_slots(MissedReason::Stopped, 30, 5_000),
    ] {
        assert!(validator.validate_missed(&invalid).is_err(), "{invalid:?}");
    }
}

#[test]
fn old_revision_is_accepted_while_monitor_stays_assigned() {
    let assignment = |revision, first_slot, last_slot| AssignedSlots {
        monitor_id: MonitorId::from_u128(1),
        revision,
        slots: Slots { anchor_ms: ts(500), interval_ms: ms(1_000), first_due_ms: None },
        first_slot,
        last_slot: Some(last_slot),
    };
    let assignments = [assignment(3, 10, 20), assignment(4, 21, 50)];
    let validator = RowValidator::new(assignments, [].into(), None, ts(NOW));
    assert!(validator.validate_row(&scheduled_row(50)).is_ok());
    assert_eq!(validator.validate_row(&scheduled_row(51)).unwrap_err().field, "slot");
}
