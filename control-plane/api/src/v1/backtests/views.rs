//! Converts backtest reports to API responses.

use crate::Timestamp as ApiTimestamp;
use hyperverge_api_types as types;
use hyperverge_control_core::backtest::{
    Compared, Difference, Outage, Page, Question, Report, count,
};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::monitor::MonitorSpec;

pub(super) fn view(id: MonitorId, question: &Question, report: Report) -> types::Backtest {
    let Report { summary, proposed, present, sent, read, unknown, .. } = report;
    types::Backtest {
        monitor: types::BacktestMonitor { id: id.as_uuid(), name: question.present.name.clone() },
        from: ApiTimestamp::from(question.from),
        to: ApiTimestamp::from(question.until),
        summary,
        proposed: line(&question.proposed, proposed),
        present: line(&question.present, present),
        sent: types::RealOutages {
            paged: paged(&sent),
            outages: sent.into_iter().map(outage).collect(),
        },
        against_sent: comparison(report.against_sent),
        against_present: comparison(report.against_present),
        read: types::BacktestInput {
            results: read.results,
            bursts: read.confirmations,
            missed_ranges: read.missed_ranges,
            undated: read.undated,
        },
        unknown,
    }
}

fn line(spec: &MonitorSpec, outages: Vec<Outage>) -> types::PolicyOutages {
    types::PolicyOutages {
        policy: spec.policy.clone().into(),
        regions: spec.regions.clone(),
        paged: paged(&outages),
        outages: outages.into_iter().map(outage).collect(),
    }
}

fn paged(outages: &[Outage]) -> usize {
    outages.iter().filter(|outage| outage.paged_at().is_some()).count()
}

fn comparison(items: Vec<Compared>) -> types::BacktestComparison {
    types::BacktestComparison {
        same: count(&items, Difference::Same),
        saved: count(&items, Difference::Saved),
        new: count(&items, Difference::New),
        missed: count(&items, Difference::Missed),
        items: items.into_iter().map(difference).collect(),
    }
}

fn outage(outage: Outage) -> types::Outage {
    types::Outage {
        opened_at: ApiTimestamp::from(outage.opened_at),
        resolved_at: outage.resolved_at.map(ApiTimestamp::from),
        first_failed_at: ApiTimestamp::from(outage.first_failed_at),
        verdict: outage.verdict.into(),
        scope: outage.scope.into(),
        cause: outage.cause,
        regions: outage.regions,
        summary: outage.summary,
        pages: outage.pages.into_iter().map(notification).collect(),
        acknowledged: outage.acknowledged,
    }
}

fn notification(page: Page) -> types::OutageNotification {
    types::OutageNotification {
        at: ApiTimestamp::from(page.at),
        kind: page.kind.as_str().to_owned(),
        opening_included: page.opening_included,
        scope: page.scope.into(),
        regions: page.regions,
    }
}

fn difference(line: Compared) -> types::BacktestDifference {
    types::BacktestDifference {
        difference: line.difference.into(),
        proposed: line.proposed,
        other: line.other,
        first_failed_at: ApiTimestamp::from(line.first_failed_at),
        proposed_delay_ms: line.proposed_delay_ms.map(TimeDelta::as_millis),
        other_delay_ms: line.other_delay_ms.map(TimeDelta::as_millis),
        why: line.why,
    }
}
