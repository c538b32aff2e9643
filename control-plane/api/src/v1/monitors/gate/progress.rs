//! The answer to a test: all at once, or line by line as its monitors end.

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

/// A monitor whose agents were asked.
pub(super) struct Waiting {
    /// The id of its trial.
    pub(super) id: TrialId,
    pub(super) item: TestedMonitor,
    pub(super) quorum: Quorum,
    pub(super) trace_url: Option<String>,
    /// Regions without an agent that can check it.
    pub(super) missing: Vec<MissingRegion>,
}

/// A running test.
pub(super) struct Progress {
    pub(super) api: Api,
    pub(super) organisation: OrganisationId,
    pub(super) test_id: TrialId,
    pub(super) total: usize,
    /// Those that the client has not got yet.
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

    /// Waits until monitors have ended, but not for long.
    async fn next(&mut self) -> Result<TestResult, Problem> {
        let began = clock::monotonic();
        while self.ended.is_empty() && began.elapsed() < TEST_LINE {
            tokio::time::sleep(TEST_POLL).await;
            let mut tx = self.api.shared.store.read().await?;
            let now = tx.now().await?;
            let open = trials::unanswered(&mut tx, self.organisation, self.test_id, now).await?;
            let ended: Vec<_> =
                self.waiting.extract_if(.., |one| !open.contains(&one.id)).collect();
            for Waiting { id, item, quorum, trace_url, missing } in ended {
                let answers = trials::answers(&mut tx, self.organisation, id).await?;
                let check = Some(view(quorum, trace_url.as_deref(), missing, answers, true));
                self.ended.push(TestedMonitor { check, ..item });
            }
        }
        Ok(TestResult { total: self.total, items: std::mem::take(&mut self.ended) })
    }
}
