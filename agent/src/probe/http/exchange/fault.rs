//! Failures of a request, with the same messages for every version of HTTP.

use super::super::meter::Endless;
use crate::probe::failure::Failure;
use crate::probe::tls;
use hyperverge_protocol::outcome::Reason;
use std::io;

/// How much of the answer has arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// Nothing.
    Asked,
    /// A part of the headers.
    Head,
    /// All headers.
    Body,
}

/// Makes the failures of a request to one target.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fault<'a> {
    /// The target's name in messages.
    pub(super) shown: &'a str,
    /// The version of HTTP, such as `HTTP/2`.
    pub(super) version: &'static str,
    pub(super) progress: Progress,
}

impl Fault<'_> {
    fn target(&self, reason: Reason, what: &str) -> Failure {
        Failure::target(reason, format!("{} {what}", self.shown))
    }

    /// The failure for an error of the connection. `None` if the error only says that the
    /// connection is gone.
    pub(super) fn io(&self, error: &io::Error) -> Option<Failure> {
        if let Some(failure) = Failure::of_this_host(error) {
            return Some(failure);
        }
        match error.get_ref().and_then(|inner| inner.downcast_ref::<Endless>()) {
            Some(Endless::Head) => Some(self.headers_too_large()),
            Some(Endless::Body) => Some(self.endless_body()),
            None => tls::judge_read(self.shown, error),
        }
    }

    pub(super) fn headers_too_large(&self) -> Failure {
        self.target(Reason::HttpHeadersTooLarge, "sent more headers than are read")
    }

    pub(super) fn endless_body(&self) -> Failure {
        self.target(Reason::HttpMalformed, "sent far more than its body is long")
    }

    pub(super) fn malformed(&self) -> Failure {
        let what = format!("sent an answer that cannot be read as {}", self.version);
        self.target(Reason::HttpMalformed, &what)
    }

    /// The failure if the server answered before it had the request.
    pub(super) fn unasked(&self) -> Failure {
        self.target(Reason::HttpMalformed, "answered before it was asked")
    }

    /// The failure if the server uses another version than requested.
    pub(super) fn version(&self, what: &str) -> Failure {
        self.target(Reason::HttpVersion, what)
    }

    pub(super) fn encoding(&self) -> Failure {
        self.target(Reason::HttpEncoding, "sent a body that cannot be decoded")
    }

    /// The failure if no data arrives any more.
    pub(super) fn silent(&self) -> Failure {
        let reason = match self.progress {
            Progress::Asked => Reason::TimeoutProcessing,
            Progress::Head | Progress::Body => Reason::TimeoutTransfer,
        };
        self.target(reason, "stopped answering on the connection")
    }

    /// The failure if the server ended the connection or the request. `how` is a phrase such as
    /// "closed the connection".
    pub(super) fn ended(&self, how: &str) -> Failure {
        let (reason, when) = match self.progress {
            Progress::Asked => (Reason::ResetProcessing, "without answering"),
            Progress::Head => (Reason::ResetTransfer, "in the middle of its headers"),
            Progress::Body => (Reason::ResetTransfer, "in the middle of its answer"),
        };
        self.target(reason, &format!("{how} {when}"))
    }
}
