//! Tests for transaction behaviour and schema invariants on both databases.

use crate::support::schema::list_columns;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::outboxes::OUTBOXES;
use hyperverge_control_store::{StoreError, params};
use hyperverge_test_servers::back_ends::on_both_databases;

#[tokio::test]
async fn dropped_transaction_rolls_back_and_duplicate_key_conflicts() {
    on_both_databases(async |store| {
        const INSERT: &str =
            "INSERT INTO organisations (organisation_id, name, created_at) VALUES ($1, $2, $3)";
        let id: OrganisationId = hyperverge_control_base::clock::new_id();
        let mut tx = store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        assert_eq!(tx.execute(INSERT, params![id, "one", now]).await.unwrap(), 1);
        drop(tx);

        let mut tx = store.begin().await.unwrap();
        assert_eq!(tx.execute(INSERT, params![id, "two", now]).await.unwrap(), 1);
        tx.commit().await.unwrap();

        let mut tx = store.begin().await.unwrap();
        let duplicate = tx.execute(INSERT, params![id, "three", now]).await;
        assert!(matches!(duplicate, Err(StoreError::Conflict)), "{duplicate:?}");
        drop(tx);

        let mut tx = store.read().await.unwrap();
        let row = tx
            .fetch_optional("SELECT name, created_at FROM organisations", params![])
            .await
            .unwrap()
            .unwrap();
        assert_eq!(row.get::<String>("name").unwrap(), "two");
        assert_eq!(row.get::<Timestamp>("created_at").unwrap(), now);
    })
    .await;
}

#[tokio::test]
async fn tables_with_attempts_column_are_registered_as_outboxes() {
    on_both_databases(async |store| {
        let columns = list_columns(&store).await;
        for (table, _) in columns.iter().filter(|(_, column)| column == "attempts") {
            assert!(OUTBOXES.iter().any(|outbox| outbox.table == table), "{table}");
        }
    })
    .await;
}
