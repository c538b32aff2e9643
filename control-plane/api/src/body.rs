//! Reads and decompresses request bodies.

use super::Problem;
use crate::limits::{MAX_CONCURRENT_BODY_SCANS, MAX_INLINE_SCAN_BYTES, REQUEST_BODY_TIMEOUT};
use axum::body::{Body, HttpBody};
use axum::extract::Request;
use bytes::Bytes;
use encoding_rs::Encoding;
use flate2::read::MultiGzDecoder;
use http::HeaderMap;
use http::header::CONTENT_ENCODING;
use http_body_util::BodyExt;
use std::io::Read;
use tokio::sync::Semaphore;

/// Number of bytes to decompress before yielding to other tasks.
const DECOMPRESS_CHUNK_BYTES: u64 = 64 * 1024;

/// Reads a request body without its byte order mark. `limit` applies both before and after
/// decompression.
///
/// `reserve` is called with the size of each allocation, and can reject it by returning an error.
pub(super) async fn read(
    request: Request,
    limit: u32,
    reserve: impl Fn(usize) -> Result<(), Problem>,
) -> Result<Bytes, Problem> {
    let gzip = is_gzip(request.headers())?;
    let new_buffer =
        || LimitedBuffer { bytes: Vec::new(), limit: limit as usize, reserve: &reserve };
    let receive_future =
        tokio::time::timeout(REQUEST_BODY_TIMEOUT, receive(request.into_body(), new_buffer()));
    let bytes = receive_future.await.map_err(|_| {
        let seconds = REQUEST_BODY_TIMEOUT.as_secs();
        Problem::timed_out(format!("the request body was not received within {seconds} seconds"))
    })??;
    let body = Bytes::from(if gzip { decompress(&bytes, new_buffer()).await? } else { bytes });
    let bom_len = Encoding::for_bom(&body).map_or(0, |(_, len)| len);
    Ok(body.slice(bom_len..))
}

/// Runs `work` on `body`. Large bodies are processed on a blocking thread, so that they don't delay
/// other requests.
pub(super) async fn process<T: Send + 'static>(
    body: Bytes,
    work: impl FnOnce(&Bytes) -> T + Send + 'static,
) -> Result<T, Problem> {
    static PERMITS: Semaphore = Semaphore::const_new(MAX_CONCURRENT_BODY_SCANS);
    if body.len() <= MAX_INLINE_SCAN_BYTES {
        return Ok(work(&body));
    }

    let permit = PERMITS.acquire().await.map_err(Problem::internal)?;
    let task = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        work(&body)
    });
    task.await.map_err(Problem::internal)
}

/// A size-limited buffer that reserves memory before allocating it.
struct LimitedBuffer<R> {
    bytes: Vec<u8>,
    limit: usize,
    reserve: R,
}

impl<R: Fn(usize) -> Result<(), Problem>> LimitedBuffer<R> {
    fn ensure_capacity(&mut self, additional: usize) -> Result<(), Problem> {
        let Self { bytes, limit, reserve } = self;
        let required_capacity = bytes.len().saturating_add(additional);
        if required_capacity > *limit {
            return Err(Problem::too_large(format!(
                "the request body must be at most {limit} bytes"
            )));
        }

        if required_capacity > bytes.capacity() {
            let capacity = (2 * bytes.capacity()).clamp(required_capacity, *limit);
            reserve(capacity - bytes.capacity())?;
            bytes.reserve_exact(capacity - bytes.len());
        }
        Ok(())
    }

    fn push(&mut self, chunk: &[u8]) -> Result<(), Problem> {
        self.ensure_capacity(chunk.len()).map(|()| self.bytes.extend_from_slice(chunk))
    }
}

async fn receive(
    mut body: Body,
    mut buffer: LimitedBuffer<impl Fn(usize) -> Result<(), Problem>>,
) -> Result<Vec<u8>, Problem> {
    // If `Content-Length` is known, reject an oversized body before reading it.
    buffer.ensure_capacity(usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX))?;
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|_| Problem::malformed("the request body is incomplete"))?;
        frame.data_ref().map_or(Ok(()), |chunk| buffer.push(chunk))?;
    }
    Ok(buffer.bytes)
}

fn is_gzip(headers: &HeaderMap) -> Result<bool, Problem> {
    let mut gzip = false;
    for value in headers.get_all(CONTENT_ENCODING) {
        match value.as_bytes().trim_ascii().to_ascii_lowercase().as_slice() {
            b"" | b"identity" => {}
            b"gzip" | b"x-gzip" if !gzip => gzip = true,
            _ => {
                let message = "Content-Encoding must be a single value, either gzip or identity";
                return Err(Problem::unsupported_media_type(message));
            }
        }
    }
    Ok(gzip)
}

/// Decompresses a gzip body in chunks, so that a decompression bomb cannot exhaust memory.
async fn decompress(
    bytes: &[u8],
    mut buffer: LimitedBuffer<impl Fn(usize) -> Result<(), Problem>>,
) -> Result<Vec<u8>, Problem> {
    let mut decoder = MultiGzDecoder::new(bytes);
    loop {
        let mut chunk = Vec::new();
        let bytes_read = decoder.by_ref().take(DECOMPRESS_CHUNK_BYTES).read_to_end(&mut chunk);
        match bytes_read.map_err(|_| {
            Problem::malformed(
                "Content-Encoding is gzip, but the request body is not valid gzip data",
            )
        })? {
            0 => return Ok(buffer.bytes),
            _ => buffer.push(&chunk)?,
        }
        tokio::task::yield_now().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::response::IntoResponse;
    use futures_util::stream::{self, StreamExt};

    #[tokio::test]
    async fn byte_order_mark_is_removed() {
        let request = Request::new(Body::from("\u{feff}{}"));
        assert_eq!(read(request, 100, |_| Ok(())).await.ok(), Some(Bytes::from("{}")));
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_body_returns_408_and_aborted_body_400() {
        let first_chunk = || stream::iter([Ok::<_, std::io::Error>("{")]);
        let stalled_body = Body::from_stream(first_chunk().chain(stream::pending()));
        let reset = std::io::Error::from(std::io::ErrorKind::ConnectionReset);
        let aborted_body = Body::from_stream(first_chunk().chain(stream::iter([Err(reset)])));
        for (body, status) in [(stalled_body, 408), (aborted_body, 400)] {
            let problem =
                read(Request::new(body), 100, |_| Ok(())).await.expect_err("no whole body");
            assert_eq!(problem.into_response().status(), status);
        }
    }
}
