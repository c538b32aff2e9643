//! A test fixture with an organisation, agents that sign batches, one-second monitors and a running
//! ingest task.

use ed25519_dalek::SigningKey;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_gateway::ingest::{
    BatchOutcome, IngestHandle, IngestRejection, Source, ingest_task,
};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::agents::{self, NewAgent};
use hyperverge_control_store::assignments::{self, Assignment};
use hyperverge_control_store::incidents::{self, Filter, Incident};
use hyperverge_control_store::states::{self, MonitorState};
use hyperverge_control_store::{Store, monitors, organisations, params, regions};
use hyperverge_protocol::envelope::{Purpose, seal};
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::wire::{Envelope, Lane, Outcome, RefusalCode, ResultBatch, ResultRow};
use hyperverge_test_servers::back_ends::execute;
use prost::Message;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

pub(crate) struct TestAgent {
    pub(crate) key: SigningKey,
    pub(crate) source: Source,
    pub(crate) last_batch_number: u64,
}

pub(crate) struct Fleet {
    pub(crate) shared: Arc<Shared>,
    pub(crate) organisation: OrganisationId,
    pub(crate) agents: Vec<TestAgent>,
    pub(crate) ingest: IngestHandle,
    /// The scheduled time of the first check that tests report, in seconds since the Unix epoch. It
    /// is in the past, so it is already due for every monitor.
    pub(crate) slot: i64,
    /// The `stale_after` of monitors added from now on.
    pub(crate) stale_after: &'static str,
    stop: CancellationToken,
}

impl Drop for Fleet {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl Fleet {
    pub(crate) async fn new(store: Store, regions: usize) -> Self {
        let settings = Settings::default();
        let shared = Arc::new(Shared::new(store, Keys::generate(&mut clock::rng()), settings));
        let organisation = clock::new_id();
        let mut tx = shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        organisations::insert(&mut tx, organisation, "acme", now).await.unwrap();
        tx.commit().await.unwrap();

        let stop = CancellationToken::new();
        let (ingest, ingest_future) = ingest_task(shared.clone(), stop.clone());
        tokio::spawn(ingest_future);
        let slot = now.as_secs() - 100;
        let mut fleet = Self {
            shared,
            organisation,
            agents: Vec::new(),
            ingest,
            slot,
            stale_after: "1h",
            stop,
        };
        for index in 0..regions {
            fleet.enrol(index as u8).await;
        }
        fleet
    }

    async fn enrol(&mut self, index: u8) {
        let region = clock::new_id();
        let mut tx = self.shared.store.begin().await.unwrap();
        let name = format!("region-{index}");
        regions::get_or_insert(
            &mut tx,
            self.organisation,
            region,
            &name,
            Timestamp::from_millis(1),
        )
        .await
        .unwrap();
        tx.commit().await.unwrap();
        self.enrol_in_region(region, index).await;
    }

    /// Enrols another agent in the same region as `agent`.
    pub(crate) async fn enrol_in_same_region(&mut self, agent: usize, index: u8) {
        self.enrol_in_region(self.agents[agent].source.region_id, index).await;
    }

    async fn enrol_in_region(&mut self, region: RegionId, index: u8) {
        let key = SigningKey::from_bytes(&[index + 1; 32]);
        let public_key = key.verifying_key();
        let agent_id = Fingerprint::from_key(&public_key).to_string();

        let mut tx = self.shared.store.begin().await.unwrap();
        let agent = NewAgent {
            organisation_id: self.organisation,
            id: &agent_id,
            public_key: public_key.as_bytes(),
            region_id: region,
            host_name: "probe",
            version: "0.6.0",
        };
        agents::enroll(&mut tx, &agent, Timestamp::from_millis(1)).await.unwrap();
        tx.commit().await.unwrap();

        let source = Source {
            organisation_id: self.organisation,
            agent_id,
            region_id: region,
            public_key,
            boot: None,
            session_id: None,
            heartbeat_skew: None,
        };
        self.agents.push(TestAgent { key, source, last_batch_number: 0 });
    }

    /// Creates a monitor that runs every second in all regions, starting at `self.slot`.
    pub(crate) async fn add_monitor(&self, name: &str) -> MonitorId {
        self.add_monitor_with_target(name, "https://example.com/").await
    }

    /// Like `add_monitor`, but with a custom target.
    pub(crate) async fn add_monitor_with_target(&self, name: &str, target: &str) -> MonitorId {
        self.add_monitor_with_interval(name, target, "1s").await
    }

    /// Adds a monitor that is configured with `interval`, but still has a slot every second.
    pub(crate) async fn add_monitor_with_interval(
        &self,
        name: &str,
        target: &str,
        interval: &str,
    ) -> MonitorId {
        let json = format!(
            r#"{{"name": "{name}", "target": "{target}", "interval": "{interval}",
                "timeout": "1s", "policy": {{"stale_after": "{}"}}}}"#,
            self.stale_after
        );
        let spec = MonitorSpec::from_json(json.as_bytes()).unwrap();
        let id = clock::new_id();
        let mut tx = self.shared.store.begin().await.unwrap();
        monitors::insert(
            &mut tx,
            &self.shared.keys,
            self.organisation,
            id,
            &spec,
            Timestamp::from_millis(1),
        )
        .await
        .unwrap();

        for agent in &self.agents {
            let assignment = Assignment {
                monitor_id: id,
                region_id: agent.source.region_id,
                agent_id: agent.source.agent_id.clone(),
                revision: 1,
                first_slot: self.slot,
                anchor_ms: Timestamp::UNIX_EPOCH,
                interval_ms: TimeDelta::from_secs(1),
                assigned_at: Timestamp::from_millis(1),
                ended_at: None,
                last_slot: None,
                predecessor_through: None,
                able_at: None,
                first_due_ms: None,
                check_revision: None,
                takeover_slot: None,
                is_spread: true,
                refusal: None,
            };
            assignments::assign(&mut tx, self.organisation, &[assignment]).await.unwrap();
        }
        tx.commit().await.unwrap();
        id
    }

    /// Builds the agent's next batch of live results, without sending it.
    pub(crate) fn next_batch(&mut self, agent: usize, rows: Vec<ResultRow>) -> ResultBatch {
        let complete_through = rows.iter().map(|row| row.slot).max().map(|slot| slot * 1_000);
        let agent = &mut self.agents[agent];
        agent.last_batch_number += 1;
        ResultBatch {
            agent_id: agent_id_bytes(&agent.key),
            boot_id: vec![1; 16].into(),
            lane: Lane::Live.into(),
            number: agent.last_batch_number,
            complete_through_ms: complete_through,
            rows,
            ..ResultBatch::default()
        }
    }

    pub(crate) fn sign(&self, agent: usize, batch: &ResultBatch) -> Envelope {
        seal(Purpose::ResultBatch, batch.encode_to_vec().into(), &self.agents[agent].key)
    }

    pub(crate) async fn send(
        &self,
        agent: usize,
        envelope: &Envelope,
    ) -> Result<BatchOutcome, IngestRejection> {
        self.ingest.submit(&self.agents[agent].source, envelope).await
    }

    /// Signs and submits `rows`. Returns the numbers of stored, duplicate and rejected rows.
    pub(crate) async fn report(&mut self, agent: usize, rows: Vec<ResultRow>) -> (u32, u32, u32) {
        let batch = self.next_batch(agent, rows);
        let outcome = self.send(agent, &self.sign(agent, &batch)).await.unwrap();
        (outcome.stored_rows, outcome.duplicate_rows, outcome.rejected_rows)
    }

    pub(crate) async fn count(&self, sql: &'static str) -> i64 {
        let mut tx = self.shared.store.read().await.unwrap();
        tx.fetch_optional(sql, params![]).await.unwrap().unwrap().get("n").unwrap()
    }

    /// Executes an SQL statement in its own transaction.
    pub(crate) async fn execute(&self, sql: &'static str) {
        execute(&self.shared.store, sql).await;
    }

    pub(crate) async fn state(&self, monitor: MonitorId) -> MonitorState {
        let mut tx = self.shared.store.begin().await.unwrap();
        states::lock(&mut tx, self.organisation, vec![monitor]).await.unwrap().remove(0)
    }

    pub(crate) async fn incidents(&self) -> Vec<Incident> {
        let mut tx = self.shared.store.read().await.unwrap();
        incidents::list_page(&mut tx, self.organisation, &Filter::default(), None, 50)
            .await
            .unwrap()
    }
}

pub(crate) fn agent_id_bytes(key: &SigningKey) -> bytes::Bytes {
    bytes::Bytes::copy_from_slice(Fingerprint::from_key(&key.verifying_key()).as_bytes())
}

pub(crate) fn rejection_code(result: &Result<BatchOutcome, IngestRejection>) -> RefusalCode {
    result.as_ref().expect_err("a refusal").0.code()
}

pub(crate) fn row(monitor: MonitorId, slot: i64, outcome: Outcome) -> ResultRow {
    let reason = match outcome {
        Outcome::Ok => "",
        Outcome::Degraded => "latency",
        Outcome::Policy => "policy_address",
        _ => "connect_refused",
    };
    ResultRow {
        monitor_id: bytes::Bytes::copy_from_slice(monitor.as_bytes()),
        revision: 1,
        slot,
        due_us: slot * 1_000_000,
        started_us: slot * 1_000_000 + 1_000,
        ended_us: slot * 1_000_000 + 9_000,
        outcome: outcome.into(),
        reason: reason.to_owned(),
        ..ResultRow::default()
    }
}
