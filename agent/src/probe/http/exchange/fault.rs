//! Builds request failures, so that all HTTP versions use the same messages.

use super::super::meter::Endless;
use crate::probe::failure::Failure;
use crate::probe::tls;
use hyperverge_protocol::outcome::Reason;
use std::io;

/// How much of the response has been received.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Progress {
    /// No part of the response has been received.
    Asked,
    /// The headers have been partially received.
    Head,
    /// All headers have been received.
    Body,
}

/// Builds the failures for a request to a particular target.
#[derive(Debug, Clone, Copy)]
pub(super) struct Fault<'a> {
    /// Name used for the target in failure messages.
    pub(super) shown: &'a str,
    /// The HTTP version, such as `HTTP/2`.
    pub(super) version: &'static str,
    pub(super) progress: Progress,
}

impl Fault<'_> {
    fn target(&self, reason: Reason, what: &str) -> Failure {
        Failure::target(reason, format!("{} {what}", self.shown))
    }

    /// Converts an I/O error to a failure. Returns `None` if the error only indicates a closed
    /// connection.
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

    /// Returns the failure for a server that responded before the request was sent.
    pub(super) fn unasked(&self) -> Failure {
        self.target(Reason::HttpMalformed, "answered before it was asked")
    }

    /// Returns the failure for a server that doesn't use the requested HTTP version.
    pub(super) fn version(&self, what: &str) -> Failure {
        self.target(Reason::HttpVersion, what)
    }

    pub(super) fn encoding(&self) -> Failure {
        self.target(Reason::HttpEncoding, "sent a body that cannot be decoded")
    }

    /// Returns the failure for a server that stopped sending data.
    pub(super) fn silent(&self) -> Failure {
        let reason = match self.progress {
            Progress::Asked => Reason::TimeoutProcessing,
            Progress::Head | Progress::Body => Reason::TimeoutTransfer,
        };
        self.target(reason, "stopped answering on the connection")
    }

    /// Returns the failure for a server that aborted the connection or request. `action` is a
    /// phrase such as "closed the connection".
    pub(super) fn ended(&self, how: &str) -> Failure {
        let (reason, when) = match self.progress {
            Progress::Asked => (Reason::ResetProcessing, "without answering"),
            Progress::Head => (Reason::ResetTransfer, "in the middle of its headers"),
            Progress::Body => (Reason::ResetTransfer, "in the middle of its answer"),
        };
        self.target(reason, &format!("{how} {when}"))
    }
}
