//! Reads and decompresses request bodies.

use super::Problem;
use crate::limits::{BODIES_SCANNED, BODY_SCANNED_IN_PLACE, REQUEST_BODY};
use axum::body::{Body, HttpBody};
use axum::extract::Request;
use bytes::Bytes;
use flate2::read::MultiGzDecoder;
use http::HeaderMap;
use http::header::CONTENT_ENCODING;
use http_body_util::BodyExt;
use std::io::Read;
use tokio::sync::Semaphore;

/// Number of bytes to decompress before yielding to other tasks.
const PART_BYTES: u64 = 64 * 1024;

/// Reads a request body, applying `limit` both before and after decompression.
///
/// `reserve` is called with the size of each allocation, and can reject it by returning an error.
pub(super) async fn read(
    request: Request,
    limit: u32,
    reserve: impl Fn(usize) -> Result<(), Problem>,
) -> Result<Bytes, Problem> {
    let gzip = is_gzip(request.headers())?;
    let buffer = || Buffer { bytes: Vec::new(), limit: limit as usize, reserve: &reserve };
    let received = tokio::time::timeout(REQUEST_BODY, receive(request.into_body(), buffer()));
    let bytes = received.await.map_err(|_| {
        let seconds = REQUEST_BODY.as_secs();
        Problem::timed_out(format!("the body must arrive within {seconds} seconds"))
    })??;
    Ok(if gzip { decompress(&bytes, buffer()).await? } else { bytes }.into())
}

/// Runs `work` on `body`. Large bodies are processed on a blocking thread, so that they don't delay
/// other requests.
pub(super) async fn scan<T: Send + 'static>(
    body: Bytes,
    work: impl FnOnce(&Bytes) -> T + Send + 'static,
) -> Result<T, Problem> {
    static PLACES: Semaphore = Semaphore::const_new(BODIES_SCANNED);
    if body.len() <= BODY_SCANNED_IN_PLACE {
        return Ok(work(&body));
    }

    let place = PLACES.acquire().await.map_err(Problem::internal)?;
    let scanned = tokio::task::spawn_blocking(move || {
        let _place = place;
        work(&body)
    });
    scanned.await.map_err(Problem::internal)
}

/// A size-limited buffer that reserves memory before allocating it.
struct Buffer<R> {
    bytes: Vec<u8>,
    limit: usize,
    reserve: R,
}

impl<R: Fn(usize) -> Result<(), Problem>> Buffer<R> {
    fn make_room(&mut self, more: usize) -> Result<(), Problem> {
        let Self { bytes, limit, reserve } = self;
        let needed = bytes.len().saturating_add(more);
        if needed > *limit {
            return Err(Problem::too_large(format!("the body must be at most {limit} bytes")));
        }

        if needed > bytes.capacity() {
            let capacity = (2 * bytes.capacity()).clamp(needed, *limit);
            reserve(capacity - bytes.capacity())?;
            bytes.reserve_exact(capacity - bytes.len());
        }
        Ok(())
    }

    fn push(&mut self, part: &[u8]) -> Result<(), Problem> {
        self.make_room(part.len()).map(|()| self.bytes.extend_from_slice(part))
    }
}

async fn receive(
    mut body: Body,
    mut whole: Buffer<impl Fn(usize) -> Result<(), Problem>>,
) -> Result<Vec<u8>, Problem> {
    // If `Content-Length` is known, reject an oversized body before reading it.
    whole.make_room(usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX))?;
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| Problem::malformed("the body is incomplete"))?;
        frame.data_ref().map_or(Ok(()), |part| whole.push(part))?;
    }
    Ok(whole.bytes)
}

fn is_gzip(headers: &HeaderMap) -> Result<bool, Problem> {
    let mut gzip = false;
    for line in headers.get_all(CONTENT_ENCODING) {
        match line.as_bytes().trim_ascii().to_ascii_lowercase().as_slice() {
            b"" | b"identity" => {}
            b"gzip" | b"x-gzip" if !gzip => gzip = true,
            _ => {
                let rule = "Content-Encoding must be gzip or identity, at most once";
                return Err(Problem::unsupported_media_type(rule));
            }
        }
    }
    Ok(gzip)
}

/// Decompresses a gzip body in chunks, so that a decompression bomb cannot exhaust memory.
async fn decompress(
    bytes: &[u8],
    mut whole: Buffer<impl Fn(usize) -> Result<(), Problem>>,
) -> Result<Vec<u8>, Problem> {
    let mut decoder = MultiGzDecoder::new(bytes);
    loop {
        let mut part = Vec::new();
        let read = decoder.by_ref().take(PART_BYTES).read_to_end(&mut part);
        match read
            .map_err(|_| Problem::malformed("Content-Encoding is gzip, but the body is not"))?
        {
            0 => return Ok(whole.bytes),
            _ => whole.push(&part)?,
        }
        tokio::task::yield_now().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::response::IntoResponse;
    use futures_util::stream::{self, StreamExt};

    #[tokio::test(start_paused = true)]
    async fn a_body_that_stops_arriving_times_out_and_one_that_breaks_off_is_malformed() {
        let begun = || stream::iter([Ok::<_, std::io::Error>("{")]);
        let stalled = Body::from_stream(begun().chain(stream::pending()));
        let broken = std::io::Error::from(std::io::ErrorKind::ConnectionReset);
        let broken = Body::from_stream(begun().chain(stream::iter([Err(broken)])));
        for (body, status) in [(stalled, 408), (broken, 400)] {
            let problem =
                read(Request::new(body), 100, |_| Ok(())).await.expect_err("no whole body");
            assert_eq!(problem.into_response().status(), status);
        }
    }
}
