//! The provider for Terraform and OpenTofu. It is part of the CLI, which implements [`Backend`].
//!
//! Every kind of `POST /apply` is the same generic resource, whose attributes `schema` derives from
//! the OpenAPI document. A new API field therefore needs no code here, unless it belongs in
//! `exceptions`.
//!
//! **The state keeps what the user wrote, and drift is the difference between two responses.** The
//! API normalises values, so `60s` returns as `1m` and a secret as `__redacted__`. Comparing such a
//! response with the configuration would give a plan that never becomes empty. The provider instead
//! saves the response to each write in Terraform's private state, and `drift` compares later
//! responses with that one. `update` then adds only the planned differences to the stored resource.
//!
//! A call passes through `server` (gRPC), `provider` (the plugin protocol) and `remote` (the API).

#![cfg(unix)]

mod backend;
mod convert;
mod diagnostics;
mod drift;
mod exceptions;
mod limits;
mod messages;
mod plan;
mod provider;
mod remote;
mod resource;
mod schema;
mod server;
mod update;

pub use backend::{ApiError, Backend, Kind};
pub use server::Server;
