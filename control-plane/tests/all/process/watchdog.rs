//! Tests for the watchdog heartbeat sent by a running control plane.

use crate::support::program::{ServerProcess, TestInstallation};
use hyperverge_test_servers::receiver::MockReceiver;
use std::time::Duration;

fn serve(installation: &TestInstallation, watchdog: &MockReceiver, roles: &str) -> ServerProcess {
    let mut command = installation.command(&["serve", "--roles", roles]);
    command.env("HYPERVERGE_WATCHDOG__URL", watchdog.url());
    ServerProcess::start(command)
}

#[tokio::test(flavor = "multi_thread")]
async fn watchdog_is_pinged_while_alerting_is_healthy() {
    let watchdog = MockReceiver::start([]).await;
    let installation = TestInstallation::new();
    let _server = serve(&installation, &watchdog, "api,gateway,scheduler,notifier");
    let mut interval = tokio::time::interval(Duration::from_millis(20));
    while watchdog.received().is_empty() {
        interval.tick().await;
    }
    assert_eq!(watchdog.received()[0].request_line, "GET /hook?team=a HTTP/1.1");
}

#[tokio::test(flavor = "multi_thread")]
async fn watchdog_is_not_pinged_without_scheduler() {
    let watchdog = MockReceiver::start([]).await;
    let installation = TestInstallation::new();
    // Generate keys by running all roles once, then delete the database so that it has no record of
    // a scheduler.
    drop(installation.serve(&[]));
    for file in ["cp.db", "cp.db-wal", "cp.db-shm"] {
        std::fs::remove_file(installation.path().join(file)).ok();
    }
    let mut server = serve(&installation, &watchdog, "api,notifier");
    let log_line = server.wait_for_log("watchdog ping was not delivered");
    assert_eq!(log_line["error"], "no scheduler is evaluating monitors");
    assert!(watchdog.received().is_empty());
}
