//! Collects deployment test results, either as a single response or as an NDJSON stream as monitors
//! finish.

use crate::limits::{TEST_LINE, TEST_POLL};
use crate::v1::monitors::asked::view;
use crate::{Api, Problem};
use axum::body::Body;
use futures_util::stream;
use hyperverge_api_types::{MissingRegion, TestResult, TestedMonitor};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{OrganisationId, TrialId};
use hyperverge_control_store::trials;
use hyperverge_protocol::monitor::Quorum;

/// A monitor under test that is waiting for results from agents.
pub(super) struct Waiting {
    /// The test run ID.
    pub(super) id: TrialId,
    pub(super) item: TestedMonitor,
    pub(super) quorum: Quorum,
    pub(super) trace_url: Option<String>,
    /// Regions with no agent able to run the check.
    pub(super) missing: Vec<MissingRegion>,
}

/// The state of a running deployment test.
pub(super) struct Progress {
    pub(super) api: Api,
    pub(super) organisation: OrganisationId,
    pub(super) test_id: TrialId,
    pub(super) total: usize,
    /// Finished monitors that have not yet been sent to the client.
    pub(super) ended: Vec<TestedMonitor>,
    pub(super) waiting: Vec<Waiting>,
}

impl Progress {
    pub(super) async fn all(mut self) -> Result<TestResult, Problem> {
        let mut items = Vec::new();
        while items.len() < self.total {
            items.extend(self.next().await?.items);
        }
        Ok(TestResult { total: self.total, items })
    }

    pub(super) fn lines(self) -> Body {
        Body::from_stream(stream::try_unfold(self, |mut progress| async move {
            if progress.ended.is_empty() && progress.waiting.is_empty() {
                return Ok(None);
            }
            let unread = |_| std::io::Error::other("the answers cannot be read");
            let line = serde_json::to_string(&progress.next().await.map_err(unread)?)?;
            Ok::<_, std::io::Error>(Some((line + "\n", progress)))
        }))
    }

    /// Waits for the next batch of finished monitors. Returns an empty batch after a short timeout.
    async fn next(&mut self) -> Result<TestResult, Problem> {
        let began = clock::monotonic();
        while self.ended.is_empty() && began.elapsed() < TEST_LINE {
            tokio::time::sleep(TEST_POLL).await;
            let mut tx = self.api.shared.store.read().await?;
            let now = tx.now().await?;
            let open = trials::list_pending(&mut tx, self.organisation, self.test_id, now).await?;
            let ended: Vec<_> =
                self.waiting.extract_if(.., |one| !open.contains(&one.id)).collect();
            for Waiting { id, item, quorum, trace_url, missing } in ended {
                let answers = trials::list_results(&mut tx, self.organisation, id).await?;
                let check = Some(view(quorum, trace_url.as_deref(), missing, answers, true));
                self.ended.push(TestedMonitor { check, ..item });
            }
        }
        Ok(TestResult { total: self.total, items: std::mem::take(&mut self.ended) })
    }
}
