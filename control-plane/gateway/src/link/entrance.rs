//! Passes agent WebSockets from the HTTP listener to the gateway.

use super::contact::Contact;
use crate::limits::PENDING_WEBSOCKETS;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use hyper::upgrade::OnUpgrade;
use hyperverge_tunnel::websocket;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// A connection that is being upgraded to a WebSocket.
#[derive(Debug)]
pub(super) struct Upgrade {
    pub(super) upgraded: OnUpgrade,
    pub(super) address: IpAddr,
    pub(super) pending: OwnedSemaphorePermit,
}

/// A handle through which the HTTP listener passes WebSockets to the gateway in the same process.
#[derive(Debug, Clone)]
pub struct Entrance {
    upgrades: mpsc::Sender<Upgrade>,
    room: Arc<Semaphore>,
    contact: Arc<Contact>,
}

impl Entrance {
    pub(super) fn new(contact: Arc<Contact>) -> (Self, mpsc::Receiver<Upgrade>) {
        let (upgrades, waiting) = mpsc::channel(PENDING_WEBSOCKETS);
        (Self { upgrades, room: Arc::new(Semaphore::new(PENDING_WEBSOCKETS)), contact }, waiting)
    }

    /// Handles a WebSocket upgrade request from the client at `address`.
    pub fn answer(&self, mut request: Request, address: IpAddr) -> Response {
        let Some(response) = websocket::upgrade_response(&request) else {
            let text = "Agents connect here with a WebSocket.\n";
            return (StatusCode::UPGRADE_REQUIRED, text).into_response();
        };

        let pending = self.room.clone().try_acquire_owned().ok();
        let is_taken = pending.filter(|_| !self.contact.sends_away()).is_some_and(|pending| {
            let upgraded = hyper::upgrade::on(&mut request);
            self.upgrades.try_send(Upgrade { upgraded, address, pending }).is_ok()
        });
        if is_taken { response } else { StatusCode::SERVICE_UNAVAILABLE.into_response() }
    }
}
