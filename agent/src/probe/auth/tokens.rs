//! The tokens of an agent: one for each client, which all its monitors share.
//!
//! `hyperverge_agent_core::token` decides when to fetch. A fetch is a task of its own, so it does not
//! end with the check that began it.

use super::fetch::{TokenServer, unavailable};
use crate::clock;
use crate::probe::ProbeContext;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use ::http::HeaderValue;
use hyperverge_agent_core::token::TokenState;
use hyperverge_protocol::monitor::{MonitorSpec, Oauth2};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::watch;

/// The clients by a digest of their requests.
#[derive(Debug, Default)]
pub(in crate::probe) struct Tokens(Mutex<BTreeMap<[u8; 32], Arc<Client>>>);

#[derive(Debug)]
struct Client {
    server: TokenServer,
    state: watch::Sender<TokenState<HeaderValue, Failure>>,
}

/// How one monitor gets its tokens.
#[derive(Debug)]
pub(in crate::probe) struct TokenClient {
    client: Arc<Client>,
    /// Its target refuses new tokens too, so it must not make all others change theirs at each check.
    is_refused: AtomicBool,
}

impl TokenClient {
    pub(super) fn new(
        context: &ProbeContext,
        spec: &MonitorSpec,
        oauth2: &Oauth2,
    ) -> Result<Self, Failure> {
        let (key, server) = TokenServer::new(context, spec, oauth2)?;
        let mut all = context.0.tokens.0.lock().unwrap_or_else(PoisonError::into_inner);
        if !all.contains_key(&key) {
            // A token outlasts its monitors, because an edit prepares a monitor again.
            let has_token = |it: &Client| it.state.borrow().token(clock::boot_ms()).is_some();
            all.retain(|_, client| Arc::strong_count(client) > 1 || has_token(client));
        }
        let new = || Arc::new(Client { server, state: watch::Sender::default() });
        Ok(Self {
            client: Arc::clone(all.entry(key).or_insert_with(new)),
            is_refused: false.into(),
        })
    }

    /// The value of `Authorization`.
    pub(super) async fn token(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
    ) -> Result<HeaderValue, Failure> {
        match self.kept(context) {
            Some(token) => Ok(token),
            // In a box, because few checks wait.
            None => Box::pin(self.fetched(deadline)).await,
        }
    }

    /// Replaces `sent`, which the target has refused. `None` if no other token can be tried.
    pub(super) async fn replace(
        &self,
        context: &ProbeContext,
        sent: &HeaderValue,
        deadline: &mut Deadline<'_>,
    ) -> Result<Option<HeaderValue>, Failure> {
        let is_first = !self.is_refused.swap(true, Relaxed);
        self.change(|state| match is_first {
            true => _ = state.handle_refusal(sent, clock::boot_ms()),
            false => state.handle_lasting_refusal(sent, clock::boot_ms()),
        });
        if let Some(other) = self.kept(context).filter(|token| token != sent) {
            return Ok(Some(other));
        }
        let token = Box::pin(self.fetched(deadline)).await?;
        let state = self.client.state.borrow();
        match state.error() {
            // Nobody knows whether the target would accept a new token.
            Some(failure) if token == sent => Err(failure.clone()),
            _ => Ok(Some(token).filter(|token| token != sent)),
        }
    }

    /// The target has accepted `sent`.
    pub(super) fn accept(&self, sent: &HeaderValue) {
        if self.is_refused.swap(false, Relaxed) {
            self.change(TokenState::handle_recovery);
        }
        self.change(|state| state.handle_acceptance(sent));
    }

    /// Changes the state without waking those who wait for a fetch.
    fn change<T: Default>(
        &self,
        change: impl FnOnce(&mut TokenState<HeaderValue, Failure>) -> T,
    ) -> T {
        let mut result = T::default();
        self.client.state.send_if_modified(|state| {
            result = change(state);
            false
        });
        result
    }

    /// The present token. Begins a fetch if one is due.
    fn kept(&self, context: &ProbeContext) -> Option<HeaderValue> {
        let now = clock::boot_ms();
        let (is_due, token) =
            self.change(|state| (state.begin_fetch(now), state.token(now).cloned()));
        if is_due {
            let (client, context) = (Arc::clone(&self.client), context.clone());
            tokio::spawn(async move {
                let fetched = client.server.fetch(&context).await;
                client.state.send_modify(|state| state.handle_fetched(fetched, clock::boot_ms()));
            });
        }
        token
    }

    /// The token after the running fetch.
    async fn fetched(&self, deadline: &mut Deadline<'_>) -> Result<HeaderValue, Failure> {
        let mut changes = self.client.state.subscribe();
        deadline.aside(async { drop(changes.wait_for(|state| !state.is_fetching()).await) }).await;
        let state = self.client.state.borrow();
        state.token(clock::boot_ms()).cloned().ok_or_else(|| {
            let late = || unavailable(&self.client.server.shown, "it does not answer in time");
            state.error().cloned().unwrap_or_else(late)
        })
    }
}
