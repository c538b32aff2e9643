//! Tests that a failing subject is never shown as healthy just because its data stops arriving,
//! whatever the reason.

mod places;
mod subjects;
mod ways;

use hyperverge_test_fixtures::checked::Checked;
use hyperverge_test_fixtures::editor::HOUR_MS;
use hyperverge_test_servers::back_ends::on_both;
use subjects::Subject;
use ways::Way;

const NOWHERE: [String; 0] = [];

async fn never_turns_green(subject: Subject) {
    for way in Way::ALL {
        on_both(async |store| {
            let mut checked = Checked::new(store).await;
            let monitor = subject.fail(&mut checked).await;
            let incident = checked.scene.incidents().await.pop().expect("an incident");
            assert!(incident.paged || incident.stays_warning, "{subject:?}: {incident:?}");

            places::publish(&checked, subject.monitor()).await;
            way.lose_sight(&mut checked, subject, monitor).await;
            let green = places::green(&mut checked, subject, way, monitor).await;
            assert_eq!(green, NOWHERE, "{subject:?} after {way:?}");

            let end = checked.get(&format!("incidents/{}", incident.id)).await["end"].take();
            let must_stay_open = !way.stops_watching() && subject != Subject::Slowdown;
            assert!(!must_stay_open || end.is_null(), "{subject:?} after {way:?}: {end}");
        })
        .await;
    }
}

#[tokio::test]
async fn outage_never_turns_green() {
    never_turns_green(Subject::Outage).await;
}

#[tokio::test]
async fn failure_rate_never_turns_green() {
    never_turns_green(Subject::Rate).await;
}

#[tokio::test]
async fn job_never_turns_green() {
    never_turns_green(Subject::Job).await;
}

#[tokio::test]
async fn objective_never_turns_green() {
    never_turns_green(Subject::Objective).await;
}

#[tokio::test]
async fn slowdown_never_turns_green() {
    never_turns_green(Subject::Slowdown).await;
}

#[tokio::test]
async fn certificate_never_turns_green() {
    never_turns_green(Subject::Certificate).await;
}

#[tokio::test]
async fn healthy_monitor_is_green_only_while_results_arrive() {
    for (is_absent, places) in [(false, 5), (true, 0)] {
        on_both(async |store| {
            let mut checked = Checked::new(store).await;
            let (monitor, way) = (checked.monitors[0], Way::OwnAbsence);
            for index in 0..2 {
                checked.record(index, &[(checked.now().await - 8 * HOUR_MS, "up")]).await;
            }
            places::publish(&checked, "cart").await;
            if is_absent {
                way.lose_sight(&mut checked, Subject::Outage, monitor).await;
            }
            let green = places::green(&mut checked, Subject::Outage, way, monitor).await;
            assert_eq!(green.len(), places, "{green:?}");
        })
        .await;
    }
}
