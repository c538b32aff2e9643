use super::*;
use ed25519_dalek::SigningKey;
use hyperverge_agent_core::missed::MissedReason;
use hyperverge_protocol::wire::{Envelope, Outcome, ResultBatch, ResultRow};
use prost::Message;
use std::collections::BTreeSet;
use uuid::Uuid;

const GENEROUS_LIMITS: SpoolLimits = SpoolLimits { max_bytes: 1 << 30, max_age_ms: i64::MAX };

fn open(dir: &Path, limits: SpoolLimits) -> (Spool, SpoolContents, Arc<Metrics>) {
    let metrics = Arc::new(Metrics::new());
    let key = SigningKey::from_bytes(&[5; 32]);
    let (spool, contents) =
        Spool::open(dir, limits, key.into(), [1; 16], metrics.clone()).expect("a usable directory");
    (spool, contents, metrics)
}

fn row(slot: i64, outcome: Outcome, message_bytes: usize) -> ResultRow {
    ResultRow {
        monitor_id: Uuid::from_u128(1).into_bytes().to_vec().into(),
        revision: 1,
        slot,
        due_us: slot * 1_000_000,
        outcome: outcome.into(),
        message: "x".repeat(message_bytes),
        ..ResultRow::default()
    }
}

fn draft(rows: Vec<ResultRow>, complete_through_ms: Option<i64>) -> DraftBatch {
    let rows_bytes = rows.iter().map(|row| row.encoded_len() + 8).sum();
    DraftBatch { rows, rows_bytes, complete_through_ms, ..DraftBatch::default() }
}

async fn seal(spool: &Spool, rows: Vec<ResultRow>, complete_through_ms: Option<i64>) -> SealReport {
    seal_all(spool, [draft(rows, complete_through_ms)].into()).await
}

async fn seal_all(spool: &Spool, drafts: VecDeque<DraftBatch>) -> SealReport {
    let request = SealRequest { drafts, assignments_version: 1, now_ms: Some(1) };
    spool.seal(request).expect("room").await.expect("the thread lives")
}

async fn acknowledge(spool: &Spool, lane: Lane, number: u64) {
    let ack =
        BatchAcknowledgement { lane, number, stored_rows: 1, duplicate_rows: 0, rejected_rows: 0 };
    spool.acknowledge(ack).await;
}

fn decode(envelope: Bytes) -> ResultBatch {
    let envelope = Envelope::decode(envelope).expect("an envelope");
    ResultBatch::decode(envelope.payload).expect("a batch")
}

fn disk_bytes(dir: &Path) -> u64 {
    let entries = std::fs::read_dir(spool_dir(dir)).expect("listed");
    let segments = entries
        .map(|entry| entry.expect("an entry"))
        .filter(|entry| entry.path().extension().is_some_and(|extension| extension == "seg"));
    segments.map(|entry| entry.metadata().expect("there").len()).sum()
}

#[tokio::test]
async fn persisted_batches_survive_restart_unchanged() {
    let dir = tempfile::tempdir().expect("a directory");
    create(dir.path()).expect("made");
    let (spool, contents, _) = open(dir.path(), GENEROUS_LIMITS);
    assert_eq!(contents.next_numbers, SequenceNumbers { live: 1, backlog: 1 });

    seal(&spool, vec![row(4, Outcome::Ok, 3)], Some(3_000)).await;
    spool.set_connected(true);
    let confirmation_row = ResultRow { burst_id: vec![7; 16].into(), ..row(7, Outcome::Fail, 3) };
    seal(&spool, vec![row(6, Outcome::Fail, 3), confirmation_row], Some(4_500)).await;
    let envelope = spool.read(Lane::Live, 1).await.expect("held");
    drop(spool); // Simulate a crash by skipping the shutdown.

    let (spool, contents, _) = open(dir.path(), GENEROUS_LIMITS);
    assert_eq!(
        (contents.pending_live_batches, contents.pending_backlog_batches),
        (vec![1], vec![1])
    );
    assert_eq!(contents.resume_state.complete_through_ms, Some(4_500));
    assert_eq!(contents.resume_state.reported_slots, BTreeSet::from([(Uuid::from_u128(1), 1, 6)]));
    assert_eq!(spool.read(Lane::Live, 1).await.expect("held"), envelope);
    assert_eq!(decode(envelope).number, 1);

    seal(&spool, vec![], Some(5_000)).await;
    assert_eq!(*spool.watch_sequence_numbers().borrow(), SequenceNumbers { live: 2, backlog: 3 });
}

#[tokio::test]
async fn sequence_numbers_survive_segment_deletion() {
    let dir = tempfile::tempdir().expect("a directory");
    create(dir.path()).expect("made");
    let (spool, _, metrics) = open(dir.path(), GENEROUS_LIMITS);
    for slot in 1..=12 {
        let rows = (0..1_000).map(|_| row(slot, Outcome::Ok, 600)).collect();
        seal(&spool, rows, Some(slot * 1_000)).await;
        acknowledge(&spool, Lane::Backlog, slot as u64).await;
    }

    assert!(spool.read(Lane::Backlog, 12).await.is_none(), "nothing waits");
    assert!(metrics.spool.bytes.get() < 5_000_000, "acknowledged segments are deleted");
    assert_eq!(disk_bytes(dir.path()), metrics.spool.bytes.get() as u64);
    spool.shut_down().await;

    let (_, contents, _) = open(dir.path(), GENEROUS_LIMITS);
    assert_eq!((contents.next_numbers.backlog, contents.pending_backlog_batches.len()), (13, 0));
    assert_eq!(contents.resume_state.complete_through_ms, Some(12_000));
}

#[tokio::test]
async fn full_spool_drops_successful_results_before_failures() {
    let dir = tempfile::tempdir().expect("a directory");
    create(dir.path()).expect("made");
    let limits = SpoolLimits { max_bytes: 400_000, max_age_ms: i64::MAX };
    let (spool, contents, metrics) = open(dir.path(), limits);
    assert!(contents.pending_backlog_batches.is_empty());

    let mut persisted_failures = 0;
    let mut dropped_ranges = Vec::new();
    for slot in 1..=200 {
        let outcome = if slot % 4 == 0 { Outcome::Fail } else { Outcome::Ok };
        let report = seal(&spool, vec![row(slot, outcome, 5_000)], None).await;
        if report.missed.is_empty() {
            persisted_failures += usize::from(outcome == Outcome::Fail);
        }
        dropped_ranges.extend(report.missed);
        assert!(disk_bytes(dir.path()) <= 400_000);
    }

    assert!(!dropped_ranges.is_empty(), "200 rows of 5 kB do not fit");
    let lost_failure = dropped_ranges.iter().any(|missed| missed.reason == MissedReason::Overload);
    let lost_success = dropped_ranges.iter().any(|missed| missed.reason == MissedReason::SpoolFull);
    assert!(lost_failure && lost_success, "in the end both");

    let next_number = spool.watch_sequence_numbers().borrow().backlog;
    let mut gap_count = 0;
    let mut kept_failures = 0;
    for number in 1..next_number {
        let batch = decode(spool.read(Lane::Backlog, number).await.expect("held"));
        gap_count += batch.missed.len();
        kept_failures +=
            batch.rows.iter().filter(|result| result.outcome == Outcome::Fail as i32).count();
    }
    assert!(gap_count > 0, "before that, successes became gap records");
    assert_eq!(kept_failures, persisted_failures);

    let dropped_metric = metrics.spool.results_dropped_total.with_label_values(&["success"]).get()
        + metrics.spool.results_dropped_total.with_label_values(&["failure"]).get();
    assert_eq!(dropped_metric as usize, gap_count + dropped_ranges.len(), "every loss is counted");
}

#[tokio::test]
async fn dropped_batch_does_not_advance_completion_watermark() {
    let dir = tempfile::tempdir().expect("a directory");
    create(dir.path()).expect("made");
    let limits = SpoolLimits { max_bytes: 100_000, max_age_ms: i64::MAX };
    let (spool, _, _) = open(dir.path(), limits);
    seal(&spool, vec![], Some(1_000)).await;

    let large_draft = draft(vec![row(2, Outcome::Fail, 150_000)], None);
    let small_draft = draft(vec![row(3, Outcome::Fail, 5)], Some(4_000));
    let report = seal_all(&spool, [large_draft.clone(), small_draft].into()).await;
    assert_eq!(report.missed.iter().map(|missed| missed.first_slot).collect::<Vec<_>>(), [2]);
    let stored_batch = decode(spool.read(Lane::Backlog, 2).await.expect("held"));
    assert_eq!((stored_batch.rows.len(), stored_batch.complete_through_ms), (1, None));

    // The second draft contains only `complete_through_ms`, which is cleared when the first is
    // dropped, so no batch is written.
    seal_all(&spool, [large_draft, draft(vec![], Some(5_000))].into()).await;
    assert_eq!(spool.watch_sequence_numbers().borrow().backlog, 3);

    // The next request reports the dropped checks as missed, so it can advance
    // `complete_through_ms`.
    seal(&spool, vec![], Some(6_000)).await;
    spool.shut_down().await;
    let (_, contents, _) = open(dir.path(), limits);
    assert_eq!(contents.resume_state.complete_through_ms, Some(6_000));
}

#[tokio::test]
async fn completion_watermark_excludes_batches_deferred_to_backlog() {
    let dir = tempfile::tempdir().expect("a directory");
    create(dir.path()).expect("made");
    let (spool, _, _) = open(dir.path(), GENEROUS_LIMITS);
    spool.set_connected(true);
    assert!(seal(&spool, vec![row(0, Outcome::Ok, 3)], Some(500)).await.missed.is_empty());

    let mut drafts: VecDeque<_> =
        (1..=20).map(|slot| draft(vec![row(slot, Outcome::Ok, 3)], None)).collect();
    drafts.push_back(draft(vec![row(21, Outcome::Ok, 3)], Some(21_000)));
    assert!(seal_all(&spool, drafts).await.missed.is_empty());
    let numbers = *spool.watch_sequence_numbers().borrow();
    assert!(numbers.backlog > 10, "most of it is backlog: {numbers:?}");

    // The last batch goes to the live queue, ahead of the batches that overflowed into the backlog.
    // Its `complete_through_ms` therefore only covers results from before the overflow.
    let last_batch = decode(spool.read(Lane::Live, numbers.live - 1).await.expect("held"));
    assert_eq!((last_batch.rows[0].slot, last_batch.complete_through_ms), (21, Some(500)));
}

#[tokio::test]
async fn batches_are_not_written_until_sequence_numbers_are_known() {
    let dir = tempfile::tempdir().expect("a directory");
    let (spool, _, _) = open(dir.path(), GENEROUS_LIMITS);
    let report = seal(&spool, vec![row(1, Outcome::Ok, 3)], Some(1)).await;
    assert_eq!(report.missed.len(), 1, "not sealed under a number that may be taken");

    let outcome = spool.reconcile(Some(40), Some(7)).await;
    assert_eq!(outcome.advanced_sequences, [(Lane::Live, 40), (Lane::Backlog, 7)]);
    assert!(seal(&spool, vec![row(2, Outcome::Ok, 3)], Some(2)).await.missed.is_empty());
    assert_eq!(decode(spool.read(Lane::Backlog, 7).await.expect("held")).number, 7);
    spool.shut_down().await;

    std::fs::remove_file(spool_dir(dir.path()).join(format!("{:016x}.seg", 1))).expect("removed");
    let (spool, _, _) = open(dir.path(), GENEROUS_LIMITS);
    let report = seal(&spool, vec![row(3, Outcome::Ok, 3)], Some(3)).await;
    assert_eq!(report.missed.len(), 1, "a segment that is missing makes numbers doubtful");
}

#[tokio::test]
async fn segment_deletion_keeps_sequence_numbers_if_metadata_is_unwritable() {
    let dir = tempfile::tempdir().expect("a directory");
    create(dir.path()).expect("made");
    let (spool, ..) = open(dir.path(), GENEROUS_LIMITS);
    // Only the first segment contains live batches.
    for slot in 1..=5 {
        spool.set_connected(slot < 5);
        seal(&spool, vec![row(slot, Outcome::Ok, 900_000)], Some(slot * 1_000)).await;
    }

    // A file can't replace a directory, so the metadata stays as it is now.
    let meta_path = spool_dir(dir.path()).join("meta.json");
    let stale_meta = std::fs::read(&meta_path).expect("written");
    std::fs::remove_file(&meta_path).expect("removed");
    std::fs::create_dir(&meta_path).expect("blocks the file");
    for number in 1..=4 {
        acknowledge(&spool, Lane::Live, number).await;
    }
    spool.shut_down().await;
    std::fs::remove_dir(&meta_path).expect("unblocked");
    std::fs::write(&meta_path, stale_meta).expect("restored");
    assert!(disk_bytes(dir.path()) < 1_000_000, "the first segment is deleted");

    let (_, contents, _) = open(dir.path(), GENEROUS_LIMITS);
    assert_eq!(contents.next_numbers, SequenceNumbers { live: 5, backlog: 2 });
    assert_eq!(contents.resume_state.complete_through_ms, Some(5_000));
}
