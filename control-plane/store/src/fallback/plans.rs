//! Each agent's fallback plan, which is stored encrypted until the agent accepts it.

use crate::agents::AgentState;
use crate::channels::Channel;
use crate::confirmations::{OpenOrder, OrderKind};
use crate::{StoreError, Tx, damage, from_row, params, to_json_column};
use hyperverge_control_base::keys::{Fingerprints, Keys};
use hyperverge_control_core::ids::{ChannelId, OrganisationId};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use uuid::Uuid;

/// An agent, and the state of its plan.
#[derive(Debug, Clone)]
pub struct PlanHolder {
    pub id: String,
    pub host_name: String,
    pub region: String,
    pub state: AgentState,
    pub is_online: bool,
    pub trusted_keys: Fingerprints,
    /// Changes whenever one of the agent's monitors does.
    pub assignments_version: Option<i64>,
    /// The highest version that was issued or reported, or `None` if the agent never had a plan.
    pub plan_version: Option<i64>,
    /// The hash of the plan that the agent holds or is about to receive. `None` if the agent needs
    /// a new plan, for example after a restore.
    pub content_hash: Option<Vec<u8>>,
    pub held_channels: Vec<PlannedChannel>,
}

/// Identifies the version of a channel that a plan contains.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlannedChannel {
    pub id: ChannelId,
    pub revision: i64,
    /// See [`credentials_hash`].
    pub credentials_hash: String,
    pub monitor_count: usize,
}

/// A signed plan.
#[derive(Debug)]
pub struct SignedPlan {
    pub id: Uuid,
    pub version: i64,
    pub content_hash: Vec<u8>,
    /// The wire-encoded `Envelope`.
    pub envelope: Vec<u8>,
    pub channels: Vec<PlannedChannel>,
}

/// Returns a hash that changes when the channel's credentials do. Only ciphertext is hashed, so the
/// hash can't be used to guess them.
pub fn credentials_hash(channel: &Channel) -> String {
    let ciphertexts = channel.sealed_config.iter().chain(&channel.sealed_secret);
    hex::encode(ciphertexts.fold(Sha256::new(), |hash, bytes| hash.chain_update(bytes)).finalize())
}

/// Returns the enrolled agents, and any others that have had a plan, ordered by region and ID.
pub async fn list_holders(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<Vec<PlanHolder>, StoreError> {
    const SQL: &str = "SELECT a.id, a.host_name, r.name AS region, a.state,
            a.trusted_keys, s.content_version AS assignments_version,
            (a.last_heartbeat_at IS NOT NULL AND a.lost_at IS NULL AND NOT a.has_left) AS is_online,
            CASE WHEN p.version > p.accepted_version THEN p.version ELSE p.accepted_version END
                AS plan_version,
            CASE WHEN p.accepted_version = p.version OR p.sealed_envelope IS NOT NULL
                THEN p.content_hash END AS content_hash,
            COALESCE(p.held_channels, '[]') AS held_channels
        FROM agents a JOIN regions r ON r.organisation_id = a.organisation_id AND r.id = a.region_id
        LEFT JOIN assignment_sets s ON s.organisation_id = a.organisation_id AND s.agent_id = a.id
        LEFT JOIN fallback_plans p ON p.organisation_id = a.organisation_id AND p.agent_id = a.id
        WHERE a.organisation_id = $1 AND (a.state = 'enrolled' OR p.agent_id IS NOT NULL)
        ORDER BY r.name, a.id";
    tx.fetch_as(SQL, params![organisation_id], |row| {
        Ok(from_row!(row => PlanHolder {
            get: id, host_name, region, is_online, assignments_version, plan_version, content_hash;
            parse: state, trusted_keys;
            json: held_channels;
        }))
    })
    .await
}

/// Stores the agent's plan, unless a newer one is already stored.
pub async fn save(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    agent_id: &str,
    plan: SignedPlan,
) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO fallback_plans (organisation_id, agent_id, version, id,
            content_hash, sealed_envelope, channels, accepted_version, held_channels)
        VALUES ($1, $2, $3, $4, $5, $6, $7, 0, '[]')
        ON CONFLICT (organisation_id, agent_id) DO UPDATE SET version = $3, id = $4,
            content_hash = $5, sealed_envelope = $6, channels = $7
        WHERE fallback_plans.version < $3";
    let SignedPlan { id, version, content_hash, envelope, channels } = plan;
    let ciphertext = keys.encrypt(encryption_context(agent_id).as_bytes(), &envelope);
    let channels = to_json_column("channels", &channels)?;
    let values =
        params![organisation_id, agent_id, version, id, content_hash, ciphertext, channels];
    tx.execute(SQL, values).await.map(drop)
}

/// Returns the plans that the given agents have yet to accept.
pub async fn list_open_orders(
    tx: &mut Tx,
    keys: &Keys,
    agent_ids: Vec<String>,
) -> Result<Vec<OpenOrder>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT p.id, p.agent_id, p.sealed_envelope
        FROM fallback_plans p JOIN agents a
            ON a.organisation_id = p.organisation_id AND a.id = p.agent_id
        WHERE p.sealed_envelope IS NOT NULL AND a.state = 'enrolled' AND p.agent_id ", texts "$1", "");
    let mut orders = Vec::new();
    for row in tx.fetch_all(sql, params![agent_ids]).await? {
        let agent_id: String = row.get("agent_id")?;
        let ciphertext: Vec<u8> = row.get("sealed_envelope")?;
        let id = row.get("id")?;
        match keys.decrypt(encryption_context(&agent_id).as_bytes(), &ciphertext) {
            Ok(envelope) => {
                orders.push(OpenOrder { kind: OrderKind::FallbackPlan, id, agent_id, envelope });
            }
            Err(error) => damage::report("sealed_envelope", Some(id), error),
        }
    }
    Ok(orders)
}

/// Returns `true` if the agent has ever had a plan.
pub async fn exists(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT 1 FROM fallback_plans WHERE organisation_id = $1 AND agent_id = $2";
    Ok(tx.fetch_optional(SQL, params![organisation_id, agent_id]).await?.is_some())
}

/// Records which version of its plan the agent holds, or 0 for none.
pub async fn record_accepted(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_id: &str,
    version: i64,
) -> Result<(), StoreError> {
    const UPDATE: &str = "UPDATE fallback_plans SET accepted_version = $3,
            sealed_envelope = CASE WHEN version > $3 THEN sealed_envelope END,
            held_channels = CASE WHEN version = $3 THEN channels
                WHEN $3 = 0 THEN '[]' ELSE held_channels END
        WHERE organisation_id = $1 AND agent_id = $2";
    const INSERT: &str = "INSERT INTO fallback_plans
            (organisation_id, agent_id, accepted_version, version, channels, held_channels)
        VALUES ($1, $2, $3, 0, '[]', '[]') ON CONFLICT DO NOTHING";
    let is_known = tx.execute(UPDATE, params![organisation_id, agent_id, version]).await? > 0;
    // After a restore, the agent may hold credentials that this database never issued.
    if !is_known && version > 0 {
        tx.execute(INSERT, params![organisation_id, agent_id, version]).await?;
    }
    Ok(())
}

fn encryption_context(agent_id: &str) -> String {
    format!("fallback-plan/{agent_id}")
}
