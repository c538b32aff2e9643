//! Tests for recovery from a failed sync.

use super::*;
use crate::spool::recover;
use hyperverge_agent_core::batch::DraftBatch;
use hyperverge_agent_core::spool::SpoolLimits;
use hyperverge_protocol::wire::ResultRow;

const GENEROUS_LIMITS: SpoolLimits = SpoolLimits { max_bytes: 1 << 30, max_age_ms: i64::MAX };

#[test]
fn rollback_across_segments_keeps_synced_batches() {
    let state_dir = tempfile::tempdir().unwrap();
    crate::spool::create(state_dir.path()).unwrap();
    let dir = crate::spool::spool_dir(state_dir.path());
    let context = WriterContext {
        dir: dir.clone(),
        key: ed25519_dalek::SigningKey::from_bytes(&[5; 32]).into(),
        boot_id: [1; 16],
        is_connected: Arc::default(),
        next_numbers: watch::Sender::new(SequenceNumbers { live: 1, backlog: 1 }),
        metrics: Arc::new(Metrics::new()),
    };
    let mut writer = Writer::new(recover::recover(&dir, GENEROUS_LIMITS).unwrap(), context);
    let draft = || {
        let row = ResultRow { message: "x".repeat(900_000), ..ResultRow::default() };
        DraftBatch { rows: vec![row], ..DraftBatch::default() }
    };
    let request = || SealRequest { drafts: [draft()].into(), assignments_version: 1, now_ms: None };
    writer.seal(request());

    let checkpoint = writer.active_segment.as_ref().map(|segment| (segment.id, segment.bytes));
    let append = |_| {
        let (entry, envelope) = writer.append(&mut draft(), 1, None).unwrap();
        (entry, envelope, draft())
    };
    let mut written_batches: Vec<_> = (0..5).map(append).collect();
    assert_eq!(
        (writer.roll_back(checkpoint, &mut written_batches).len(), written_batches.len()),
        (2, 3)
    );

    assert!(writer.seal(request()).missed.is_empty());
    let recovered = recover::recover(&dir, GENEROUS_LIMITS).unwrap();
    assert_eq!(recovered.spool.unacked_numbers(Lane::Backlog).collect::<Vec<_>>(), [1, 2, 3, 4, 5]);
    assert_eq!(recovered.corrupt_count, 0);
}
