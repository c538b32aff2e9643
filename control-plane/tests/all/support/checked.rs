//! Monitors in three regions, with checks whose durations a test decides.

use crate::support::app::App;
use crate::support::scene::Scene;
use hyperverge_control_core::people::Role;
use hyperverge_control_plane::store::Store;
use hyperverge_control_plane::store::results::{self, NewResult, Origin};
use hyperverge_control_plane::tasks::latency;
use serde_json::{Value, json};
use uuid::Uuid;

pub(crate) const STEP_MS: i64 = 10_000;

/// `cart` and `login` belong to the team `shop`, and `wiki` to `docs`.
pub(crate) struct Checked {
    pub(crate) scene: Scene,
    pub(crate) app: App,
    pub(crate) token: String,
    pub(crate) monitors: Vec<Uuid>,
    /// When the next checks are due.
    pub(crate) next_at: i64,
}

impl Checked {
    /// Each series has a band.
    pub(crate) async fn new(store: Store) -> Self {
        let (scene, app) = (Scene::new(store.clone(), 3).await, App::over(store));
        let token = app.member(scene.organisation(), Role::Admin).await;
        let mut monitors = Vec::new();
        for (name, team) in [("cart", "shop"), ("login", "shop"), ("wiki", "docs")] {
            let more = json!({ "labels": { "team": team } });
            monitors.push(scene.monitor(name, &format!("{name}.example"), more).await);
        }
        scene.see(&monitors, &[]).await;
        let next_at = scene.begin().await.now().await.unwrap() - 100 * STEP_MS;
        let mut checked = Self { scene, app, token, monitors, next_at };
        checked.slow(20, &[], &[]).await;
        checked
    }

    /// TLS takes 2.6 s for these monitors in these regions, and else 80 ms.
    pub(crate) async fn slow(
        &mut self,
        count: i64,
        monitors: &[usize],
        regions: &[usize],
    ) -> Vec<String> {
        let change = |monitor, region, row: &mut NewResult| {
            if monitors.contains(&monitor) && regions.contains(&region) {
                (row.tls_us, row.ended_us) = (Some(2_600_000), row.started_us + 2_620_000);
            }
        };
        self.check(count, change).await
    }

    /// Stores `count` checks of each series, and returns what is sent then.
    pub(crate) async fn check(
        &mut self,
        count: i64,
        change: impl Fn(usize, usize, &mut NewResult),
    ) -> Vec<String> {
        let before = self.scene.outbox().await.len();
        let mut tx = self.scene.begin().await;
        for region in 0..3 {
            let (region_id, agent) = self.scene.seat(region);
            let origin = Origin {
                organisation_id: self.scene.organisation(),
                region_id,
                agent_id: agent.to_owned(),
                undated: false,
                received_at: self.next_at,
                complete_through: None,
            };
            let mut rows = Vec::new();
            for (monitor, step) in (0..3).flat_map(|it| (0..count).map(move |step| (it, step))) {
                let mut row = usual(self.monitors[monitor], self.next_at + step * STEP_MS);
                change(monitor, region, &mut row);
                rows.push(row);
            }
            results::insert(&mut tx, &origin, &rows).await.unwrap();
        }
        self.next_at += count * STEP_MS;
        // An interval has passed. Series that are as usual are only visited if ingest asks.
        let sql = "UPDATE bands SET visit_at = 0 WHERE series IN (SELECT s.id FROM series s
            JOIN slowdowns d ON d.monitor_id = s.monitor_id AND d.ended_at IS NULL)";
        tx.execute(sql, Vec::new()).await.unwrap();
        tx.commit().await.unwrap();
        latency::round(&self.scene.fixture.shared).await.unwrap();
        self.scene.everything_is_due().await;
        self.scene.round().await;
        let mut sent = self.scene.sent(before).await;
        sent.sort();
        sent
    }

    pub(crate) async fn get(&self, path: &str) -> Value {
        self.app.get(&format!("/api/v1/{path}"), &self.token).await.expect(200).json()
    }
}

fn usual(monitor_id: Uuid, at: i64) -> NewResult {
    NewResult {
        monitor_id,
        revision: 1,
        slot: at / STEP_MS,
        due_us: at * 1_000,
        started_us: at * 1_000,
        ended_us: at * 1_000 + 100_000,
        outcome: 1,
        tls_us: Some(80_000),
        processing_us: Some(20_000),
        address: Some("192.0.2.1:443".to_owned()),
        certificate_expires_s: Some(4_000_000_000),
        ..NewResult::default()
    }
}
