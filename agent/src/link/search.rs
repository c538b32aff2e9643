//! Looks for another route while a session runs, and keeps the addresses that the agent learns.

use super::connect::{ConnectError, Link};
use super::task::LinkTask;
use crate::clock;
use crate::identity;
use hyperverge_agent_core::routes::{Route, Stall};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::token::check_addresses;
use hyperverge_protocol::wire::{Addresses, Envelope};
use prost::Message;
use std::net::SocketAddr;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};

/// Attempts under way. Dropping this ends them.
#[derive(Debug)]
pub(super) struct Search {
    /// `None`: the session works, but not on the best route.
    stall: Option<Stall>,
    task: AbortOnDropHandle<Result<Link, ConnectError>>,
}

/// Waits until the search has found a route. Returns `None` if it has failed, and never ends
/// without a search.
pub(super) async fn found(search: &mut Option<Search>) -> Option<(Link, Option<Stall>)> {
    let Some(running) = search else { return std::future::pending().await };
    let (ended, stall) = ((&mut running.task).await, running.stall);
    *search = None;
    let link = ended.ok()?.inspect_err(|error| debug!(%error, "no other route answers")).ok()?;
    Some((link, stall))
}

impl LinkTask {
    /// Starts a search if one is due, and ends one whose reason is gone.
    pub(super) fn search(
        &mut self,
        search: &mut Option<Search>,
        (route, peer): (&Route, Option<SocketAddr>),
        stall: Option<Stall>,
    ) {
        search.take_if(|search| search.stall != stall);
        if search.is_some() {
            return;
        }
        let attempts = self.routes.search(route, stall, clock::boot_ms());
        if attempts.is_empty() {
            return;
        }
        let connector = self.connector.clone();
        let skip = peer.filter(|_| stall == Some(Stall::Unacknowledged));
        let task = tokio::spawn(async move { connector.connect(attempts, skip).await });
        *search = Some(Search { stall, task: AbortOnDropHandle::new(task) });
    }

    /// Takes the addresses of a statement that a pinned key has signed for this agent.
    pub(super) async fn handle_addresses(&mut self, envelope: &Envelope) {
        let open = |key| envelope::open(Purpose::Addresses, envelope, key).ok();
        let payload = self.enrolled.pins.iter().find_map(open);
        let statement = payload.and_then(|payload| Addresses::decode(payload.clone()).ok());
        let Some(Addresses { addresses, url, .. }) = statement.filter(|statement| {
            statement.agent_id == self.enrolled.agent_id.as_bytes().as_slice()
                && check_addresses(&statement.addresses, statement.url.as_deref()).is_ok()
        }) else {
            return warn!("refused a statement about the control plane's addresses");
        };
        let known = &mut self.enrolled.addresses;
        if known.learn(addresses, url) {
            info!(addresses = ?known.quic, url = known.url, "the control plane has new addresses");
            self.keep_addresses().await;
        }
    }

    /// Notes that a session works on `route`.
    pub(super) async fn handle_working(&mut self, route: &Route) {
        let last = Some(route.address().to_owned());
        if self.enrolled.addresses.last != last {
            self.enrolled.addresses.last = last;
            self.keep_addresses().await;
        }
    }

    async fn keep_addresses(&mut self) {
        let (id, addresses) = (self.enrolled.agent_id, self.enrolled.addresses.clone());
        addresses.fill(&mut self.routes, id, self.connector.settings.transport);
        let (state_dir, key) = (self.state_dir.clone(), self.enrolled.assignment_key);
        let saving = move || identity::save_addresses(&state_dir, &key, addresses);
        if let Ok(Err(error)) = tokio::task::spawn_blocking(saving).await {
            warn!(%error, "cannot store the control plane's addresses");
        }
    }
}
