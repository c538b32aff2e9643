//! Tests for the watchdog heartbeat sent by a running control plane.

use crate::support::program::{Place, Program};
use hyperverge_test_servers::receiver::Receiver;
use std::time::Duration;

fn serve(place: &Place, watchdog: &Receiver, roles: &str) -> Program {
    let mut command = place.command(&["serve", "--roles", roles]);
    command.env("HYPERVERGE_WATCHDOG__URL", watchdog.url());
    Program::start(command)
}

#[tokio::test(flavor = "multi_thread")]
async fn it_is_called_while_the_way_to_a_notification_works() {
    let watchdog = Receiver::start([]).await;
    let place = Place::new();
    let _program = serve(&place, &watchdog, "api,gateway,scheduler,notifier");
    let mut looks = tokio::time::interval(Duration::from_millis(20));
    while watchdog.received().is_empty() {
        looks.tick().await;
    }
    assert_eq!(watchdog.received()[0].line, "GET /hook?team=a HTTP/1.1");
}

#[tokio::test(flavor = "multi_thread")]
async fn it_is_not_called_when_nobody_evaluates_monitors() {
    let watchdog = Receiver::start([]).await;
    let place = Place::new();
    // Generate keys by running all roles once, then delete the database so that it has no record of
    // a scheduler.
    drop(place.serve(&[]));
    for file in ["cp.db", "cp.db-wal", "cp.db-shm"] {
        std::fs::remove_file(place.path().join(file)).ok();
    }
    let mut program = serve(&place, &watchdog, "api,notifier");
    let said = program.wait_for("the watchdog was not called");
    assert_eq!(said["why"], "no scheduler evaluates monitors");
    assert!(watchdog.received().is_empty());
}
