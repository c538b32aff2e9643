//! Tests for recovery from a failed sync.

use super::*;
use crate::spool::recover;
use hyperverge_agent_core::batch::DraftBatch;
use hyperverge_agent_core::spool::SpoolLimits;
use hyperverge_protocol::wire::ResultRow;

const ROOMY: SpoolLimits = SpoolLimits { bytes: 1 << 30, age_ms: i64::MAX };

#[test]
fn failed_sync_across_two_segments_keeps_the_first_and_seals_on() {
    let state = tempfile::tempdir().unwrap();
    crate::spool::create(state.path()).unwrap();
    let dir = crate::spool::directory(state.path());
    let around = Surroundings {
        dir: dir.clone(),
        key: ed25519_dalek::SigningKey::from_bytes(&[5; 32]).into(),
        boot_id: [1; 16],
        session: Arc::default(),
        numbers: watch::Sender::new(Numbers { live: 1, backlog: 1 }),
        metrics: Arc::new(Metrics::new()),
    };
    let mut writer = Writer::new(recover::recover(&dir, ROOMY).unwrap(), around);
    let draft = || {
        let row = ResultRow { message: "x".repeat(900_000), ..ResultRow::default() };
        DraftBatch { rows: vec![row], ..DraftBatch::default() }
    };
    let request = || SealRequest { drafts: [draft()].into(), set_version: 1, now_ms: None };
    writer.seal(request());

    let before = writer.current.as_ref().map(|current| (current.id, current.bytes));
    let append = |_| {
        let (place, envelope) = writer.append(&mut draft(), 1, None).unwrap();
        (place, envelope, draft())
    };
    let mut sealed: Vec<_> = (0..5).map(append).collect();
    assert_eq!((writer.take_back(before, &mut sealed).len(), sealed.len()), (2, 3));

    assert!(writer.seal(request()).missed.is_empty());
    let recovered = recover::recover(&dir, ROOMY).unwrap();
    assert_eq!(recovered.spool.unacked_numbers(Lane::Backlog).collect::<Vec<_>>(), [1, 2, 3, 4, 5]);
    assert_eq!(recovered.corrupt, 0);
}
