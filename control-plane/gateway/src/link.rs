//! Accepts agent connections over QUIC or WebSocket, authenticates them by raw public key, and
//! handles enrolment and sessions.
//!
//! | Module | Purpose |
//! |---|---|
//! | `endpoint` | Listens on UDP and enforces per-client resource limits |
//! | `entrance` | Receives WebSockets from the HTTP listener |
//! | `connection` | Abstracts over the two transports |
//! | `tls` | Accepts any valid RFC 7250 key; enrolment is checked in the database |
//! | `frames` | Reads and writes frames on a stream |
//! | `arrival` | Dispatches the first frame: an enrolment request or a `Hello` |
//! | `enrolment`, `throttle` | Exchange a token for an agent identity, exactly once |
//! | `agent_keys` | Looks up agents by key and handles key rotation |
//! | `admission` | Starts a session from a `Hello`, or rejects it |
//! | `ahead` | Reconciles agents that are ahead of a restored database |
//! | `session` | Reads one agent's frames and responds in order |
//! | `set_delivery` | Resends an assignment set until it is accepted |
//! | `addresses` | Advertises the gateway addresses |
//! | `contact` | Disconnects agents while the database is unreachable |
//! | `registry` | Tracks this gateway's sessions |
//! | `reports` | Writes the heartbeats from all sessions once per second |
//! | `rounds` | Polls for revocations and new assignment sets once per second, unless idle |
//! | `clock` | Tracks control plane time between database queries |
//! | `refusal` | Builds the rejections sent to agents |
//! | `input` | Validates agent-supplied metadata |
//! | `reset` | Lets agents detect a gateway restart immediately |
//!
//! A gateway holds no state that other replicas need. Enrolled agents and their latest assignment
//! sets and sessions are stored in the database, which every replica polls once per second.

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
pub use entrance::WebSocketAcceptor;
pub use tls::TlsSetupError;

use futures_util::future::BoxFuture;
use hyperverge_protocol::wire::{Envelope, control_frame};
use std::sync::Arc;

/// A callback that stores a batch and resolves to `Acknowledged` or `Refusal` after the commit.
///
/// The server implements this with [`crate::ingest`]. Each session submits its batches in arrival
/// order.
pub type SubmitFn =
    Arc<dyn Fn(BatchSource, Envelope) -> BoxFuture<'static, control_frame::Body> + Send + Sync>;
