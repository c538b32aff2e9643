//! The answer of a backtest.

use crate::api::Timestamp;
use hyperverge_control_core::backtest::{
    Compared, Difference, Outage, Page, Question, Report, count,
};
use hyperverge_protocol::monitor::{MonitorSpec, Policy};
use serde::Serialize;
use uuid::Uuid;

/// The outages and notifications of a proposed policy, compared with the real ones.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Backtest)]
pub(super) struct BacktestView {
    monitor: BacktestMonitorView,
    from: Timestamp,
    to: Timestamp,
    /// The result in one sentence.
    summary: String,
    /// The outages with the proposed policy.
    proposed: BacktestLineView,
    /// The outages with the present policy, from the same results.
    present: BacktestLineView,
    /// The real incidents, with the notifications that were sent.
    sent: SentLineView,
    /// Compares the proposed policy with the notifications that were sent.
    against_sent: ComparisonView,
    /// Compares the proposed policy with the present one, for the same results.
    against_present: ComparisonView,
    read: ReadView,
    /// What the backtest cannot know, in sentences.
    unknown: Vec<String>,
}

/// The tested monitor.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = BacktestMonitor)]
struct BacktestMonitorView {
    id: Uuid,
    name: String,
}

/// The outages with one policy.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = BacktestLine)]
struct BacktestLineView {
    policy: Policy,
    regions: Vec<String>,
    /// The number of outages with a notification.
    paged: usize,
    outages: Vec<OutageView>,
}

/// The real incidents.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = SentLine)]
struct SentLineView {
    /// The number of incidents with a notification.
    paged: usize,
    outages: Vec<OutageView>,
}

/// An incident, or an outage that a policy would have found.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Outage)]
struct OutageView {
    opened_at: Timestamp,
    /// Null while it lasts.
    resolved_at: Option<Timestamp>,
    /// The start of the first failed check in the failing regions.
    first_failed_at: Timestamp,
    /// The worst verdict.
    verdict: &'static str,
    scope: &'static str,
    cause: Option<String>,
    /// All regions that failed during the outage.
    regions: Vec<String>,
    summary: String,
    pages: Vec<PageView>,
    acknowledged: bool,
}

/// A notification.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = BacktestPage)]
struct PageView {
    at: Timestamp,
    /// `opened`, `widened` or `resolved`.
    kind: &'static str,
    /// Whether one notification covers beginning and end, because the outage ended before it was
    /// sent.
    opening_included: bool,
    scope: &'static str,
    /// The regions that failed at that time.
    regions: Vec<String>,
}

/// Compares the notifications of the proposed policy with others.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = BacktestComparison)]
struct ComparisonView {
    /// Notifications that both send.
    same: usize,
    /// Notifications that the proposed policy does not send, and that nobody needs.
    saved: usize,
    /// Notifications that only the proposed policy sends.
    new: usize,
    /// Notifications that the proposed policy does not send, although every region with data failed
    /// or somebody acknowledged the incident.
    missed: usize,
    items: Vec<ComparedView>,
}

/// One notification of either side, or of both.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = BacktestDifference)]
struct ComparedView {
    /// `same`, `saved`, `new` or `missed`.
    difference: &'static str,
    /// Its position in `proposed.outages`, from 0.
    proposed: Option<usize>,
    /// Its position in the other `outages`, from 0.
    other: Option<usize>,
    /// The start of the first failed check.
    first_failed_at: Timestamp,
    /// Time from there to the notification with the proposed policy, in milliseconds.
    proposed_delay_ms: Option<i64>,
    /// Time from there to the other notification, in milliseconds.
    other_delay_ms: Option<i64>,
    why: String,
}

/// The data that the backtest read.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = BacktestRead)]
struct ReadView {
    /// The number of results, including confirmation checks.
    results: u64,
    /// The number of confirmation checks.
    bursts: u64,
    /// The number of time ranges without the planned checks.
    missed_ranges: u64,
    /// The number of ignored results, whose time is not known.
    undated: u64,
}

impl BacktestView {
    pub(super) fn new(id: Uuid, question: &Question, report: Report) -> Self {
        let Report { summary, proposed, present, sent, read, unknown, .. } = report;
        Self {
            monitor: BacktestMonitorView { id, name: question.present.name.clone() },
            from: Timestamp(question.from),
            to: Timestamp(question.until),
            summary,
            proposed: line(&question.proposed, proposed),
            present: line(&question.present, present),
            sent: SentLineView {
                paged: paged(&sent),
                outages: sent.into_iter().map(OutageView::from).collect(),
            },
            against_sent: comparison(report.against_sent),
            against_present: comparison(report.against_present),
            read: ReadView {
                results: read.results,
                bursts: read.confirmations,
                missed_ranges: read.missed_ranges,
                undated: read.undated,
            },
            unknown,
        }
    }
}

fn line(spec: &MonitorSpec, outages: Vec<Outage>) -> BacktestLineView {
    BacktestLineView {
        policy: spec.policy.clone(),
        regions: spec.regions.clone(),
        paged: paged(&outages),
        outages: outages.into_iter().map(OutageView::from).collect(),
    }
}

fn paged(outages: &[Outage]) -> usize {
    outages.iter().filter(|outage| outage.paged_at().is_some()).count()
}

fn comparison(items: Vec<Compared>) -> ComparisonView {
    ComparisonView {
        same: count(&items, Difference::Same),
        saved: count(&items, Difference::Saved),
        new: count(&items, Difference::New),
        missed: count(&items, Difference::Missed),
        items: items.into_iter().map(ComparedView::from).collect(),
    }
}

impl From<Outage> for OutageView {
    fn from(outage: Outage) -> Self {
        Self {
            opened_at: Timestamp(outage.opened_at),
            resolved_at: outage.resolved_at.map(Timestamp),
            first_failed_at: Timestamp(outage.first_failed_at),
            verdict: outage.verdict.as_str(),
            scope: outage.scope.as_str(),
            cause: outage.cause,
            regions: outage.regions,
            summary: outage.summary,
            pages: outage.pages.into_iter().map(PageView::from).collect(),
            acknowledged: outage.acknowledged,
        }
    }
}

impl From<Page> for PageView {
    fn from(page: Page) -> Self {
        Self {
            at: Timestamp(page.at),
            kind: page.kind.as_str(),
            opening_included: page.opening_included,
            scope: page.scope.as_str(),
            regions: page.regions,
        }
    }
}

impl From<Compared> for ComparedView {
    fn from(line: Compared) -> Self {
        Self {
            difference: line.difference.as_str(),
            proposed: line.proposed,
            other: line.other,
            first_failed_at: Timestamp(line.first_failed_at),
            proposed_delay_ms: line.proposed_delay_ms,
            other_delay_ms: line.other_delay_ms,
            why: line.why,
        }
    }
}
