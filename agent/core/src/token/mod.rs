//! Decides when to fetch a new OAuth access token. Times are monotonic milliseconds.
//!
//! | Event | Action |
//! |---|---|
//! | A minute or a third of the lifetime remains | Refresh, while checks keep using the old token |
//! | The fetch fails | Retry with exponential backoff, from 2 s up to 30 s |
//! | A target rejects the token | Refresh, unless a recent refresh didn't help |
//! | A target keeps rejecting tokens | Refresh once the token is a minute old, doubling each time |

use serde::Deserialize;

const REFRESH_AHEAD_MS: i64 = 60_000;
/// A token is not used this close to its expiry, because it could expire during the request.
const EXPIRY_MARGIN_MS: i64 = 2_000;
/// Assumed token lifetime if the server omits `expires_in`. A rejected token is replaced sooner.
const DEFAULT_LIFETIME_MS: i64 = 600_000;
const RETRY_BACKOFF_RANGE_MS: (i64, i64) = (2_000, 30_000);
/// Minimum time to keep a token that replaced a rejected token, even if targets reject it too.
const REJECTION_COOLDOWN_MS: i64 = 60_000;

/// An OAuth access token response (RFC 6749, section 5.1).
#[derive(Deserialize)]
pub struct TokenResponse {
    pub access_token: String,
    /// Lifetime in seconds. Some servers send it as a string.
    #[serde(default)]
    expires_in: serde_json::Value,
}

impl std::fmt::Debug for TokenResponse {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TokenAnswer")
    }
}

impl TokenResponse {
    /// Returns the token's lifetime in milliseconds.
    pub fn lifetime_ms(&self) -> i64 {
        let parse_string = || self.expires_in.as_str()?.trim().parse().ok();
        let seconds =
            self.expires_in.as_f64().or_else(parse_string).filter(|seconds| *seconds > 0.0);
        seconds.map_or(DEFAULT_LIFETIME_MS, |seconds| (seconds * 1e3) as i64)
    }
}

#[derive(Debug)]
struct Token<T> {
    value: T,
    fetched_at: i64,
    refresh_at: i64,
    expires_at: i64,
    /// Rejections before this time don't trigger a refresh.
    cooldown_until: i64,
}

/// The refresh state of one OAuth client. `T` is the token type, and `E` is the fetch error type.
#[derive(Debug)]
pub struct TokenState<T, E> {
    token: Option<Token<T>>,
    error: Option<E>,
    is_fetching: bool,
    is_replacing_rejected_token: bool,
    /// Minimum token age before repeated rejections trigger a refresh. Token servers often have
    /// quotas.
    min_refresh_age_ms: i64,
    backoff_ms: i64,
    retry_at: i64,
}

impl<T, E> Default for TokenState<T, E> {
    fn default() -> Self {
        let token = None;
        let error = None;
        Self {
            token,
            error,
            is_fetching: false,
            is_replacing_rejected_token: false,
            min_refresh_age_ms: REJECTION_COOLDOWN_MS,
            backoff_ms: 0,
            retry_at: 0,
        }
    }
}

impl<T: PartialEq, E> TokenState<T, E> {
    /// Returns the current token, unless it has expired.
    pub fn token(&self, now: i64) -> Option<&T> {
        self.token.as_ref().filter(|token| now < token.expires_at).map(|token| &token.value)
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
    pub fn try_start_fetch(&mut self, now: i64) -> bool {
        let is_due = self.token.as_ref().is_none_or(|token| token.refresh_at <= now);
        let should_start = is_due && !self.is_fetching && self.retry_at <= now;
        self.is_fetching |= should_start;
        should_start
    }

    /// Records the result of a fetch: an error, or a token and its lifetime in milliseconds from
    /// `now`.
    pub fn handle_fetched(&mut self, fetch_result: Result<(T, i64), E>, now: i64) {
        self.is_fetching = false;
        match fetch_result {
            Ok((value, lifetime_ms)) => {
                let expiry = now.saturating_add(lifetime_ms);
                let token = Token {
                    value,
                    fetched_at: now,
                    refresh_at: expiry - REFRESH_AHEAD_MS.min(lifetime_ms / 3),
                    expires_at: expiry - EXPIRY_MARGIN_MS.min(lifetime_ms / 10),
                    cooldown_until: if self.is_replacing_rejected_token {
                        now + REJECTION_COOLDOWN_MS
                    } else {
                        now
                    },
                };
                *self = Self {
                    token: Some(token),
                    min_refresh_age_ms: self.min_refresh_age_ms,
                    ..Self::default()
                };
            }
            Err(error) => {
                self.backoff_ms =
                    (self.backoff_ms * 2).clamp(RETRY_BACKOFF_RANGE_MS.0, RETRY_BACKOFF_RANGE_MS.1);
                (self.error, self.retry_at) = (Some(error), now + self.backoff_ms);
            }
        }
    }

    /// Records that a target rejected `sent_token`. Returns `true` if a different token will be
    /// available for a retry.
    pub fn handle_rejection(&mut self, sent_token: &T, now: i64) -> bool {
        let Some(token) = self.token.as_mut().filter(|token| token.value == *sent_token) else {
            return true;
        };
        // Keep using the token for other targets until its replacement arrives.
        let should_refresh = token.cooldown_until <= now;
        if should_refresh {
            (token.refresh_at, self.is_replacing_rejected_token) = (now, true);
        }
        should_refresh
    }

    /// Records a rejection by a target that has already rejected a fresh token.
    ///
    /// The token is still refreshed once it is old enough, because the target may have lost its
    /// keys in the meantime.
    pub fn handle_repeated_rejection(&mut self, sent_token: &T, now: i64) {
        let is_old = |token: &Token<T>| {
            token.value == *sent_token && now - token.fetched_at >= self.min_refresh_age_ms
        };
        if self.token.as_ref().is_some_and(is_old)
            && !self.is_replacing_rejected_token
            && self.handle_rejection(sent_token, now)
        {
            self.min_refresh_age_ms = self.min_refresh_age_ms.saturating_mul(2);
        }
    }

    /// Resets the rejection backoff once a target accepts tokens again.
    pub fn handle_recovery(&mut self) {
        self.min_refresh_age_ms = REJECTION_COOLDOWN_MS;
    }

    /// Records that a target accepted `sent_token`, which ends the token's cooldown.
    pub fn handle_acceptance(&mut self, sent_token: &T) {
        if let Some(token) = self.token.as_mut().filter(|token| token.value == *sent_token) {
            token.cooldown_until = i64::MIN;
        }
    }
}

#[cfg(test)]
mod tests;
