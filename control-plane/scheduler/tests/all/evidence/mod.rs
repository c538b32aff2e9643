//! Tests that an ongoing failure is never shown as recovered just because its data stops arriving,
//! whatever the reason.

mod data_loss;
mod subjects;
mod views;

use data_loss::DataLoss;
use hyperverge_test_fixtures::editor::HOUR;
use hyperverge_test_fixtures::latency_fixture::LatencyFixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use subjects::Subject;

const NO_VIEWS: [String; 0] = [];

async fn assert_never_shown_healthy(subject: Subject) {
    for loss in DataLoss::ALL {
        on_both_databases(async |store| {
            let mut env = LatencyFixture::new(store).await;
            let monitor = subject.trigger_failure(&mut env).await;
            let incident = env.regions.incidents().await.pop().expect("an incident");
            assert!(incident.paged || incident.stays_warning, "{subject:?}: {incident:?}");

            views::publish(&env, subject.monitor_name()).await;
            loss.apply(&mut env, subject, monitor).await;
            let healthy_views = views::find_healthy_views(&mut env, subject, loss, monitor).await;
            assert_eq!(healthy_views, NO_VIEWS, "{subject:?} after {loss:?}");

            let resolution = env.get(&format!("incidents/{}", incident.id)).await["end"].take();
            let must_stay_open = !loss.stops_monitoring() && subject != Subject::Slowdown;
            assert!(
                !must_stay_open || resolution.is_null(),
                "{subject:?} after {loss:?}: {resolution}"
            );
        })
        .await;
    }
}

#[tokio::test]
async fn outage_does_not_recover_without_data() {
    assert_never_shown_healthy(Subject::Outage).await;
}

#[tokio::test]
async fn intermittent_failure_does_not_recover_without_data() {
    assert_never_shown_healthy(Subject::FailureRate).await;
}

#[tokio::test]
async fn heartbeat_monitor_does_not_recover_without_data() {
    assert_never_shown_healthy(Subject::Job).await;
}

#[tokio::test]
async fn slo_alert_does_not_recover_without_data() {
    assert_never_shown_healthy(Subject::Objective).await;
}

#[tokio::test]
async fn slowdown_does_not_recover_without_data() {
    assert_never_shown_healthy(Subject::Slowdown).await;
}

#[tokio::test]
async fn certificate_warning_does_not_recover_without_data() {
    assert_never_shown_healthy(Subject::Certificate).await;
}

#[tokio::test]
async fn monitor_is_shown_healthy_only_while_results_arrive() {
    for (has_downtime, expected_count) in [(false, 5), (true, 0)] {
        on_both_databases(async |store| {
            let mut env = LatencyFixture::new(store).await;
            let monitor = env.monitors[0];
            let loss = DataLoss::ControlPlaneDowntime;
            for index in 0..2 {
                env.set_verdicts(index, &[(env.now().await - 8 * HOUR, "up")]).await;
            }
            views::publish(&env, "cart").await;
            if has_downtime {
                loss.apply(&mut env, Subject::Outage, monitor).await;
            }
            let healthy_views =
                views::find_healthy_views(&mut env, Subject::Outage, loss, monitor).await;
            assert_eq!(healthy_views.len(), expected_count, "{healthy_views:?}");
        })
        .await;
    }
}
