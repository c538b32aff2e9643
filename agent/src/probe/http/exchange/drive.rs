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
    work: impl Future<Output = Result<T, E>>,
) -> Result<T, E>
where
    C: Future<Output = Result<(), E>> + Unpin,
{
    let mut work = pin!(work);
    poll_fn(|cx| {
        if let Poll::Ready(done) = work.as_mut().poll(cx) {
            return Poll::Ready(done);
        }
        let Some(running) = connection else { return Poll::Pending };
        let ended = Pin::new(running).poll(cx);
        let done = work.as_mut().poll(cx);
        match (ended, done) {
            (Poll::Ready(Err(error)), Poll::Pending) => Poll::Ready(Err(error)),
            (Poll::Ready(_), done) => {
                *connection = None;
                done
            }
            (Poll::Pending, done) => done,
        }
    })
    .await
}
