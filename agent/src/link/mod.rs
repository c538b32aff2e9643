//! The link to the control plane: one stream of frames, with raw public keys on both sides.
//!
//! | file | does |
//! |---|---|
//! | [`connect`] | tries the routes, with `quic` and `websocket` |
//! | [`tls`] | authenticates both sides |
//! | [`frames`] | reads and writes messages |
//! | [`ask`] | makes one request without a session |
//! | `wires` | runs the reader and the writer of a session |
//! | [`drive`] | does what the session (`hyperverge_agent_core::session`) decides |
//! | `receive` | handles what the control plane sends |
//! | `search` | looks for a better route, and learns addresses |
//! | `keys` | follows keys that change |
//! | [`task`] | reconnects for ever |

pub mod ask;
pub mod connect;
pub mod drive;
pub mod frames;
mod keys;
mod quic;
mod receive;
mod search;
pub mod task;
pub mod tls;
mod websocket;
mod wires;
