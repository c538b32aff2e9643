//! Decides when the agent asks a token server for a new token. Times are ms of a steady clock.
//!
//! | event | what follows |
//! |---|---|
//! | a third of the token's life is left, or a minute | a new one is fetched, and checks go on with the old one |
//! | the fetch fails | the next one waits 2 s, then twice as long each time, up to 30 s |
//! | a target refuses the token | a new one is fetched, unless that has just not helped |
//! | a target goes on refusing | a new one is fetched once the token is a minute old, then twice as late each time |

use serde::Deserialize;

const EARLY_MS: i64 = 60_000;
/// A token is not used this close to its end, because the request takes time too.
const MARGIN_MS: i64 = 2_000;
/// The life of a token whose server does not state it. A refusal ends it earlier.
const UNSTATED_LIFE_MS: i64 = 600_000;
const RETRY_MS: (i64, i64) = (2_000, 30_000);
/// How long a token stays that replaced a refused one, although no target accepts it.
const REFUSED_REST_MS: i64 = 60_000;

/// What a token server answers (RFC 6749, section 5.1).
#[derive(Deserialize)]
pub struct TokenAnswer {
    pub access_token: String,
    /// Seconds. Some servers send the number as a text.
    #[serde(default)]
    expires_in: serde_json::Value,
}

impl std::fmt::Debug for TokenAnswer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TokenAnswer")
    }
}

impl TokenAnswer {
    /// How long the token lives, ms.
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
    /// Until then a refusal does not replace it.
    kept_until: i64,
}

/// The token `T` of one client, and the last error `E` of its server.
#[derive(Debug)]
pub struct TokenState<T, E> {
    token: Option<Token<T>>,
    error: Option<E>,
    is_fetching: bool,
    follows_refusal: bool,
    /// How old a token must be before a lasting refusal replaces it. Token servers count their tokens.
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
    /// The token, unless it has ended.
    pub fn token(&self, now: i64) -> Option<&T> {
        self.token.as_ref().filter(|token| now < token.ends_at).map(|token| &token.value)
    }

    /// Why the last fetch failed.
    pub fn error(&self) -> Option<&E> {
        self.error.as_ref()
    }

    pub fn is_fetching(&self) -> bool {
        self.is_fetching
    }

    /// Whether to fetch a token now. If so, call [`Self::handle_fetched`] afterwards.
    pub fn begin_fetch(&mut self, now: i64) -> bool {
        let is_due = self.token.as_ref().is_none_or(|token| token.renew_at <= now);
        let begins = is_due && !self.is_fetching && self.retry_at <= now;
        self.is_fetching |= begins;
        begins
    }

    /// Takes a token with its life in ms, which counts from `now`.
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

    /// A target has refused `sent`. Returns whether there will be another token to try.
    pub fn handle_refusal(&mut self, sent: &T, now: i64) -> bool {
        let Some(token) = self.token.as_mut().filter(|token| token.value == *sent) else {
            return true;
        };
        // The token stays for other targets until its successor is there.
        let is_replaced = token.kept_until <= now;
        if is_replaced {
            (token.renew_at, self.follows_refusal) = (now, true);
        }
        is_replaced
    }

    /// A target that has refused a new token before refuses `sent` too. It may have lost its keys
    /// since, so an old token is replaced.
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

    /// A target that has refused tokens accepts one again.
    pub fn handle_recovery(&mut self) {
        self.rest_ms = REFUSED_REST_MS;
    }

    /// A target has accepted `sent`.
    pub fn handle_acceptance(&mut self, sent: &T) {
        if let Some(token) = self.token.as_mut().filter(|token| token.value == *sent) {
            token.kept_until = i64::MIN;
        }
    }
}

#[cfg(test)]
mod tests;
