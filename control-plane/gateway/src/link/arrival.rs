//! Handles the opening frames of a connection: an enrolment request, a `Hello`, a key rotation or a
//! status query from `doctor`.

use super::admission::{self, AdmittedAgent};
use super::agent_keys;
use super::connection::Connection;
use super::endpoint::Gateway;
use super::enrolment::{self, EnrolmentOutcome};
use super::frames::{self, Reader, Writer};
use super::input;
use super::refusal;
use super::registry::{EvictionReason, SessionSignals};
use super::session::{self, CloseReason, Session};
use crate::limits::{CLOSE_TIMEOUT, FIRST_FRAME_TIMEOUT, HEARTBEAT_INTERVAL};
use ed25519_dalek::VerifyingKey;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::KeyKind;
use hyperverge_control_core::results::HostBoot;
use hyperverge_control_services::metrics::GaugeGuard;
use hyperverge_control_services::metrics::labels::Enrolment;
use hyperverge_control_store::agents::Agent;
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::version::{self, BASELINE_CONTROL_PLANE_CAPABILITIES};
use hyperverge_protocol::wire::{
    EnrollRequest, Enrolled, Hello, Refusal, RefusalCode, Welcome, agent_frame, control_frame::Body,
};
use quinn::VarInt;
use std::net::IpAddr;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info};

/// Serves a connection from the end of its handshake until it closes. Releases `permit` once the
/// agent is admitted.
pub(super) async fn serve_connection(
    gateway: &Gateway,
    connection: Connection,
    permit: OwnedSemaphorePermit,
    stop: &CancellationToken,
) {
    let Connection { key, address, mut recv, mut send, quic } = connection;
    let agent = Fingerprint::from_key(&key);
    // A WebSocket from loopback may come through a reverse proxy that isn't trusted.
    let origin = Some(address.to_canonical()).filter(|ip| quic.is_some() || !ip.is_loopback());

    let end = match wait_for_hello(gateway, address, &key, &mut send, &mut recv, stop).await {
        Err(end) => end,
        Ok(hello) => match admit(gateway, &key, &hello, origin).await {
            Err(end) => end,
            Ok(admitted_agent) => {
                drop(permit);
                let end;
                (end, send) =
                    run_session(gateway, key, &hello, &admitted_agent, send, recv, stop).await;
                end
            }
        },
    };

    debug!(agent = agent.short(), %end, "agent connection closed");
    close_connection(gateway, quic, send, &end).await;
}

/// Handles enrolment requests until a `Hello` arrives. An agent normally enrols only once.
async fn wait_for_hello(
    gateway: &Gateway,
    address: IpAddr,
    key: &VerifyingKey,
    send: &mut Writer,
    recv: &mut Reader,
    stop: &CancellationToken,
) -> Result<Hello, CloseReason> {
    loop {
        let frame = tokio::select! {
            () = stop.cancelled() => return Err(CloseReason::Shutdown),
            frame = tokio::time::timeout(FIRST_FRAME_TIMEOUT, frames::read(recv)) => frame,
        };
        let body = match frame {
            Ok(Ok(body)) => body,
            Ok(Err(error)) => return Err(session::close_reason_for(&error)),
            Err(_) => return Err(CloseReason::IdleTimeout),
        };

        match body {
            agent_frame::Body::Hello(hello) => return Ok(hello),
            agent_frame::Body::Enroll(request) => {
                let response = handle_enrolment(gateway, key, &request, address).await?;
                send.write(Body::Enrolled(response)).await?;
            }
            agent_frame::Body::Standing(request) => {
                let agent = check_agent_status(gateway, key, request.is_enrolling).await?;
                send.write(Body::Enrolled(enrolled_response(&agent.id, agent.region))).await?;
                return Err(CloseReason::Disconnected("status query completed".into()));
            }
            agent_frame::Body::NextKey(envelope) => {
                let agent = check_agent_status(gateway, key, false).await?;
                let store_key =
                    agent_keys::store_next_key(&gateway.shared.store, &agent, &envelope);
                store_key.await?.map_err(CloseReason::Rejected)?;
                send.write(Body::Enrolled(enrolled_response(&agent.id, agent.region))).await?;
                return Err(CloseReason::Disconnected("key rotation request completed".into()));
            }
            _ => {
                let problem =
                    FieldProblem::new("frame", "must be enroll or hello in the first message");
                return Err(CloseReason::Rejected(refusal::malformed(&problem)));
            }
        }
    }
}

/// Returns the agent that owns `key`, or the reason why it can't currently start a session.
async fn check_agent_status(
    gateway: &Gateway,
    key: &VerifyingKey,
    is_enrolling: bool,
) -> Result<Agent, CloseReason> {
    if gateway.db_health.is_unreachable() {
        return Err(CloseReason::Evicted(EvictionReason::DatabaseUnreachable));
    }

    let shared = &gateway.shared;
    let agent =
        agent_keys::authenticate(&shared.store, key).await?.map_err(CloseReason::Rejected)?;
    shared.idle.wake();
    if !is_enrolling {
        let key_check =
            agent_keys::require_active_key(&shared.keys, KeyKind::Assignment, &agent.trusted_keys);
        key_check.map_err(CloseReason::Rejected)?;
    }
    Ok(agent)
}

fn enrolled_response(agent_id: &str, region: String) -> Enrolled {
    Enrolled { agent_id: hex::decode(agent_id).unwrap_or_default().into(), region }
}

async fn handle_enrolment(
    gateway: &Gateway,
    key: &VerifyingKey,
    request: &EnrollRequest,
    address: IpAddr,
) -> Result<Enrolled, CloseReason> {
    let shared = &gateway.shared;
    let enrolments = &shared.metrics.enrollments_total;
    let record_result = |result: Enrolment| enrolments.with_label_values(&[result]).inc();

    if let Err(problem) = input::validate_enroll(request) {
        record_result(Enrolment::Malformed);
        return Err(CloseReason::Rejected(refusal::malformed(&problem)));
    }
    if version::is_unsupported(&request.version) {
        record_result(Enrolment::Refused);
        info!(%address, version = request.version, "did not enrol an agent that is too old");
        return Err(CloseReason::Rejected(refusal::unsupported_version(&request.version)));
    }
    if let Some(retry_after) = gateway.token_throttle.retry_after(address, clock::monotonic()) {
        record_result(Enrolment::Throttled);
        let message = "too many invalid enrolment tokens from this IP address; try again later";
        return Err(CloseReason::Rejected(refusal::busy(message, retry_after)));
    }

    match enrolment::enroll(&shared.store, key, request).await? {
        EnrolmentOutcome::Enrolled { agent_id, region, is_new } => {
            record_result(if is_new { Enrolment::Enrolled } else { Enrolment::Again });
            if is_new {
                info!(agent = agent_id, region, "agent enrolled");
                shared.wake_signals.planner.notify_one();
            }
            Ok(enrolled_response(&agent_id, region))
        }
        EnrolmentOutcome::Rejected(rejection) => {
            record_result(Enrolment::Refused);
            if rejection.code() == RefusalCode::TokenUnknown {
                gateway.token_throttle.record_failure(address, clock::monotonic());
            }
            Err(CloseReason::Rejected(rejection))
        }
    }
}

async fn admit(
    gateway: &Gateway,
    key: &VerifyingKey,
    hello: &Hello,
    address: Option<IpAddr>,
) -> Result<AdmittedAgent, CloseReason> {
    if let Err(problem) = input::validate_hello(hello) {
        return Err(CloseReason::Rejected(refusal::malformed(&problem)));
    }
    if gateway.registry.len() >= gateway.shared.settings().limits.sessions as usize {
        let retry_after = Duration::from_secs(30);
        return Err(CloseReason::Rejected(refusal::busy(
            "this gateway has reached its session limit",
            retry_after,
        )));
    }

    // Read the clock first, because admission may block on the database.
    let boot = HostBoot::from_hello(hello, gateway.clock.now());
    let admitted_agent = admission::admit(&gateway.shared, key, hello, address)
        .await?
        .map_err(CloseReason::Rejected)?;
    Ok(AdmittedAgent { boot, ..admitted_agent })
}

async fn run_session(
    gateway: &Gateway,
    key: VerifyingKey,
    hello: &Hello,
    admitted_agent: &AdmittedAgent,
    mut send: Writer,
    recv: Reader,
    stop: &CancellationToken,
) -> (CloseReason, Writer) {
    let agent = &admitted_agent.agent;
    let session_id = admitted_agent.session_id;
    let (guard, signals) = SessionGuard::register(gateway, admitted_agent, &key);
    info!(agent = agent.id, region = agent.region, version = hello.version, "agent connected");

    let assignments_version = i64::try_from(hello.set_version).unwrap_or(i64::MAX);
    if assignments_version > 0 {
        gateway.registry.update_report(&agent.id, session_id, |report| {
            report.accepted_assignments_version = Some(assignments_version)
        });
    }

    let welcome = Welcome {
        control_time_ms: gateway.clock.now().as_millis(),
        boot_time_ms: hello.boot_time_ms,
        lanes: admitted_agent.lanes.clone(),
        region: agent.region.clone(),
        control_version: env!("CARGO_PKG_VERSION").into(),
        heartbeat_interval_ms: u32::try_from(HEARTBEAT_INTERVAL.as_millis()).unwrap_or(u32::MAX),
        capabilities: BASELINE_CONTROL_PLANE_CAPABILITIES.map(str::to_owned).into(),
    };
    let outcome = match send.write(Body::Welcome(welcome)).await {
        Err(error) => (CloseReason::from(error), send),
        Ok(()) => {
            // Wake the poll loop so that the new session gets its assignment set immediately.
            gateway.shared.wake_signals.gateway.notify_one();
            // Replan, because the agent may have been offline or may have gained capabilities.
            gateway.shared.wake_signals.planner.notify_one();
            let session = Session::new(gateway, admitted_agent, key, signals, send, hello);
            session.run(recv, stop).await
        }
    };

    drop(guard);
    info!(agent = agent.id, end = %outcome.0, "agent disconnected");
    outcome
}

/// Keeps a session registered and counted in the metrics until dropped.
struct SessionGuard<'g> {
    gateway: &'g Gateway,
    admitted_agent: &'g AdmittedAgent,
    _connected_gauge: GaugeGuard,
}

impl<'g> SessionGuard<'g> {
    fn register(
        gateway: &'g Gateway,
        admitted_agent: &'g AdmittedAgent,
        key: &VerifyingKey,
    ) -> (Self, SessionSignals) {
        let agent = &admitted_agent.agent;
        let key_id = Fingerprint::from_key(key).to_string();
        let signals = gateway.registry.register(
            &agent.id,
            key_id,
            agent.organisation_id,
            admitted_agent.session_id,
        );
        let connected_gauge = GaugeGuard::new(&gateway.shared.metrics.link_agents_connected);
        (Self { gateway, admitted_agent, _connected_gauge: connected_gauge }, signals)
    }
}

impl Drop for SessionGuard<'_> {
    fn drop(&mut self) {
        self.gateway
            .registry
            .unregister(&self.admitted_agent.agent.id, self.admitted_agent.session_id);
    }
}

/// Sends the close reason, waits for it to be delivered, and closes the connection.
async fn close_connection(
    gateway: &Gateway,
    quic: Option<quinn::Connection>,
    mut send: Writer,
    close_reason: &CloseReason,
) {
    let (rejection, code, reason) = session::close_details(close_reason);
    if let Some(rejection) = rejection {
        send_rejection(gateway, &mut send, rejection).await;
    }
    send.finish().await;
    if let Some(connection) = quic {
        connection.close(VarInt::from_u32(code), reason.as_bytes());
    }
}

async fn send_rejection(gateway: &Gateway, send: &mut Writer, rejection: Refusal) {
    gateway.count_rejection(&rejection);
    let write = tokio::time::timeout(CLOSE_TIMEOUT, send.write(Body::Refusal(rejection)));
    if !matches!(write.await, Ok(Ok(()))) {
        debug!("failed to send an error response to the agent");
    }
}
