//! Tests for idempotency keys.

use crate::at;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::{Store, idempotency, retention};
use hyperverge_test_servers::back_ends::on_both_databases;

const DAY: TimeDelta = TimeDelta::from_days(1);

/// Tries to claim the key and store an HTTP 201 response. Returns `true` if the claim succeeded.
async fn claim_and_respond(store: Store, organisation: OrganisationId, body: String) -> bool {
    let mut tx = store.begin().await.unwrap();
    if !idempotency::claim(&mut tx, organisation, "key", vec![1], at(10)).await.unwrap() {
        return false;
    }
    idempotency::store_response(&mut tx, organisation, "key", 201, &body).await.unwrap();
    tx.commit().await.unwrap();
    true
}

#[tokio::test]
async fn concurrent_requests_with_same_key_store_one_response() {
    on_both_databases(async |store| {
        let organisation = clock::new_id();
        let requests =
            (0..6).map(|n| claim_and_respond(store.clone(), organisation, format!("body {n}")));
        let outcomes = futures_util::future::join_all(requests).await;
        assert_eq!(outcomes.iter().filter(|claimed| **claimed).count(), 1);
        let index = outcomes.iter().position(|claimed| *claimed).unwrap();

        let mut tx = store.read().await.unwrap();
        let response = idempotency::find(&mut tx, organisation, "key").await.unwrap().unwrap();
        assert_eq!((response.status, response.body), (201, format!("body {index}")));
        assert_eq!(response.request_hash, [1]);
        let other_org_response = idempotency::find(&mut tx, clock::new_id(), "key").await.unwrap();
        assert_eq!(other_org_response, None);
    })
    .await;
}

#[tokio::test]
async fn idempotency_key_is_reusable_after_rollback_or_expiry() {
    on_both_databases(async |store| {
        let organisation = clock::new_id();
        let claim = async |now: Timestamp, should_commit: bool| {
            let mut tx = store.begin().await.unwrap();
            let claimed = idempotency::claim(&mut tx, organisation, "key", vec![1], now).await;
            if should_commit {
                tx.commit().await.unwrap();
            }
            claimed.unwrap()
        };

        assert!(claim(at(10), false).await);
        assert!(claim(at(10), true).await);
        assert!(!claim(at(10) + DAY, true).await);
        assert!(claim(at(11) + DAY, true).await);

        let mut tx = store.begin().await.unwrap();
        let rule = retention::find_rule("idempotency_keys").unwrap();
        assert_eq!(retention::delete_expired(&mut tx, rule, at(12) + DAY, 10).await.unwrap(), 1);
    })
    .await;
}
