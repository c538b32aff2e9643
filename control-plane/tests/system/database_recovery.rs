//! The store recovers from PostgreSQL failovers and lost connections.

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::{Store, StoreError, leases};
use hyperverge_test_servers::back_ends::fresh_postgres;
use hyperverge_test_servers::db_proxy::DatabaseProxy;
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use std::time::Duration;

/// Performs a small write transaction, like those of the background tasks.
async fn write(store: &Store) -> Result<(), StoreError> {
    let mut tx = store.begin().await?;
    leases::acquire(&mut tx, OrganisationId::nil(), "test", clock::new_id(), TimeDelta::ZERO)
        .await?;
    tx.commit().await
}

/// Waits until the store accepts writes again.
async fn wait_for_recovery(store: &Store) {
    let mut interval = tokio::time::interval(Duration::from_millis(100));
    let retry = async {
        while write(store).await.is_err() {
            interval.tick().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), retry).await.expect("writes again within 30 s");
}

#[tokio::test]
async fn pool_fails_over_to_writable_server() {
    let primary_url = fresh_postgres().await;
    let standby_url = fresh_postgres().await;
    // Migrate the second database, so that it has the same tables as a real standby would.
    Store::open(&standby_url).await.unwrap().close().await;
    let store = Store::open(&format!("{primary_url},{standby_url}")).await.unwrap();
    write(&store).await.unwrap();

    let name = primary_url.rsplit('/').next().unwrap();
    let mut admin = PgConnection::connect(&standby_url).await.unwrap();
    let read_only_sql = format!("ALTER DATABASE {name} SET default_transaction_read_only = on");
    sqlx::raw_sql(AssertSqlSafe(read_only_sql)).execute(&mut admin).await.unwrap();
    let terminate_sql = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1";
    sqlx::query(terminate_sql).bind(name).execute(&mut admin).await.unwrap();

    wait_for_recovery(&store).await;
    let count_sql = "SELECT count(*) FROM leases WHERE name = 'test'";
    let lease_count: i64 = sqlx::query_scalar(count_sql).fetch_one(&mut admin).await.unwrap();
    assert_eq!(lease_count, 1, "in the second database");
    store.close().await;
}

#[tokio::test]
async fn connection_refused_error_includes_address_and_cause() {
    let (proxy, url) = DatabaseProxy::start(&fresh_postgres().await).await;
    let store = Store::open(&url).await.unwrap();
    write(&store).await.unwrap();

    proxy.close().await;
    let address = proxy.address();
    let message = loop {
        let error = write(&store).await.unwrap_err();
        assert!(error.is_unavailable(), "{error:?}");
        if let StoreError::NoWritableServer(_) = error {
            break error.to_string();
        }
    };
    assert!(message.contains(&format!("{address}: Connection refused")), "{message}");
    let open_error = Store::open(&url).await.unwrap_err().to_string();
    assert!(open_error.contains(&format!("{address}: Connection refused")), "{open_error}");

    proxy.reopen().await;
    wait_for_recovery(&store).await;
    store.close().await;
}

#[tokio::test]
async fn unresponsive_connections_time_out_and_reconnect() {
    let (proxy, url) = DatabaseProxy::start(&fresh_postgres().await).await;
    let store = Store::open(&url).await.unwrap();
    let mut open_tx = store.begin().await.unwrap();
    write(&store).await.unwrap();

    proxy.freeze();
    // Simulate a failover in which existing connections hang forever, while new connections reach
    // the replacement server.
    let (stalled_query, ()) = tokio::join!(open_tx.now(), wait_for_recovery(&store));
    assert!(stalled_query.unwrap_err().is_unavailable());
}
