//! Tests for scheduling, postponing and completing pending notifications.

use crate::at;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::paging::{PostponedIntent, SettledIntent, Settlement};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::Tx;
use hyperverge_control_store::intents::{self, Intent};
use hyperverge_test_servers::back_ends::on_both_databases;

#[tokio::test]
async fn intent_is_pending_until_due_and_completes_once() {
    on_both_databases(async |store| {
        let organisation_id = clock::new_id();
        let opened = Intent {
            organisation_id,
            incident_id: clock::new_id(),
            event_number: 1,
            quiet: false,
            kind: NoticeKind::Opened,
            due_at: at(500),
            created_at: at(100),
        };
        let widened = Intent {
            event_number: 2,
            kind: NoticeKind::Widened,
            due_at: at(600),
            ..opened.clone()
        };

        let mut tx = store.begin().await.unwrap();
        assert!(intents::insert(&mut tx, &opened).await.unwrap());
        let duplicate = Intent { due_at: at(1), ..opened.clone() };
        assert!(!intents::insert(&mut tx, &duplicate).await.unwrap());
        assert!(intents::insert(&mut tx, &widened).await.unwrap());
        tx.commit().await.unwrap();

        let mut tx = store.begin().await.unwrap();
        assert!(organisations_with_work(&mut tx, at(499)).await.is_empty());
        assert_eq!(organisations_with_work(&mut tx, at(500)).await, [organisation_id]);
        assert!(!intents::any_due(&mut tx, organisation_id, at(499)).await.unwrap());
        assert!(intents::any_due(&mut tx, organisation_id, at(500)).await.unwrap());
        assert!(!intents::any_due(&mut tx, clock::new_id(), at(500)).await.unwrap());
        let hour_before = 500 - 3_600_000;
        assert!(intents::any_due(&mut tx, organisation_id, at(hour_before)).await.unwrap());
        assert_eq!(
            organisations_with_work(&mut tx, at(hour_before)).await,
            [organisation_id],
            "the clock was set back"
        );
        let pending = intents::list_pending(&mut tx, organisation_id, 10).await.unwrap();
        let pending: Vec<Intent> = pending.into_iter().map(|row| row.intent).collect();
        assert_eq!(pending, [opened.clone(), widened.clone()]);

        let postponed = |event_number, due_at| PostponedIntent {
            incident_id: opened.incident_id,
            event_number,
            due_at,
            reason: "a \"silence\"".to_owned(),
        };
        intents::postpone(
            &mut tx,
            organisation_id,
            &[postponed(1, at(900)), postponed(2, at(800))],
        )
        .await
        .unwrap();
        let pending = intents::list_pending(&mut tx, organisation_id, 10).await.unwrap();
        let due_times: Vec<_> = pending.iter().map(|row| row.intent.due_at).collect();
        assert_eq!(due_times, [800, 900].map(at));
        assert_eq!(pending[0].suppression_reason.as_deref(), Some("a \"silence\""));

        let completed = |event_number| SettledIntent {
            incident_id: opened.incident_id,
            event_number,
            outcome: "told 2 channels".to_owned(),
            settlement: Settlement::Sent,
        };
        let batch = [completed(1), completed(2)];
        assert_eq!(
            intents::complete(&mut tx, organisation_id, &batch[..1], at(900)).await.unwrap(),
            1
        );
        assert_eq!(intents::complete(&mut tx, organisation_id, &batch, at(950)).await.unwrap(), 1);
        assert!(organisations_with_work(&mut tx, at(10_000)).await.is_empty());
        let incident = opened.incident_id;
        let decision_times =
            intents::opening_decision_times(&mut tx, organisation_id, vec![incident])
                .await
                .unwrap();
        assert_eq!(decision_times, [(incident, at(900))].into());
    })
    .await;
}

async fn organisations_with_work(tx: &mut Tx, now: Timestamp) -> Vec<OrganisationId> {
    intents::organisations_with_work(tx, now, 3, 10).await.unwrap()
}
