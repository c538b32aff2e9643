//! Converts backtest reports to API responses.

use crate::Timestamp as ApiTimestamp;
use hyperverge_api_types as types;
use hyperverge_control_core::backtest::{
    BacktestParams, Difference, NotificationRecord, Outage, OutageComparison, Report,
    count_differences,
};
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_protocol::monitor::MonitorSpec;

pub(super) fn to_response(
    id: MonitorId,
    params: &BacktestParams,
    report: Report,
) -> types::Backtest {
    let Report { summary, proposed, current, actual, input_stats, caveats, .. } = report;
    types::Backtest {
        monitor: types::BacktestMonitor { id: id.as_uuid(), name: params.current.name.clone() },
        from: ApiTimestamp::from(params.from),
        to: ApiTimestamp::from(params.until),
        summary,
        proposed: convert_policy_outages(&params.proposed, proposed),
        present: convert_policy_outages(&params.current, current),
        sent: types::RealOutages {
            paged: count_notified(&actual),
            outages: actual.into_iter().map(convert_outage).collect(),
        },
        against_sent: convert_comparison(report.compared_to_actual),
        against_present: convert_comparison(report.compared_to_current),
        read: types::BacktestInput {
            results: input_stats.results,
            bursts: input_stats.confirmations,
            missed_ranges: input_stats.missed_ranges,
            undated: input_stats.undated,
        },
        unknown: caveats,
    }
}

fn convert_policy_outages(spec: &MonitorSpec, outages: Vec<Outage>) -> types::PolicyOutages {
    types::PolicyOutages {
        policy: spec.policy.clone().into(),
        regions: spec.regions.clone(),
        paged: count_notified(&outages),
        outages: outages.into_iter().map(convert_outage).collect(),
    }
}

fn count_notified(outages: &[Outage]) -> usize {
    outages.iter().filter(|outage| outage.first_notified_at().is_some()).count()
}

fn convert_comparison(items: Vec<OutageComparison>) -> types::BacktestComparison {
    types::BacktestComparison {
        same: count_differences(&items, Difference::Same),
        saved: count_differences(&items, Difference::Saved),
        new: count_differences(&items, Difference::New),
        missed: count_differences(&items, Difference::Missed),
        items: items.into_iter().map(convert_difference).collect(),
    }
}

fn convert_outage(outage: Outage) -> types::Outage {
    types::Outage {
        opened_at: ApiTimestamp::from(outage.opened_at),
        resolved_at: outage.resolved_at.map(ApiTimestamp::from),
        first_failed_at: ApiTimestamp::from(outage.first_failed_at),
        verdict: outage.verdict.into(),
        scope: outage.scope.into(),
        cause: outage.cause,
        regions: outage.regions,
        summary: outage.summary,
        pages: outage.notifications.into_iter().map(convert_notification).collect(),
        acknowledged: outage.acknowledged,
    }
}

fn convert_notification(notification: NotificationRecord) -> types::OutageNotification {
    types::OutageNotification {
        at: ApiTimestamp::from(notification.at),
        kind: notification.kind.as_str().to_owned(),
        opening_included: notification.opening_included,
        scope: notification.scope.into(),
        regions: notification.regions,
    }
}

fn convert_difference(item: OutageComparison) -> types::BacktestDifference {
    types::BacktestDifference {
        difference: item.difference.into(),
        proposed: item.proposed,
        other: item.baseline,
        first_failed_at: ApiTimestamp::from(item.first_failed_at),
        proposed_delay_ms: item.proposed_delay.map(TimeDelta::as_millis),
        other_delay_ms: item.baseline_delay.map(TimeDelta::as_millis),
        why: item.reason,
    }
}
