//! Tests for organisations and outages so large that the tasks and the dashboard load only part of
//! them.

use crate::replay::{ApiScene, at};
use hyperverge_control_api::limits::BOARD_MONITORS;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::correlator::{self, Correlator, follow_ups};
use hyperverge_control_scheduler::limits::{COMPARED_MEMBERS, CORRELATED_BYSTANDERS};
use hyperverge_control_store::alerts::marks;
use hyperverge_control_store::limits::{MAX_GROUP_UPDATE_DELAY, SAMPLING_THRESHOLD};
use hyperverge_control_store::{agents, intents, params, samples};
use hyperverge_protocol::wire::Lane;
use hyperverge_test_fixtures::scene::Scene;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

pub(crate) const EVERYWHERE: &[usize] = &[0, 1, 2];

pub(crate) async fn many(scene: &Scene, host: &str, count: i64) -> Vec<MonitorId> {
    let (mut tx, mut all) = (scene.begin().await, Vec::new());
    for number in 0..count {
        all.push(
            scene
                .add(&mut tx, &format!("{host}-{number}"), &format!("{host}.example"), json!({}))
                .await,
        );
    }
    tx.commit().await.unwrap();
    all
}

#[tokio::test]
async fn faulty_agent_of_a_sampled_organisation_notifies_nobody() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 2).await;
        let (all, mut failing) = (many(&scene, "edge", SAMPLING_THRESHOLD).await, Vec::new());
        for name in ["one", "two", "three"] {
            let any = json!({ "policy": { "quorum": "any" } });
            failing.push(scene.monitor(name, &format!("{name}.example"), any).await);
        }

        let mut tx = scene.begin().await;
        // Schedule the healthy monitors 30 seconds earlier, so that the three failures are the
        // latest checks.
        let values =
            params![(tx.now().await.unwrap() - TimeDelta::from_secs(30)) % TimeDelta::from_mins(1)];
        tx.execute("UPDATE assignments SET anchor_ms = $1", values).await.unwrap();
        scene.saw(&mut tx, &failing, &[1]).await;
        tx.commit().await.unwrap();

        scene.round().await;
        assert!(scene.outbox().await.iter().all(|(_, it)| it.subject.kind.as_str() != "monitor"));
        let (mut tx, organisation) = (scene.begin().await, scene.organisation());
        let standings = agents::list_trust_states(&mut tx, organisation).await.unwrap();
        let distrusted = standings.iter().filter(|one| one.distrusted_at.is_some());
        assert_eq!(distrusted.map(|one| &*one.id).collect::<Vec<_>>(), [scene.seat(1).1]);

        let sample = samples::draw(&mut tx, organisation, Timestamp::UNIX_EPOCH).await.unwrap();
        let every_fourth = all.iter().step_by(4).filter(|id| sample.ids.contains(id)).count();
        assert_eq!(sample.weight, 4);
        assert!((115..135).contains(&every_fourth), "{every_fourth} stand for 500");
    })
    .await;
}

#[tokio::test]
async fn old_incidents_count_beside_many_that_wait() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 3).await;
        let (old, edge) = (
            many(&asked.scene, "old", 4).await,
            many(&asked.scene, "edge", CORRELATED_BYSTANDERS + 9).await,
        );
        asked.scene.see(&[&old[..3], &edge[..2]].concat(), EVERYWHERE).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened old-0", "hook opened edge-0"]);
        asked.scene.see(&edge[2..], EVERYWHERE).await;
        assert!(asked.after(TimeDelta::ZERO).await.is_empty(), "they wait for their group");

        let child =
            asked.scene.monitor("child", "child.example", json!({ "depends_on": ["old-2"] })).await;
        let other = asked.scene.monitor("other", "other.example", json!({})).await;
        asked.scene.see(&[child, other], EVERYWHERE).await;
        assert_eq!(asked.after(TimeDelta::ZERO).await, ["hook opened other"]);
        let group = async |name| asked.scene.incident(name).await.group_id.unwrap();
        assert_eq!(group("child").await, group("old-2").await);

        asked.scene.see(&edge[..2], &[]).await;
        assert_eq!(
            asked.after(TimeDelta::ZERO).await,
            ["hook widened edge-2"],
            "no all-clear while others wait"
        );
        asked.scene.see(&edge[2..], &[]).await;
        assert_eq!(asked.after(TimeDelta::from_mins(1)).await, ["hook resolved edge-0"]);
    })
    .await;
}

#[tokio::test]
async fn recovery_while_the_correlator_reads_is_in_its_decision() {
    on_both(async |store| {
        let scene = Scene::new(store, 1).await;
        let shop = many(&scene, "shop", 1).await;
        scene.see(&shop, &[0]).await;
        scene.everything_is_due().await;

        let mut ingest = scene.begin().await;
        scene.saw(&mut ingest, &shop, &[]).await;
        let shared = scene.fixture.shared.clone();
        let round = tokio::spawn(async move {
            correlator::round(&shared, &mut Correlator::new(shared.instance_id)).await
        });
        scene.until_a_lock_is_awaited().await;
        ingest.commit().await.unwrap();
        round.await.unwrap().unwrap();

        let incident = scene.incident("shop-0").await;
        assert!(incident.resolved_at.is_some());
        assert_eq!(scene.sent(0).await, ["hook resolved shop-0"]);
        let mut tx = scene.begin().await;
        assert_eq!(intents::list_pending(&mut tx, scene.organisation(), 9).await.unwrap(), []);
    })
    .await;
}

#[tokio::test]
async fn only_news_of_a_known_group_waits_for_a_backlog() {
    on_both(async |store| {
        let mut scene = Scene::new(store, 3).await;
        let all = many(&scene, "edge", 2 + i64::from(COMPARED_MEMBERS)).await;
        let due = async |scene: &Scene, after_ms: TimeDelta, is_arriving: bool| {
            let mut tx = scene.begin().await;
            let now = tx.now().await.unwrap() + after_ms;
            let behind = "UPDATE agents SET complete_through = 1";
            let batch = "INSERT INTO agent_batches (organisation_id, agent_id, lane, number, payload_hash,
                stored, duplicates, refused, received_at) SELECT organisation_id, id, $1, 1, public_key, 0, 0, 0, $2 FROM agents";
            let lane = if is_arriving { Lane::Backlog } else { Lane::Live };
            tx.execute(behind, params![]).await.unwrap();
            tx.execute(batch, params![i64::from(i32::from(lane)), now]).await.unwrap();
            marks::list_due(&mut tx, now, 9).await.unwrap().len()
        };

        let mut announce = async |monitors: &[MonitorId]| {
            scene.see(monitors, EVERYWHERE).await;
            scene.everything_is_due().await;
            correlator::round(&scene.fixture.shared, &mut scene.correlator).await.unwrap();
            let counts = [due(&scene, TimeDelta::ZERO, true).await, due(&scene, TimeDelta::ZERO, false).await, due(&scene, MAX_GROUP_UPDATE_DELAY + TimeDelta::from_millis(1), true).await];
            follow_ups::round(&scene.fixture.shared).await.unwrap();
            counts
        };

        assert_eq!(announce(&all[1..]).await, [0, 0, 0], "its first message needs no mark");
        assert_eq!(announce(&all[..1]).await, [0, 1, 1]);
    })
    .await;
}

#[tokio::test]
async fn large_outage_escalates_on_time() {
    on_both(async |store| {
        let mut asked = ApiScene::new(store, 1).await;
        asked.scene.channel("boss", false).await;
        let steps = json!([{ "after": "10m", "channels": ["boss"] }]);
        asked
            .post("routes", json!({ "name": "all", "channels": ["hook"], "escalate": steps }))
            .await;

        let scene = &mut asked.scene;
        let all = [
            many(scene, "edge", 4 * i64::from(COMPARED_MEMBERS)).await,
            many(scene, "shop", 1).await,
        ]
        .concat();
        let mut tx = scene.begin().await;
        scene.saw_fail(&mut tx, &all, &[0], "status").await;
        tx.commit().await.unwrap();
        scene.round().await;

        for ms in [586_000, 14_000] {
            scene.time_passes(TimeDelta::from_millis(ms)).await;
            follow_ups::round(&scene.fixture.shared).await.unwrap();
        }
        let mut sent = scene.sent(2).await;
        sent.sort();
        assert_eq!(sent, ["boss opened edge-0", "boss opened shop-0"]);
    })
    .await;
}

#[tokio::test]
async fn large_board_shows_each_verdict_and_silence_with_its_next_reading() {
    on_both(async |store| {
        let asked = ApiScene::new(store, 1).await;
        let all = many(&asked.scene, "edge", 2 * BOARD_MONITORS as i64).await;
        let first = asked.get("board").await;
        assert_eq!(first["items"].as_array().unwrap().len(), all.len());

        let (since, silenced) = (first["next"].as_i64().unwrap(), format!("edge-{}", all.len() - 2));
        let silence = json!({ "comment": "known", "matchers": { "monitors": [silenced] }, "ends_at": at(Timestamp::from_millis(since + 3_600_000)) });
        asked.post("silences", silence).await;
        asked.scene.see(&all[all.len() - 1..], &[0]).await;

        let mut board = first;
        while board["next"] == since {
            tokio::task::yield_now().await;
            board = asked.get(&format!("board?since={since}")).await;
        }
        let [.., held, down] = board["items"].as_array().unwrap().as_slice() else { panic!("{board}") };
        assert_eq!((&held["name"], held["held_until"].is_string()), (&json!(silenced), true));
        assert_eq!((&down["seats"][0]["state"], &board["counts"]["down"]), (&json!("down"), &json!(1)));
    })
    .await;
}

#[tokio::test]
async fn board_pages_have_the_worst_first() {
    on_both(async |store| {
        let asked = ApiScene::new(store, 1).await;
        asked.scene.monitor("paused", "edge.example", json!({ "enabled": false })).await;
        let all = many(&asked.scene, "edge", 5).await;
        asked.scene.see(&all[..2], &[]).await;
        asked.scene.see(&all[3..4], &[0]).await;

        let whole = asked.get("board").await;
        let (mut verdicts, mut path) = (Vec::new(), Some("board/page?limit=2".to_owned()));
        while let Some(next) = path {
            let page = asked.get(&next).await;
            assert_eq!((&page["counts"], &page["regions"]), (&whole["counts"], &whole["regions"]));
            for item in page["items"].as_array().unwrap() {
                assert!(whole["items"].as_array().unwrap().contains(item), "{item}");
                verdicts.push(
                    item[if item["enabled"] == true { "verdict" } else { "name" }]
                        .as_str()
                        .unwrap()
                        .to_owned(),
                );
            }
            path = page["next_cursor"].as_str().map(|it| format!("board/page?limit=2&cursor={it}"));
        }
        assert_eq!(verdicts, ["down", "unknown", "unknown", "up", "up", "paused"]);
    })
    .await;
}

#[tokio::test]
async fn monitor_whose_results_are_behind_is_not_up() {
    on_both(async |store| {
        let asked = ApiScene::new(store, 2).await;
        let all = many(&asked.scene, "edge", 2).await;
        asked.scene.see(&all[..1], &[]).await;
        asked.scene.see(&all[1..], &[0, 1]).await;
        for (region, expected) in [(0, "up"), (1, "unknown")] {
            let mut tx = asked.scene.begin().await;
            let now = tx.now().await.unwrap();
            let sql =
                "UPDATE agents SET complete_through = $1, last_heartbeat_at = $1 WHERE id = $2";
            let values = params![now - TimeDelta::from_mins(10), asked.scene.seat(region).1];
            tx.execute(sql, values).await.unwrap();
            tx.commit().await.unwrap();

            let page = asked.get("board/page").await;
            assert!(page["behind_seconds"].as_i64().unwrap() >= 600);
            assert_eq!(
                (&page["counts"][expected], &page["counts"]["down"]),
                (&json!(1), &json!(1))
            );
            assert_eq!(page["items"][1]["verdict"], expected);
            let found = asked.get(&format!("monitors?state={expected}")).await;
            assert_eq!(found["items"][0]["name"], "edge-0");
            assert_eq!(found["items"][0]["state"]["verdict"], expected);
            assert_eq!(asked.get("monitors/edge-0").await["state"]["verdict"], expected);
        }

        assert_eq!(asked.get("monitors?state=up").await["items"], json!([]));
        let board = asked.get("board").await;
        assert_eq!((&board["counts"]["up"], board["behind_seconds"].is_i64()), (&json!(0), true));
    })
    .await;
}
