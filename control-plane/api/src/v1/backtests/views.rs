//! Converts backtest reports to API responses.

use crate::Timestamp as ApiTimestamp;
use hyperverge_api_types as types;
use hyperverge_control_core::backtest::{
    OutageComparison, Difference, Outage, NotificationRecord, BacktestParams, Report, count_differences,
};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::monitor::MonitorSpec;

pub(super) fn view(id: MonitorId, question: &BacktestParams, report: Report) -> types::Backtest {
    let Report { summary, proposed, current: present, actual: sent, input_stats: read, caveats: unknown, .. } = report;
    types::Backtest {
        monitor: types::BacktestMonitor { id: id.as_uuid(), name: question.current.name.clone() },
        from: ApiTimestamp::from(question.from),
        to: ApiTimestamp::from(question.until),
        summary,
        proposed: line(&question.proposed, proposed),
        present: line(&question.current, present),
        sent: types::RealOutages {
            paged: paged(&sent),
            outages: sent.into_iter().map(outage).collect(),
        },
        against_sent: comparison(report.compared_to_actual),
        against_present: comparison(report.compared_to_current),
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
    outages.iter().filter(|outage| outage.first_notified_at().is_some()).count()
}

fn comparison(items: Vec<OutageComparison>) -> types::BacktestComparison {
    types::BacktestComparison {
        same: count_differences(&items, Difference::Same),
        saved: count_differences(&items, Difference::Saved),
        new: count_differences(&items, Difference::New),
        missed: count_differences(&items, Difference::Missed),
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
        pages: outage.notifications.into_iter().map(notification).collect(),
        acknowledged: outage.acknowledged,
    }
}

fn notification(page: NotificationRecord) -> types::OutageNotification {
    types::OutageNotification {
        at: ApiTimestamp::from(page.at),
        kind: page.kind.as_str().to_owned(),
        opening_included: page.opening_included,
        scope: page.scope.into(),
        regions: page.regions,
    }
}

fn difference(line: OutageComparison) -> types::BacktestDifference {
    types::BacktestDifference {
        difference: line.difference.into(),
        proposed: line.proposed,
        other: line.baseline,
        first_failed_at: ApiTimestamp::from(line.first_failed_at),
        proposed_delay_ms: line.proposed_delay.map(TimeDelta::as_millis),
        other_delay_ms: line.baseline_delay.map(TimeDelta::as_millis),
        why: line.reason,
    }
}
