//! A test fixture that runs a gateway on a fresh database with one organisation. Regions are
//! created on demand.

use crate::link::fake_agent::FakeAgent;
use ed25519_dalek::VerifyingKey;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{ActorId, EnrollmentTokenId, OrganisationId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_gateway::link::{self, Gateway, SubmitFn};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::tokens::{self, NewToken};
use hyperverge_control_store::{Store, organisations, params, regions};
use hyperverge_protocol::token::secret_hash;
use hyperverge_protocol::wire::{BatchAcknowledged, ResultBatch, agent_frame, control_frame::Body};
use hyperverge_test_servers::back_ends::{execute, sqlite_store};
use prost::Message;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// Timeout for every wait in these tests.
const TEST_TIMEOUT: Duration = Duration::from_secs(15);

/// A running gateway.
pub(crate) struct TestGateway {
    pub(crate) shared: Arc<Shared>,
    pub(crate) address: SocketAddr,
    pub(crate) organisation: OrganisationId,
    pub(crate) stop: CancellationToken,
    pub(crate) task: JoinHandle<()>,
    _dir: Option<TempDir>,
}

impl TestGateway {
    /// Starts a gateway on SQLite that acknowledges every batch.
    pub(crate) async fn start() -> Self {
        Self::with_submit(acknowledge_all()).await
    }

    /// Starts a gateway on SQLite that passes batches to `submit`.
    pub(crate) async fn with_submit(submit: SubmitFn) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = sqlite_store(dir.path()).await;
        let mut gateway = Self::with_store(store, submit).await;
        gateway._dir = Some(dir);
        gateway
    }

    /// Starts a gateway on an existing, empty store.
    pub(crate) async fn with_store(store: Store, submit: SubmitFn) -> Self {
        let organisation = clock::new_id();
        let mut tx = store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        organisations::insert(&mut tx, organisation, "acme", now).await.unwrap();
        tx.commit().await.unwrap();
        let keys = Keys::generate(&mut clock::rng());
        Self::spawn(store, keys, organisation, submit).await
    }

    /// Starts another gateway on the same database.
    pub(crate) async fn start_replica(&self) -> Self {
        let shared = &self.shared;
        let store = shared.store.clone();
        let keys = shared.keys.clone();
        Self::spawn(store, keys, self.organisation, acknowledge_all()).await
    }

    async fn spawn(
        store: Store,
        keys: Keys,
        organisation: OrganisationId,
        submit: SubmitFn,
    ) -> Self {
        let (endpoint, address) = link::bind("127.0.0.1:0", &keys).unwrap();
        let shared = Arc::new(Shared::new(store, keys, Settings::default()));
        let gateway = Gateway::new(shared.clone(), endpoint, submit).await.unwrap();
        let stop = CancellationToken::new();
        let task = tokio::spawn(gateway.run(stop.clone()));
        Self { shared, address, organisation, stop, task, _dir: None }
    }

    /// Returns the public key that agents must pin.
    pub(crate) fn public_key(&self) -> VerifyingKey {
        self.shared.keys.link_key().verifying_key()
    }

    /// Creates an enrolment token and returns its secret.
    pub(crate) async fn create_token(&self, region: &str, lifetime: TimeDelta) -> Vec<u8> {
        let id: EnrollmentTokenId = clock::new_id();
        let secret = [id.as_bytes().as_slice(), id.as_bytes().as_slice()].concat();

        let mut tx = self.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap();
        let region_id = clock::new_id();
        let ensure_region =
            regions::get_or_insert(&mut tx, self.organisation, region_id, region, now);
        ensure_region.await.unwrap();
        let stored_region =
            regions::find_by_name(&mut tx, self.organisation, region).await.unwrap().unwrap();

        let token = NewToken {
            trusted_keys: Default::default(),
            id,
            secret_hash: secret_hash(&secret).to_vec(),
            region_id: stored_region.id,
            created_by: ActorId::from_uuid(id.as_uuid()),
            created_at: now,
            expires_at: now + lifetime,
            is_ephemeral: false,
            max_uses: 1,
        };
        tokens::insert(&mut tx, self.organisation, token).await.unwrap();
        tx.commit().await.unwrap();
        secret
    }

    /// Enrols a new agent in `region`.
    pub(crate) async fn enrolled_agent(&self, region: &str) -> FakeAgent {
        let agent = FakeAgent::new(self.address, self.public_key());
        let secret = self.create_token(region, TimeDelta::from_hours(1)).await;
        let mut link = agent.connect().await;
        link.send(agent_frame::Body::Enroll(agent.enroll_request(secret))).await;
        assert!(matches!(link.receive().await, Some(Body::Enrolled(_))));
        agent
    }

    /// Returns column `n` of a query that yields a single row.
    pub(crate) async fn query_i64(&self, sql: &'static str) -> Option<i64> {
        let mut tx = self.shared.store.read().await.unwrap();
        let row = tx.fetch_optional(sql, params![]).await.unwrap().unwrap();
        row.get("n").unwrap()
    }

    /// Executes an SQL statement in its own transaction.
    pub(crate) async fn execute(&self, sql: &'static str) {
        execute(&self.shared.store, sql).await;
    }
}

/// Waits until `condition` holds.
pub(crate) async fn eventually<F: Future<Output = bool>>(
    description: &str,
    condition: impl Fn() -> F,
) {
    let wait = async {
        while !condition().await {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    assert!(
        tokio::time::timeout(TEST_TIMEOUT, wait).await.is_ok(),
        "never came true: {description}"
    );
}

/// Awaits `future`, panicking if it takes longer than `TEST_TIMEOUT`.
pub(crate) async fn with_timeout<F: Future>(description: &str, future: F) -> F::Output {
    let result = tokio::time::timeout(TEST_TIMEOUT, future).await;
    result.unwrap_or_else(|_| panic!("took too long: {description}"))
}

/// Returns a mock ingest that acknowledges every batch.
pub(crate) fn acknowledge_all() -> SubmitFn {
    Arc::new(|_source, envelope| {
        Box::pin(async move {
            let batch = ResultBatch::decode(envelope.payload).unwrap();
            Body::Acknowledged(BatchAcknowledged {
                lane: batch.lane,
                number: batch.number,
                stored: batch.rows.len() as u32,
                ..BatchAcknowledged::default()
            })
        })
    })
}
