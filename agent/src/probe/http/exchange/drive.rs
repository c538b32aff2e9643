//! Drives a connection while a request is using it.
//!
//! The HTTP libraries represent connections as futures that must be polled. Polling them within the
//! check, rather than in separate tasks, ensures that they are dropped when the check ends.

use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::task::Poll;

/// Polls `future` and `connection` together, and returns the result of `future`.
///
/// If the connection closes, `connection` is set to `None`.
pub(super) async fn drive<C, T, E>(
    connection: &mut Option<C>,
    future: impl Future<Output = Result<T, E>>,
) -> Result<T, E>
where
    C: Future<Output = Result<(), E>> + Unpin,
{
    let mut future = pin!(future);
    poll_fn(|cx| {
        if let Poll::Ready(result) = future.as_mut().poll(cx) {
            return Poll::Ready(result);
        }
        let Some(conn) = connection else { return Poll::Pending };
        let connection_poll = Pin::new(conn).poll(cx);
        let future_poll = future.as_mut().poll(cx);
        match (connection_poll, future_poll) {
            (Poll::Ready(Err(error)), Poll::Pending) => Poll::Ready(Err(error)),
            (Poll::Ready(_), poll) => {
                *connection = None;
                poll
            }
            (Poll::Pending, poll) => poll,
        }
    })
    .await
}
