//! The store recovers from PostgreSQL failovers and lost connections.

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::{Store, StoreError, leases};
use hyperverge_test_servers::back_ends::fresh_postgres;
use hyperverge_test_servers::gate::Gate;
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
async fn recovers(store: &Store) {
    let mut rounds = tokio::time::interval(Duration::from_millis(100));
    let again = async {
        while write(store).await.is_err() {
            rounds.tick().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), again).await.expect("writes again within 30 s");
}

#[tokio::test]
async fn the_pool_follows_the_server_that_accepts_writes() {
    let (first, second) = (fresh_postgres().await, fresh_postgres().await);
    // Migrate the second database, so that it has the same tables as a real standby would.
    Store::open(&second).await.unwrap().close().await;
    let store = Store::open(&format!("{first},{second}")).await.unwrap();
    write(&store).await.unwrap();

    let name = first.rsplit('/').next().unwrap();
    let mut admin = PgConnection::connect(&second).await.unwrap();
    let fence = format!("ALTER DATABASE {name} SET default_transaction_read_only = on");
    sqlx::raw_sql(AssertSqlSafe(fence)).execute(&mut admin).await.unwrap();
    let end = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = $1";
    sqlx::query(end).bind(name).execute(&mut admin).await.unwrap();

    recovers(&store).await;
    let written = "SELECT count(*) FROM leases WHERE name = 'test'";
    let written: i64 = sqlx::query_scalar(written).fetch_one(&mut admin).await.unwrap();
    assert_eq!(written, 1, "in the second database");
    store.close().await;
}

#[tokio::test]
async fn a_server_that_refuses_connections_is_named_with_the_cause() {
    let (gate, url) = Gate::before(&fresh_postgres().await).await;
    let store = Store::open(&url).await.unwrap();
    write(&store).await.unwrap();

    gate.close().await;
    let address = gate.address();
    let refused = loop {
        let refused = write(&store).await.unwrap_err();
        assert!(refused.is_unavailable(), "{refused:?}");
        if let StoreError::NoWritableServer(_) = refused {
            break refused.to_string();
        }
    };
    assert!(refused.contains(&format!("{address}: Connection refused")), "{refused}");
    let at_start = Store::open(&url).await.unwrap_err().to_string();
    assert!(at_start.contains(&format!("{address}: Connection refused")), "{at_start}");

    gate.open().await;
    recovers(&store).await;
    store.close().await;
}

#[tokio::test]
async fn a_server_that_vanishes_without_a_word_is_given_up() {
    let (gate, url) = Gate::before(&fresh_postgres().await).await;
    let store = Store::open(&url).await.unwrap();
    let mut under_way = store.begin().await.unwrap();
    write(&store).await.unwrap();

    gate.freeze();
    // Simulate a failover in which existing connections hang forever, while new connections reach
    // the replacement server.
    let (lost, ()) = tokio::join!(under_way.now(), recovers(&store));
    assert!(lost.unwrap_err().is_unavailable());
}
