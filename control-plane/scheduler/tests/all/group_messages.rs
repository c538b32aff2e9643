//! Tests that a group's messages are accurate, and name only the channel's own monitors.

use crate::causes::add_unrelated_outage;
use crate::replay::ApiFixture;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{MonitorId, ProcessId};
use hyperverge_control_core::incident::IncidentCloseReason;
use hyperverge_control_core::notification::{DeliveryContext, Message, Notice, compose};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation;
use hyperverge_control_store::deliveries::{self, ClaimRequest};
use hyperverge_control_store::{channels, monitors, params, states};
use hyperverge_test_servers::back_ends::on_both_databases;
use serde_json::json;

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const ALL_REGIONS: &[usize] = &[0, 1, 2];

impl ApiFixture {
    async fn latest_notice(&self, channel: &str) -> Notice {
        self.env.outbox().await.into_iter().rfind(|(name, _)| name == channel).unwrap().1
    }

    async fn pause_failing_monitor(&self, id: MonitorId) {
        let mut tx = self.env.begin().await;
        let organisation = self.env.organisation();
        let now = tx.now().await.unwrap();
        let spec = monitors::get(&mut tx, organisation, id).await.unwrap().unwrap().spec;
        let reason = IncidentCloseReason::Disabled;
        evaluation::reset_monitor(&mut tx, organisation, id, &spec, reason, now).await.unwrap();
        tx.commit().await.unwrap();
    }
}

fn render(notice: &Notice) -> Message {
    let now = Timestamp::UNIX_EPOCH;
    let context = DeliveryContext { created_at: now, now, replayed: false, incident_state: None };
    compose(notice, None, &context)
}

#[tokio::test]
async fn messages_name_only_own_monitors_and_count_the_rest() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.env.create_channel("customer", false).await;
        let payroll = api.env.create_monitor("payroll", "edge.example", json!({})).await;
        let mut tx = api.env.begin().await;
        api.env.set_failing_regions_with_reason(&mut tx, &[payroll], ALL_REGIONS, "header").await;
        tx.commit().await.unwrap();
        let shop = api.add_failing_monitor("shop", json!({ "notify": ["customer"] })).await;
        api.notifications_after(TimeDelta::ZERO).await;

        let title = "2 monitors on the host edge.example";
        let alert = render(&api.latest_notice("customer").await);
        assert_eq!(alert.headline, format!("[DOWN] {title}: shop and 1 more (connection refused)"));
        assert_eq!(alert.members[1..], ["and 1 more"]);

        api.pause_failing_monitor(payroll).await;
        api.env.set_failing_regions(&[shop], &[]).await;
        assert_eq!(api.notifications_after(MINUTE).await.len(), 2);
        let recovery = api.latest_notice("customer").await;
        let headline = render(&recovery).headline;
        assert!(
            headline.starts_with(&format!("[RESOLVED] {title}: recovered after ")),
            "{headline}"
        );
        assert!(recovery.resolution().unwrap().is_recovery());

        for (channel, notice) in api.env.outbox().await {
            let text = serde_json::to_string(&notice).unwrap();
            let is_customer = channel == "customer";
            assert_eq!(text.contains("payroll"), !is_customer, "{text}");
            assert_eq!(text.contains("a response header did not match"), !is_customer, "{text}");
            assert_eq!(text.contains("shop"), is_customer, "{text}");
        }
    })
    .await;
}

#[tokio::test]
async fn parent_alert_names_only_dependants_routed_to_channel() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.env.create_channel("customer", false).await;
        let db = api.env.create_monitor("db", "db.example", json!({})).await;
        api.add_failing_monitor("admin", json!({ "depends_on": ["db"] })).await;
        api.add_failing_monitor("shop", json!({ "depends_on": ["db"], "notify": ["customer"] }))
            .await;
        api.env.set_failing_regions(&[db], ALL_REGIONS).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook opened db"]);

        let mut group = api.latest_notice("hook").await.group.unwrap();
        group.members.sort();
        assert_eq!((group.count, group.members), (3, vec!["admin".to_owned(), "db".to_owned()]));

        api.env.set_failing_regions(&[db], &[]).await;
        assert_eq!(api.notifications_after(TimeDelta::ZERO).await, ["hook resolved db"]);
        let notes = render(&api.latest_notice("hook").await).notes;
        assert!(notes[0].contains("still failing are reported separately"), "{notes:?}");
    })
    .await;
}

#[tokio::test]
async fn cause_names_dependency_only_to_its_own_channels() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        api.env.create_channel("customer", false).await;
        api.env.create_monitor("ledger", "ledger.example", json!({})).await;
        let overrides = json!({ "notify": ["hook", "customer"] });
        api.execute("UPDATE channels SET remind_every = 120000").await;
        for name in ["cart", "shop"] {
            api.add_failing_monitor(name, overrides.clone()).await;
        }
        api.notifications_after(TimeDelta::ZERO).await;

        api.execute("UPDATE incident_groups SET cause_kind = 'parent', cause_value = 'ledger'")
            .await;
        assert_eq!(api.notifications_after(2 * MINUTE).await.len(), 2);
        assert_eq!(api.latest_notice("hook").await.group.unwrap().cause, "parent ledger");
        let notice = api.latest_notice("customer").await;
        assert!(!serde_json::to_string(&notice).unwrap().contains("ledger"), "{notice:?}");
        assert_eq!(notice.group.unwrap().title, "2 monitors that depend on another monitor");
    })
    .await;
}

#[tokio::test]
async fn settling_member_is_not_counted_as_failing() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let flaps = json!({ "policy": { "flap": { "changes": 2 } } });
        let cart = api.add_failing_monitor("cart", flaps).await;
        api.add_failing_monitor("shop", json!({})).await;
        api.notifications_after(TimeDelta::ZERO).await;
        api.env.set_failing_regions(&[cart], &[]).await;
        api.add_failing_monitor("login", json!({})).await;
        assert_eq!(api.notifications_after(MINUTE).await.len(), 1);

        assert_eq!(api.env.incident_for("cart").await.resolved_at, None);
        let notice = api.latest_notice("hook").await;
        let message = render(&notice);
        let expected = "2 of 3 monitors on the host edge.example: login, shop (connection refused)";
        assert_eq!(message.headline, format!("[DOWN] {expected}"));
        assert!(message.members[0].starts_with("cart: recovered after"), "{:?}", message.members);
        assert_eq!(notice.group.unwrap().failing_count, Some(2));
    })
    .await;
}

#[tokio::test]
async fn recovery_reports_a_new_outage_whose_results_are_stale() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let no_flapping = json!({ "policy": { "flap": { "changes": 0 } } });
        let shop = api.add_failing_monitor("shop", no_flapping).await;
        api.notifications_after(TimeDelta::ZERO).await;
        api.env.set_failing_regions(&[shop], &[]).await;
        api.env.set_failing_regions(&[shop], ALL_REGIONS).await;

        let mut tx = api.env.begin().await;
        let now = tx.now().await.unwrap();
        tx.execute("UPDATE region_states SET observed_at = 1", params![]).await.unwrap();
        tx.execute("UPDATE agents SET complete_through = 1", params![]).await.unwrap();
        evaluation::evaluate(&mut tx, api.env.organisation(), vec![shop], TimeDelta::ZERO, now)
            .await
            .unwrap();
        let states = states::load_verdicts(&mut tx, api.env.organisation(), vec![shop]).await;
        assert_eq!(states.unwrap()[&shop].verdict, Verdict::Unknown);
        tx.commit().await.unwrap();

        api.notifications_after(MINUTE * 6).await;
        let mut notices = api.env.outbox().await.into_iter().map(|(_, notice)| notice);
        let recovery = notices.find(|notice| notice.resolution().is_some()).unwrap();
        let headline = render(&recovery).headline;
        assert!(headline.ends_with(", but is down again"), "{headline}");
    })
    .await;
}

#[tokio::test]
async fn paused_member_does_not_hide_recoveries() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let mut ids = Vec::new();
        for name in ["cart", "login", "shop"] {
            ids.push(api.add_failing_monitor(name, json!({})).await);
        }
        api.notifications_after(TimeDelta::ZERO).await;
        api.pause_failing_monitor(ids[0]).await;
        api.env.set_failing_regions(&ids[1..], &[]).await;
        assert_eq!(api.notifications_after(MINUTE).await.len(), 1);

        let message = render(&api.latest_notice("hook").await);
        assert_eq!(
            message.headline,
            "[RESOLVED] 3 monitors on the host edge.example (2 recovered)"
        );
        assert!(message.lead.contains(": 2 recovered after "), "{}", message.lead);
        assert!(message.lead.ends_with("but 1 monitor was deleted or paused"), "{}", message.lead);
    })
    .await;
}

#[tokio::test]
async fn summary_counts_incidents_that_were_reported_before_it() {
    on_both_databases(async |store| {
        let mut api = ApiFixture::new(store, 3).await;
        let config = json!({ "to": ["ann@example.com"] });
        api.post("channels", json!({ "name": "mail", "kind": "email", "config": config })).await;
        for number in 0..10 {
            add_unrelated_outage(&api.env, &format!("service-{number}")).await;
            api.env.run_correlator().await;
        }

        let mut tx = api.env.begin().await;
        let organisation_id = api.env.organisation();
        let channel =
            channels::find_by_name(&mut tx, organisation_id, "mail").await.unwrap().unwrap();
        let request = ClaimRequest {
            organisation_id,
            channel_id: channel.id,
            lease_holder: ProcessId::nil(),
            now: tx.now().await.unwrap() + 2 * MINUTE,
            lease_duration: MINUTE,
            limit: 100,
            is_human_facing: true,
        };
        let claimed = deliveries::claim(&mut tx, &request).await.unwrap();
        let summary = render(&claimed[0].delivery.notice);
        assert_eq!(
            (summary.headline.as_str(), summary.members.len()),
            ("[SUMMARY] 10 open incidents", 5)
        );
    })
    .await;
}
