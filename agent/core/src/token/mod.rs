//! Decides when to fetch a new OAuth access token. Times are monotonic milliseconds.
//!
//! | Event | Action |
//! |---|---|
//! | A minute or a third of the lifetime remains | Refresh, while checks keep using the old token |
//! | The fetch fails | Retry with exponential backoff, from 2 s up to 30 s |
//! | A target rejects the token | Refresh, unless a recent refresh didn't help |
//! | A target keeps rejecting tokens | Refresh once the token is a minute old, doubling each time |

use serde::Deserialize;

const EARLY_MS: i64 = 60_000;
/// A token is not used this close to its expiry, because it could expire during the request.
const MARGIN_MS: i64 = 2_000;
/// Assumed token lifetime if the server omits `expires_in`. A rejected token is replaced sooner.
const UNSTATED_LIFE_MS: i64 = 600_000;
const RETRY_MS: (i64, i64) = (2_000, 30_000);
/// Minimum time to keep a token that replaced a rejected token, even if targets reject it too.
const REFUSED_REST_MS: i64 = 60_000;

/// An OAuth access token response (RFC 6749, section 5.1).
#[derive(Deserialize)]
pub struct TokenAnswer {
    pub access_token: String,
    /// Lifetime in seconds. Some servers send it as a string.
    #[serde(default)]
    expires_in: serde_json::Value,
}

impl std::fmt::Debug for TokenAnswer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TokenAnswer")
    }
}

impl TokenAnswer {
    /// Returns the token's lifetime in milliseconds.
    pub fn life_ms(&self) -> i64 {
        let text = || self.expires_in.as_str()?.trim().parse().ok();
        let seconds = self.expires_in.as_f64().or_else(text).filter(|seconds| *seconds > 0.0);
        seconds.map_or(UNSTATED_LIFE_MS, |seconds| (seconds * 1e3) as i64)
    }
}

#[derive(Debug)]
struct Token<T> {
    value: T,
    fetched_at: i64,
    renew_at: i64,
    ends_at: i64,
    /// Rejections before this time don't trigger a refresh.
    kept_until: i64,
}

/// The refresh state of one OAuth client. `T` is the token type, and `E` is the fetch error type.
#[derive(Debug)]
pub struct TokenState<T, E> {
    token: Option<Token<T>>,
    error: Option<E>,
    is_fetching: bool,
    follows_refusal: bool,
    /// Minimum token age before repeated rejections trigger a refresh. Token servers often have
    /// quotas.
    rest_ms: i64,
    pause_ms: i64,
    retry_at: i64,
}

impl<T, E> Default for TokenState<T, E> {
    fn default() -> Self {
        let (token, error) = (None, None);
        Self {
            token,
            error,
            is_fetching: false,
            follows_refusal: false,
            rest_ms: REFUSED_REST_MS,
            pause_ms: 0,
            retry_at: 0,
        }
    }
}

impl<T: PartialEq, E> TokenState<T, E> {
    /// Returns the current token, unless it has expired.
    pub fn token(&self, now: i64) -> Option<&T> {
        self.token.as_ref().filter(|token| now < token.ends_at).map(|token| &token.value)
    }

    /// Returns the error from the last fetch, if it failed.
    pub fn error(&self) -> Option<&E> {
        self.error.as_ref()
    }

    pub fn is_fetching(&self) -> bool {
        self.is_fetching
    }

    /// Returns `true` if the caller should fetch a token now, in which case it must then call
    /// [`Self::handle_fetched`].
    pub fn begin_fetch(&mut self, now: i64) -> bool {
        let is_due = self.token.as_ref().is_none_or(|token| token.renew_at <= now);
        let begins = is_due && !self.is_fetching && self.retry_at <= now;
        self.is_fetching |= begins;
        begins
    }

    /// Records the result of a fetch: an error, or a token and its lifetime in milliseconds from
    /// `now`.
    pub fn handle_fetched(&mut self, fetched: Result<(T, i64), E>, now: i64) {
        self.is_fetching = false;
        match fetched {
            Ok((value, life)) => {
                let end = now.saturating_add(life);
                let token = Token {
                    value,
                    fetched_at: now,
                    renew_at: end - EARLY_MS.min(life / 3),
                    ends_at: end - MARGIN_MS.min(life / 10),
                    kept_until: if self.follows_refusal { now + REFUSED_REST_MS } else { now },
                };
                *self = Self { token: Some(token), rest_ms: self.rest_ms, ..Self::default() };
            }
            Err(error) => {
                self.pause_ms = (self.pause_ms * 2).clamp(RETRY_MS.0, RETRY_MS.1);
                (self.error, self.retry_at) = (Some(error), now + self.pause_ms);
            }
        }
    }

    /// Records that a target rejected `sent_token`. Returns `true` if a different token will be
    /// available for a retry.
    pub fn handle_refusal(&mut self, sent: &T, now: i64) -> bool {
        let Some(token) = self.token.as_mut().filter(|token| token.value == *sent) else {
            return true;
        };
        // Keep using the token for other targets until its replacement arrives.
        let is_replaced = token.kept_until <= now;
        if is_replaced {
            (token.renew_at, self.follows_refusal) = (now, true);
        }
        is_replaced
    }

    /// Records a rejection by a target that has already rejected a fresh token.
    ///
    /// The token is still refreshed once it is old enough, because the target may have lost its
    /// keys in the meantime.
    pub fn handle_lasting_refusal(&mut self, sent: &T, now: i64) {
        let is_old =
            |token: &Token<T>| token.value == *sent && now - token.fetched_at >= self.rest_ms;
        if self.token.as_ref().is_some_and(is_old)
            && !self.follows_refusal
            && self.handle_refusal(sent, now)
        {
            self.rest_ms = self.rest_ms.saturating_mul(2);
        }
    }

    /// Resets the rejection backoff once a target accepts tokens again.
    pub fn handle_recovery(&mut self) {
        self.rest_ms = REFUSED_REST_MS;
    }

    /// Records that a target accepted `sent_token`, which ends the token's cooldown.
    pub fn handle_acceptance(&mut self, sent: &T) {
        if let Some(token) = self.token.as_mut().filter(|token| token.value == *sent) {
            token.kept_until = i64::MIN;
        }
    }
}

#[cfg(test)]
mod tests;
