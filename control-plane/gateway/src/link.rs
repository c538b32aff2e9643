//! The gateway: agents connect over QUIC or WebSocket with raw public keys, enrol, and hold a session.
//!
//! | file | does |
//! |---|---|
//! | `endpoint` | listens on UDP, and limits what one client may use |
//! | `entrance` | takes WebSockets from the HTTP listener |
//! | `connection` | gives both transports the same form |
//! | `tls` | takes any valid RFC 7250 key; the database decides whether it is enrolled |
//! | `frames` | reads and writes the frames of a stream |
//! | `arrival` | handles the first frame: an enrolment or a Hello |
//! | `enrolment`, `throttle` | turn a token into an agent, once |
//! | `agent_keys` | finds the agent of a key, and takes its next key |
//! | `admission` | turns a Hello into a session, or refuses it |
//! | `ahead` | handles agents that know more than the database, after a restore |
//! | `session` | runs one agent's session: reads frames and answers them in order |
//! | `set_delivery`, `addresses` | repeat a set until it is accepted, and say where the gateways are |
//! | `contact` | sends agents away while the database is lost |
//! | `registry` | lists the sessions of this gateway |
//! | `reports` | writes the heartbeats of all sessions, once a second |
//! | `rounds` | reads revocations and newer sets, once a second |
//! | `clock` | keeps control-plane time between two queries |
//! | `refusal` | builds the refusals that agents receive |
//! | `input` | checks what an agent says about itself |
//! | `reset` | lets agents notice at once that the gateway has restarted |
//!
//! A gateway keeps no state that another replica needs. Enrolled agents, newest sets and newest
//! sessions are in the database, which every replica reads once a second.

mod addresses;
mod admission;
mod agent_keys;
mod ahead;
mod arrival;
mod clock;
mod connection;
mod contact;
mod endpoint;
mod enrolment;
mod entrance;
mod frames;
mod input;
mod refusal;
mod registry;
mod reports;
mod reset;
mod rounds;
mod session;
mod set_delivery;
mod throttle;
mod tls;

pub use crate::ingest::Source as BatchSource;
pub use endpoint::{BindError, Gateway, bind};
pub use entrance::Entrance;
pub use tls::TlsSetupError;

use futures_util::future::BoxFuture;
use hyperverge_protocol::wire::{Envelope, control_frame};
use std::sync::Arc;

/// Takes a batch and answers after the commit, with `Acknowledged` or `Refusal`.
///
/// The server passes [`crate::ingest`]. The batches of one session are submitted in the order in
/// which they arrived.
pub type Submit =
    Arc<dyn Fn(BatchSource, Envelope) -> BoxFuture<'static, control_frame::Body> + Send + Sync>;
