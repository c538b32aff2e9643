//! The link to the control plane: a single stream of frames, mutually authenticated with raw public
//! keys.
//!
//! | Module | Responsibility |
//! |---|---|
//! | [`connect`] | Races routes, using `quic` and `websocket` |
//! | [`tls`] | Authenticates both peers |
//! | [`frames`] | Reads and writes messages |
//! | [`request`] | Sends one-off requests outside a session |
//! | `connection` | Runs a connection's reader and writer tasks |
//! | [`drive`] | Drives the `hyperverge_agent_core::session` state machine |
//! | `receive` | Handles incoming frames |
//! | `search` | Looks for a better route, and handles address updates |
//! | `keys` | Handles key rotation |
//! | [`task`] | Runs the reconnect loop |

pub mod connect;
mod connection;
pub mod drive;
pub mod frames;
mod keys;
mod quic;
mod receive;
pub mod request;
mod search;
pub mod task;
pub mod tls;
mod websocket;
