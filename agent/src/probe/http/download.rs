//! Downloads a certificate revocation list, under the same rules as a check's request.

use super::exchange::Exchange;
use super::{HttpProbe, Session};
use crate::probe::deadline::{Deadline, with_deadline};
use crate::probe::failure::Failure;
use crate::probe::limits::{CRL_DOWNLOAD_TIMEOUT, LARGE_DOWNLOAD_BYTES, MAX_CRL_BYTES};
use crate::probe::{CheckId, Probe, ProbeContext};
use ::http::header::CONTENT_LENGTH;
use ::http::response::Parts;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Reason;
use tokio::sync::{Mutex, MutexGuard};

/// Keeps more than one large body from being in memory.
static LARGE_DOWNLOAD: Mutex<()> = Mutex::const_new(());

/// A response body, exactly as it was sent.
#[derive(Debug, Default)]
pub(in crate::probe) struct Download {
    body: Vec<u8>,
    large_download: Option<MutexGuard<'static, ()>>,
}

pub(in crate::probe) async fn download(
    context: &ProbeContext,
    url: &str,
) -> Result<Box<Download>, Failure> {
    let mut spec = MonitorSpec::http("download", url);
    spec.http.identify = false;
    let probe = HttpProbe::prepare(context, &spec)?;
    let check = CheckId { monitor_name: "", region: "", slot: 0, trace: None };
    let mut session = Session::default();
    session.download = Some(Box::default());
    let output = with_deadline!(Span(CRL_DOWNLOAD_TIMEOUT), |deadline, observation| {
        probe.send(context, &check, None, &mut session, &mut deadline, &mut observation).await
    });
    output.result.map(|()| session.download.unwrap_or_default())
}

impl Download {
    pub(in crate::probe) fn body(&self) -> &[u8] {
        &self.body
    }

    pub(super) async fn read(
        &mut self,
        exchange: &mut Exchange<'_>,
        head: &Parts,
        deadline: &mut Deadline<'_>,
    ) -> Result<(), Failure> {
        let length = head.headers.get(CONTENT_LENGTH).and_then(|value| value.to_str().ok());
        self.make_room(length.and_then(|length| length.parse().ok()).unwrap_or(0)).await?;
        exchange.raise_body_limit(MAX_CRL_BYTES as u64);
        while let Some(chunk) = exchange.next_chunk(deadline).await? {
            self.make_room(self.body.len() + chunk.len()).await?;
            self.body.extend_from_slice(&chunk);
        }
        Ok(())
    }

    async fn make_room(&mut self, bytes: usize) -> Result<(), Failure> {
        if bytes > MAX_CRL_BYTES {
            let message = format!("the list is larger than {MAX_CRL_BYTES} bytes");
            return Err(Failure::unsupported(Reason::BodyTooLarge, message));
        }
        if bytes > LARGE_DOWNLOAD_BYTES && self.large_download.is_none() {
            self.large_download = Some(LARGE_DOWNLOAD.lock().await);
            // Growing would copy the body, whereas unused pages cost nothing.
            self.body.reserve_exact(MAX_CRL_BYTES - self.body.len());
        }
        Ok(())
    }
}
