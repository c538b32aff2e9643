//! Tests for redacting the complete or truncated secrets in batches that an agent buffered before
//! its upgrade.

use crate::ingest::fleet::{Fleet, row};
use hyperverge_protocol::wire::{Outcome, ResultBatch, ResultRow};
use hyperverge_test_servers::back_ends::on_both_databases;

#[tokio::test]
async fn truncated_secrets_are_redacted_unless_the_batch_says_so() {
    const COUNT_CHECKS_WITH_VALUE: &str =
        "SELECT COUNT(*) AS n FROM checks WHERE message LIKE '%7f3a%'";
    const COUNT_STATES_WITH_VALUE: &str =
        "SELECT COUNT(*) AS n FROM region_states WHERE message LIKE '%7f3a%'";
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        // The agent has been upgraded since it wrote the first batch.
        fleet.execute("UPDATE agents SET capabilities = '[\"redaction:1\"]'").await;
        let message = "step 2, out: `a == b` is false: a is \"7f3a9c1e\u{2026}\"";
        let failed_row =
            |slot| ResultRow { message: message.into(), ..row(monitor, slot, Outcome::Fail) };
        assert_eq!(fleet.report(0, vec![failed_row(slot)]).await, (1, 0, 0));
        assert_eq!(
            (
                fleet.count(COUNT_CHECKS_WITH_VALUE).await,
                fleet.count(COUNT_STATES_WITH_VALUE).await
            ),
            (0, 0)
        );

        let batch =
            ResultBatch { redacted: true, ..fleet.next_batch(0, vec![failed_row(slot + 1)]) };
        fleet.send(0, &fleet.sign(0, &batch)).await.unwrap();
        assert_eq!(
            (
                fleet.count(COUNT_CHECKS_WITH_VALUE).await,
                fleet.count(COUNT_STATES_WITH_VALUE).await
            ),
            (1, 1)
        );
    })
    .await;
}

#[tokio::test]
async fn target_cookies_and_tokens_are_redacted() {
    on_both_databases(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let monitor = fleet.add_monitor("shop").await;
        let slot = fleet.slot;
        let message = r#"`a` is false: response.headers["set-cookie"] is "sid=7f3a; Path=/""#;
        let message = message.into();
        let sample = r#"{"access_token":"7f3a"}"#.into();
        fleet
            .report(0, vec![ResultRow { message, sample, ..row(monitor, slot, Outcome::Fail) }])
            .await;

        let mut tx = fleet.shared.store.read().await.unwrap();
        let stored_rows =
            tx.fetch_all("SELECT message, sample FROM checks", Vec::new()).await.unwrap();
        assert!(stored_rows[0].get::<String>("message").unwrap().ends_with(r#""sid=***; Path=/""#));
        assert_eq!(stored_rows[0].get::<Vec<u8>>("sample").unwrap(), br#"{"access_token":"***"}"#);
    })
    .await;
}
