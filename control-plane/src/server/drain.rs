//! Drains any part of a request body that the handler didn't read.
//!
//! A request can be rejected before its body has fully arrived, for example because its token has
//! expired. Unless the body is drained, hyper closes the connection, and a client that is still
//! sending never sees the response.

use crate::limits::{BODY_DRAIN_TIMEOUT, MAX_BODY_DRAIN_BYTES};
use bytes::Bytes;
use http_body_util::{BodyExt, Limited};
use hyper::body::{Body, Frame, Incoming, SizeHint};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

/// A request body that drains its remaining data when dropped.
pub(super) struct DrainOnDrop(Option<Incoming>);

impl From<Incoming> for DrainOnDrop {
    fn from(body: Incoming) -> Self {
        Self(Some(body))
    }
}

impl Body for DrainOnDrop {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        let Some(body) = &mut self.0 else { return Poll::Ready(None) };
        let frame = ready!(Pin::new(body).poll_frame(cx));
        if frame.is_none() {
            // Remember that the body has ended, because `is_end_stream` doesn't report this for
            // chunked bodies.
            self.0 = None;
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.0.as_ref().is_none_or(Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.0.as_ref().map(Body::size_hint).unwrap_or_default()
    }
}

impl Drop for DrainOnDrop {
    fn drop(&mut self) {
        let Some(body) = self.0.take() else { return };
        if !body.is_end_stream() && body.size_hint().lower() <= MAX_BODY_DRAIN_BYTES as u64 {
            let mut rest = Limited::new(body, MAX_BODY_DRAIN_BYTES);
            let drain = async move { while let Some(Ok(_)) = rest.frame().await {} };
            tokio::spawn(tokio::time::timeout(BODY_DRAIN_TIMEOUT, drain));
        }
    }
}
