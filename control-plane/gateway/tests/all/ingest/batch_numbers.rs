//! Tests that each batch is stored exactly once, in sequence, and only with a valid signature.

use crate::ingest::fleet::{Fleet, agent_id_bytes, rejection_code, row};
use hyperverge_control_core::ids::{AgentSessionId, MonitorId};
use hyperverge_control_store::agents::{self, AgentState};
use hyperverge_protocol::limits::MAX_BATCH_ROWS;
use hyperverge_protocol::wire::{Lane, Outcome, RefusalCode, ResultBatch};
use hyperverge_test_servers::back_ends::on_both_databases;

const COUNT_CHECKS: &str = "SELECT COUNT(*) AS n FROM checks";

#[tokio::test]
async fn resent_batch_is_acknowledged_without_storing_duplicates() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let rows = (0..3).map(|n| row(monitor, slot + n, Outcome::Ok)).collect();
        let batch = fleet.next_batch(0, rows);
        let envelope = fleet.sign(0, &batch);
        let first_outcome = fleet.send(0, &envelope).await.unwrap();
        assert_eq!(
            (first_outcome.lane, first_outcome.batch_number, first_outcome.stored_rows),
            (Lane::Live, 1, 3)
        );
        assert_eq!(fleet.send(0, &envelope).await.unwrap(), first_outcome);
        let (left, right) = tokio::join!(fleet.send(0, &envelope), fleet.send(0, &envelope));
        assert_eq!((left.unwrap(), right.unwrap()), (first_outcome, first_outcome));
        assert_eq!(fleet.count(COUNT_CHECKS).await, 3);

        // In a new batch, checks that were already reported count as duplicates, and checks from
        // before the assignment started are rejected.
        let rows = (-1..4).map(|n| row(monitor, slot + n, Outcome::Ok)).collect();
        assert_eq!(fleet.report(0, rows).await, (1, 3, 1));
        assert_eq!(fleet.count(COUNT_CHECKS).await, 4);
        assert_eq!(fleet.count("SELECT COUNT(*) AS n FROM agent_batches").await, 2);
    })
    .await;
}

#[tokio::test]
async fn reused_batch_number_with_different_content_quarantines_agent() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let first_batch = fleet.next_batch(0, vec![row(monitor, slot, Outcome::Ok)]);
        fleet.send(0, &fleet.sign(0, &first_batch)).await.unwrap();

        let conflicting_batch =
            ResultBatch { rows: vec![row(monitor, slot, Outcome::Fail)], ..first_batch };
        let result = fleet.send(0, &fleet.sign(0, &conflicting_batch)).await;
        assert_eq!(rejection_code(&result), RefusalCode::Quarantined);
        assert!(result.unwrap_err().0.fatal);

        let next_batch = fleet.next_batch(0, vec![row(monitor, slot + 1, Outcome::Ok)]);
        let result = fleet.send(0, &fleet.sign(0, &next_batch)).await;
        assert_eq!(rejection_code(&result), RefusalCode::Quarantined);
        assert_eq!(fleet.count(COUNT_CHECKS).await, 1, "what was stored stays, nothing is added");

        let mut tx = fleet.shared.store.read().await.unwrap();
        let agent = agents::find(&mut tx, &fleet.agents[0].source.agent_id).await.unwrap().unwrap();
        assert_eq!(agent.state, AgentState::Quarantined);
        assert!(agent.state_reason.unwrap().contains("number 1"));
    })
    .await;
}

#[tokio::test]
async fn out_of_sequence_batch_is_rejected() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let batch = fleet.next_batch(0, vec![row(monitor, slot, Outcome::Ok)]);
        let out_of_sequence_batch = ResultBatch { number: 5, ..batch.clone() };
        let result = fleet.send(0, &fleet.sign(0, &out_of_sequence_batch)).await;
        assert_eq!(rejection_code(&result), RefusalCode::WrongNumber);
        let rejection = result.unwrap_err().0;
        assert_eq!((rejection.expected_number, rejection.number, rejection.fatal), (1, 5, false));
        assert_eq!(fleet.count(COUNT_CHECKS).await, 0);

        let backlog_batch = ResultBatch { lane: Lane::Backlog.into(), ..batch.clone() };
        assert_eq!(fleet.send(0, &fleet.sign(0, &backlog_batch)).await.unwrap().stored_rows, 1);
        let live_outcome = fleet.send(0, &fleet.sign(0, &batch)).await.unwrap();
        assert_eq!(
            (live_outcome.stored_rows, live_outcome.duplicate_rows),
            (0, 1),
            "each lane counts for itself"
        );
    })
    .await;
}

#[tokio::test]
async fn forged_or_malformed_batch_stores_nothing() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 2).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let batch = fleet.next_batch(0, vec![row(monitor, slot, Outcome::Ok)]);
        let valid_envelope = fleet.sign(0, &batch);

        let mut tampered_envelope = valid_envelope.clone();
        let mut payload = tampered_envelope.payload.to_vec();
        *payload.last_mut().unwrap() ^= 1;
        tampered_envelope.payload = payload.into();
        assert_eq!(
            rejection_code(&fleet.send(0, &tampered_envelope).await),
            RefusalCode::BadSignature
        );
        assert_eq!(
            rejection_code(&fleet.send(1, &valid_envelope).await),
            RefusalCode::BadSignature
        );

        let wrong_agent =
            ResultBatch { agent_id: agent_id_bytes(&fleet.agents[1].key), ..batch.clone() };
        assert_eq!(
            rejection_code(&fleet.send(0, &fleet.sign(0, &wrong_agent)).await),
            RefusalCode::Malformed
        );
        let missing_lane = ResultBatch { lane: 0, ..batch.clone() };
        assert_eq!(
            rejection_code(&fleet.send(0, &fleet.sign(0, &missing_lane)).await),
            RefusalCode::Malformed
        );
        let zero_number = ResultBatch { number: 0, ..batch.clone() };
        assert_eq!(
            rejection_code(&fleet.send(0, &fleet.sign(0, &zero_number)).await),
            RefusalCode::Malformed
        );

        let too_many_rows = vec![row(monitor, slot, Outcome::Ok); MAX_BATCH_ROWS + 1];
        let oversized_batch = ResultBatch { rows: too_many_rows, ..batch.clone() };
        assert_eq!(
            rejection_code(&fleet.send(0, &fleet.sign(0, &oversized_batch)).await),
            RefusalCode::TooLarge
        );

        assert_eq!(fleet.count(COUNT_CHECKS).await, 0);
        assert_eq!(
            fleet.send(0, &valid_envelope).await.unwrap().stored_rows,
            1,
            "the number is still free"
        );
    })
    .await;
}

#[tokio::test]
async fn unassigned_results_are_rejected_without_failing_batch() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let rows = vec![
            row(monitor, slot, Outcome::Ok),
            row(MonitorId::from_u128(5), slot, Outcome::Fail),
            row(monitor, slot + 200, Outcome::Fail),
            row(monitor, slot + 1, Outcome::Ok),
        ];
        assert_eq!(fleet.report(0, rows).await, (2, 0, 2));
        assert_eq!(fleet.count(COUNT_CHECKS).await, 2);
        assert_eq!(fleet.count("SELECT COUNT(*) AS n FROM region_states").await, 0);
    })
    .await;
}

#[tokio::test]
async fn batch_from_replaced_session_does_not_advance_sequence() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let old_batch = fleet.next_batch(0, vec![row(monitor, slot, Outcome::Ok)]);
        fleet.execute("UPDATE agents SET session_id = organisation_id").await;
        assert_eq!(
            rejection_code(&fleet.send(0, &fleet.sign(0, &old_batch)).await),
            RefusalCode::Busy
        );
        fleet.agents[0].source.session_id =
            Some(AgentSessionId::from_uuid(fleet.organisation.as_uuid()));
        let new_batch =
            ResultBatch { rows: vec![row(monitor, slot + 1, Outcome::Ok)], ..old_batch };
        assert_eq!(fleet.send(0, &fleet.sign(0, &new_batch)).await.unwrap().stored_rows, 1);
    })
    .await;
}
