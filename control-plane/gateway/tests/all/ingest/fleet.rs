//! A test fixture with an organisation, agents that sign batches, one-second monitors and a running
//! ingest task.

use ed25519_dalek::SigningKey;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_gateway::ingest::{
    BatchOutcome, IngestHandle, IngestRefusal, Source, ingest,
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
use prost::Message;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

pub(crate) struct Probe {
    pub(crate) key: SigningKey,
    pub(crate) source: Source,
    pub(crate) number: u64,
}

pub(crate) struct Fleet {
    pub(crate) shared: Arc<Shared>,
    pub(crate) organisation: OrganisationId,
    pub(crate) probes: Vec<Probe>,
    pub(crate) ingest: IngestHandle,
    /// The slot that tests report from, in seconds since the Unix epoch. It is in the past, so it
    /// is already due for every monitor.
    pub(crate) slot: i64,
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
        let (ingest, running) = ingest(shared.clone(), stop.clone());
        tokio::spawn(running);
        let slot = now.as_secs() - 100;
        let mut fleet = Self { shared, organisation, probes: Vec::new(), ingest, slot, stop };
        for index in 0..regions {
            fleet.enrol(index as u8).await;
        }
        fleet
    }

    async fn enrol(&mut self, index: u8) {
        let region = clock::new_id();
        let mut tx = self.shared.store.begin().await.unwrap();
        let name = format!("region-{index}");
        regions::insert(&mut tx, self.organisation, region, &name, Timestamp::from_millis(1))
            .await
            .unwrap();
        tx.commit().await.unwrap();
        self.enrol_in(region, index).await;
    }

    /// Enrols another agent in the same region as `agent`.
    pub(crate) async fn enrol_beside(&mut self, probe: usize, index: u8) {
        self.enrol_in(self.probes[probe].source.region_id, index).await;
    }

    async fn enrol_in(&mut self, region: RegionId, index: u8) {
        let key = SigningKey::from_bytes(&[index + 1; 32]);
        let public_key = key.verifying_key();
        let agent_id = Fingerprint::from_key(&public_key).to_string();

        let mut tx = self.shared.store.begin().await.unwrap();
        let new = NewAgent {
            organisation_id: self.organisation,
            id: &agent_id,
            public_key: public_key.as_bytes(),
            region_id: region,
            host_name: "probe",
            version: "0.1.0",
        };
        agents::enroll(&mut tx, &new, Timestamp::from_millis(1)).await.unwrap();
        tx.commit().await.unwrap();

        let source = Source {
            organisation_id: self.organisation,
            agent_id,
            region_id: region,
            public_key,
            boot: None,
            session_id: None,
        };
        self.probes.push(Probe { key, source, number: 0 });
    }

    /// Creates a monitor that runs every second in all regions, starting at the fleet's current
    /// slot.
    pub(crate) async fn monitor(&self, name: &str) -> MonitorId {
        self.monitor_of(name, "https://example.com/").await
    }

    /// Like `add_monitor`, but with a custom target.
    pub(crate) async fn monitor_of(&self, name: &str, target: &str) -> MonitorId {
        let json = format!(
            r#"{{"name": "{name}", "target": "{target}", "interval": "1s",
                "timeout": "1s", "policy": {{"stale_after": "1h"}}}}"#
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

        for probe in &self.probes {
            let assignment = Assignment {
                monitor_id: id,
                region_id: probe.source.region_id,
                agent_id: probe.source.agent_id.clone(),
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
                refusal: None,
            };
            assignments::assign(&mut tx, self.organisation, &[assignment]).await.unwrap();
        }
        tx.commit().await.unwrap();
        id
    }

    /// Builds the next batch for the agent's live lane, without sending it.
    pub(crate) fn batch(&mut self, probe: usize, rows: Vec<ResultRow>) -> ResultBatch {
        let through = rows.iter().map(|row| row.slot).max().map(|slot| slot * 1_000);
        let probe = &mut self.probes[probe];
        probe.number += 1;
        ResultBatch {
            agent_id: agent_bytes(&probe.key),
            boot_id: vec![1; 16].into(),
            lane: Lane::Live.into(),
            number: probe.number,
            complete_through_ms: through,
            rows,
            ..ResultBatch::default()
        }
    }

    pub(crate) fn seal(&self, probe: usize, batch: &ResultBatch) -> Envelope {
        seal(Purpose::ResultBatch, batch.encode_to_vec().into(), &self.probes[probe].key)
    }

    pub(crate) async fn send(
        &self,
        probe: usize,
        envelope: &Envelope,
    ) -> Result<BatchOutcome, IngestRefusal> {
        self.ingest.submit(&self.probes[probe].source, envelope).await
    }

    /// Signs and submits `rows`. Returns the numbers of stored, duplicate and rejected rows.
    pub(crate) async fn report(&mut self, probe: usize, rows: Vec<ResultRow>) -> (u32, u32, u32) {
        let batch = self.batch(probe, rows);
        let outcome = self.send(probe, &self.seal(probe, &batch)).await.unwrap();
        (outcome.stored, outcome.duplicates, outcome.refused)
    }

    pub(crate) async fn count(&self, sql: &'static str) -> i64 {
        let mut tx = self.shared.store.read().await.unwrap();
        tx.fetch_optional(sql, params![]).await.unwrap().unwrap().get("n").unwrap()
    }

    /// Executes an SQL statement in its own transaction.
    pub(crate) async fn execute(&self, sql: &'static str) {
        let mut tx = self.shared.store.begin().await.unwrap();
        tx.execute(sql, params![]).await.unwrap();
        tx.commit().await.unwrap();
    }

    pub(crate) async fn state(&self, monitor: MonitorId) -> MonitorState {
        let mut tx = self.shared.store.begin().await.unwrap();
        states::lock(&mut tx, self.organisation, vec![monitor]).await.unwrap().remove(0)
    }

    pub(crate) async fn incidents(&self) -> Vec<Incident> {
        let mut tx = self.shared.store.read().await.unwrap();
        incidents::list_page(&mut tx, self.organisation, &Filter::default(), None, 50).await.unwrap()
    }
}

pub(crate) fn agent_bytes(key: &SigningKey) -> bytes::Bytes {
    bytes::Bytes::copy_from_slice(Fingerprint::from_key(&key.verifying_key()).as_bytes())
}

pub(crate) fn code(refused: &Result<BatchOutcome, IngestRefusal>) -> RefusalCode {
    refused.as_ref().expect_err("a refusal").0.code()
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
