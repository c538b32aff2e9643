//! Older agents leave the beginning of a long secret in a message.

use crate::ingest::fleet::{Fleet, row};
use hyperverge_protocol::wire::{Outcome, ResultRow};
use hyperverge_test_servers::back_ends::on_both;

#[tokio::test]
async fn cut_value_is_stored_only_from_an_agent_that_redacts_it() {
    const CHECKS: &str = "SELECT COUNT(*) AS n FROM checks WHERE message LIKE '%7f3a%'";
    const STATES: &str = "SELECT COUNT(*) AS n FROM region_states WHERE message LIKE '%7f3a%'";
    on_both(async |store| {
        let mut fleet = Fleet::new(store, 1).await;
        let (monitor, slot) = (fleet.monitor("shop").await, fleet.slot);
        let message = "step 2, out: `a == b` is false: a is \"7f3a9c1e\u{2026}\"";
        let failed =
            |slot| ResultRow { message: message.into(), ..row(monitor, slot, Outcome::Fail) };
        assert_eq!(fleet.report(0, vec![failed(slot)]).await, (1, 0, 0));
        assert_eq!((fleet.count(CHECKS).await, fleet.count(STATES).await), (0, 0));
        fleet.execute("UPDATE agents SET capabilities = '[\"redaction:1\"]'").await;
        fleet.report(0, vec![failed(slot + 1)]).await;
        assert_eq!((fleet.count(CHECKS).await, fleet.count(STATES).await), (1, 1));
    })
    .await;
}
