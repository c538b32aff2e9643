//! Tests for group members that are deleted or disabled while failing.

use crate::replay::ApiScene;
use hyperverge_control_core::incident::ClosureReason;
use hyperverge_control_core::notification::{DeliveryContext, compose};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::evaluation;
use hyperverge_control_store::monitors;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

#[tokio::test]
async fn end_of_group_reports_no_recovery_of_stopped_members() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 1).await;
        let (organisation, mut ids) = (asked.scene.organisation(), Vec::new());
        for name in ["one", "two", "three"] {
            ids.push(asked.scene.monitor(name, "edge.example", json!({})).await);
        }
        asked.scene.see(&ids, &[0]).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened one"]);

        asked.scene.see(&ids[..1], &[]).await;
        let mut tx = asked.scene.begin().await;
        let now = tx.now().await.unwrap();
        for (id, ending) in [(ids[1], ClosureReason::Deleted), (ids[2], ClosureReason::Disabled)] {
            let spec = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap().spec;
            evaluation::reset_monitor(&mut tx, organisation, id, &spec, ending, now).await.unwrap();
        }
        tx.commit().await.unwrap();
        assert_eq!(asked.after(TimeDelta::from_mins(1)).await, ["hook resolved one"]);

        let (_, notice) = asked.scene.outbox().await.pop().unwrap();
        let on_time = DeliveryContext { created_at: now, now, replayed: false, incident_state: None };
        let message = compose(&notice, None, &on_time);
        let end = ": 2 monitors were deleted or disabled, so the failure may go on";
        assert!(message.lead.ends_with(end), "{}", message.lead);
        let members: Vec<_> =
            message.members.iter().filter_map(|it| it.split(" at ").next()).collect();
        assert_eq!(
            members,
            ["one: recovered", "two: deleted or disabled", "three: deleted or disabled"]
        );
    })
    .await;
}
