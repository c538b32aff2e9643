//! Handles the opening frames of a connection: an enrolment request, a `Hello`, a key rotation or a
//! status query from `doctor`.

use super::admission::{self, Admitted};
use super::agent_keys;
use super::connection::Connection;
use super::endpoint::Gateway;
use super::enrolment::{self, Outcome};
use super::frames::{self, ReadError, Reader, Writer};
use super::input;
use super::refusal;
use super::registry::{Ending, Line};
use super::session::{self, End, Session};
use crate::limits::{FAREWELL, FIRST_FRAME, HEARTBEAT_INTERVAL};
use ed25519_dalek::VerifyingKey;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::KeyKind;
use hyperverge_control_core::results::HostBoot;
use hyperverge_control_services::metrics::labels::Enrolment;
use hyperverge_control_store::agents::Agent;
use hyperverge_logging::{debug, info};
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::wire::{
    EnrollRequest, Enrolled, Hello, Refusal, RefusalCode, Welcome, agent_frame, control_frame::Body,
};
use hyperverge_protocol::{KEYS_CAPABILITY, LEAVING_CAPABILITY};
use quinn::VarInt;
use std::net::IpAddr;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;
use tokio_util::sync::CancellationToken;

/// Serves a connection from the end of its handshake until it closes. Releases `permit` once the
/// agent is admitted.
pub(super) async fn receive(
    gateway: &Gateway,
    connection: Connection,
    pending: OwnedSemaphorePermit,
    stop: &CancellationToken,
) {
    let Connection { key, address, mut recv, mut send, quic } = connection;
    let agent = Fingerprint::from_key(&key);

    let end = match first_frame(gateway, address, &key, &mut send, &mut recv, stop).await {
        Err(end) => end,
        Ok(hello) => match admit(gateway, &key, &hello).await {
            Err(end) => end,
            Ok(admitted) => {
                drop(pending);
                let end;
                (end, send) = welcomed(gateway, key, &hello, &admitted, send, recv, stop).await;
                end
            }
        },
    };

    debug!(agent = agent.short(), %end, "connection ends");
    part(gateway, quic, send, &end).await;
}

/// Handles enrolment requests until a `Hello` arrives. An agent normally enrols only once.
async fn first_frame(
    gateway: &Gateway,
    address: IpAddr,
    key: &VerifyingKey,
    send: &mut Writer,
    recv: &mut Reader,
    stop: &CancellationToken,
) -> Result<Hello, End> {
    loop {
        let frame = tokio::select! {
            () = stop.cancelled() => return Err(End::Stopping),
            frame = tokio::time::timeout(FIRST_FRAME, frames::read(recv)) => frame,
        };
        let body = match frame {
            Ok(Ok(body)) => body,
            Ok(Err(error)) => return Err(not_begun(&error)),
            Err(_) => return Err(End::Silent),
        };

        match body {
            agent_frame::Body::Hello(hello) => return Ok(hello),
            agent_frame::Body::Enroll(request) => {
                let enrolled = enroll(gateway, key, &request, address).await?;
                send.write(Body::Enrolled(enrolled)).await?;
            }
            agent_frame::Body::Standing(request) => {
                let agent = standing(gateway, key, request.is_enrolling).await?;
                send.write(Body::Enrolled(enrolled(&agent.id, agent.region))).await?;
                return Err(End::Left("it only asked for its standing".into()));
            }
            agent_frame::Body::NextKey(envelope) => {
                let agent = standing(gateway, key, false).await?;
                let announced = agent_keys::announce(&gateway.shared.store, &agent, &envelope);
                announced.await?.map_err(End::Refused)?;
                send.write(Body::Enrolled(enrolled(&agent.id, agent.region))).await?;
                return Err(End::Left("it only announced its next key".into()));
            }
            _ => {
                let problem = FieldProblem::new("frame", "must be enroll or hello at first");
                return Err(End::Refused(refusal::malformed(&problem)));
            }
        }
    }
}

fn not_begun(error: &ReadError) -> End {
    match refusal::unreadable(error) {
        Some(refusal) => End::Refused(refusal),
        None => End::Left(error.to_string()),
    }
}

/// Returns the agent that owns `key`, or the reason why it can't currently start a session.
async fn standing(gateway: &Gateway, key: &VerifyingKey, is_enrolling: bool) -> Result<Agent, End> {
    if gateway.contact.is_lost() {
        return Err(End::Ordered(Ending::CutOff));
    }

    let shared = &gateway.shared;
    let agent = agent_keys::identify(&shared.store, key).await?.map_err(End::Refused)?;
    if !is_enrolling {
        let served =
            agent_keys::require_served(&shared.keys, KeyKind::Assignment, &agent.trusted_keys);
        served.map_err(End::Refused)?;
    }
    Ok(agent)
}

fn enrolled(agent_id: &str, region: String) -> Enrolled {
    Enrolled { agent_id: hex::decode(agent_id).unwrap_or_default().into(), region }
}

async fn enroll(
    gateway: &Gateway,
    key: &VerifyingKey,
    request: &EnrollRequest,
    address: IpAddr,
) -> Result<Enrolled, End> {
    let shared = &gateway.shared;
    let enrolments = &shared.metrics.enrollments_total;
    let count = |result: Enrolment| enrolments.with_label_values(&[result]).inc();

    if let Err(problem) = input::check_enroll(request) {
        count(Enrolment::Malformed);
        return Err(End::Refused(refusal::malformed(&problem)));
    }
    if let Some(wait) = gateway.unknown_tokens.wait(address, clock::monotonic()) {
        count(Enrolment::Throttled);
        let message = "too many unknown tokens came from this address; wait";
        return Err(End::Refused(refusal::busy(message, wait)));
    }

    match enrolment::enroll(&shared.store, key, request).await? {
        Outcome::Enrolled { agent_id, region, new } => {
            count(if new { Enrolment::Enrolled } else { Enrolment::Again });
            if new {
                info!(agent = agent_id, region, "agent enrolled");
                shared.wake.planner.notify_one();
            }
            Ok(enrolled(&agent_id, region))
        }
        Outcome::Refused(refusal) => {
            count(Enrolment::Refused);
            if refusal.code() == RefusalCode::TokenUnknown {
                gateway.unknown_tokens.count(address, clock::monotonic());
            }
            Err(End::Refused(refusal))
        }
    }
}

async fn admit(gateway: &Gateway, key: &VerifyingKey, hello: &Hello) -> Result<Admitted, End> {
    if let Err(problem) = input::check_hello(hello) {
        return Err(End::Refused(refusal::malformed(&problem)));
    }
    if gateway.registry.len() >= gateway.shared.settings().limits.sessions as usize {
        let wait = Duration::from_secs(30);
        return Err(End::Refused(refusal::busy(
            "this gateway has reached its session limit",
            wait,
        )));
    }

    // Read the clock first, because admission may block on the database.
    let boot = HostBoot::from_hello(hello, gateway.clock.now_ms());
    let admitted = admission::admit(&gateway.shared, key, hello).await?.map_err(End::Refused)?;
    Ok(Admitted { boot, ..admitted })
}

async fn welcomed(
    gateway: &Gateway,
    key: VerifyingKey,
    hello: &Hello,
    admitted: &Admitted,
    mut send: Writer,
    recv: Reader,
    stop: &CancellationToken,
) -> (End, Writer) {
    let agent = &admitted.agent;
    let session_id = admitted.session_id;
    let (presence, line) = Presence::begin(gateway, admitted, &key);
    info!(agent = agent.id, region = agent.region, version = hello.version, "agent connected");

    let set_version = i64::try_from(hello.set_version).unwrap_or(i64::MAX);
    if set_version > 0 {
        gateway.registry.note(&agent.id, session_id, |r| r.accepted_set = Some(set_version));
    }

    let welcome = Welcome {
        control_time_ms: gateway.clock.now_ms().as_millis(),
        boot_time_ms: hello.boot_time_ms,
        lanes: admitted.lanes.clone(),
        region: agent.region.clone(),
        control_version: env!("CARGO_PKG_VERSION").into(),
        heartbeat_interval_ms: u32::try_from(HEARTBEAT_INTERVAL.as_millis()).unwrap_or(u32::MAX),
        capabilities: vec![KEYS_CAPABILITY.to_owned(), LEAVING_CAPABILITY.to_owned()],
    };
    let outcome = match send.write(Body::Welcome(welcome)).await {
        Err(error) => (End::from(error), send),
        Ok(()) => {
            // Wake the poll loop so that the new session gets its assignment set immediately.
            gateway.shared.wake.gateway.notify_one();
            // Replan, because the agent may have been offline or may have gained capabilities.
            gateway.shared.wake.planner.notify_one();
            let session = Session::new(gateway, admitted, key, line, send, hello);
            session.run(recv, stop).await
        }
    };

    drop(presence);
    info!(agent = agent.id, end = %outcome.0, "agent disconnected");
    outcome
}

/// Keeps a session registered and counted in the metrics until dropped.
struct Presence<'g> {
    gateway: &'g Gateway,
    admitted: &'g Admitted,
}

impl<'g> Presence<'g> {
    fn begin(gateway: &'g Gateway, admitted: &'g Admitted, key: &VerifyingKey) -> (Self, Line) {
        let agent = &admitted.agent;
        let key_id = Fingerprint::from_key(key).to_string();
        let line =
            gateway.registry.join(&agent.id, key_id, agent.organisation_id, admitted.session_id);
        gateway.shared.metrics.link_agents_connected.inc();
        (Self { gateway, admitted }, line)
    }
}

impl Drop for Presence<'_> {
    fn drop(&mut self) {
        self.gateway.registry.leave(&self.admitted.agent.id, self.admitted.session_id);
        self.gateway.shared.metrics.link_agents_connected.dec();
    }
}

/// Sends the close reason, waits for it to be delivered, and closes the connection.
async fn part(gateway: &Gateway, quic: Option<quinn::Connection>, mut send: Writer, end: &End) {
    let (refusal, code, reason) = session::farewell(end);
    if let Some(refusal) = refusal {
        tell(gateway, &mut send, refusal).await;
    }
    send.finish().await;
    if let Some(connection) = quic {
        connection.close(VarInt::from_u32(code), reason.as_bytes());
    }
}

async fn tell(gateway: &Gateway, send: &mut Writer, refusal: Refusal) {
    gateway.count_refusal(&refusal);
    let written = tokio::time::timeout(FAREWELL, send.write(Body::Refusal(refusal)));
    if !matches!(written.await, Ok(Ok(()))) {
        debug!("a refusal could not be delivered");
    }
}
