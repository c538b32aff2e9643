//! Tests how open incidents affect a status page.

use crate::fixtures::open_outage;
use crate::units::{ms, ts};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::incident::Incident;
use hyperverge_control_core::status_page::{
    Component, ComponentGroup, ComponentStateOverride, StatusMonitorData, StatusPage,
    build_snapshot,
};
use hyperverge_control_core::uptime::{CorrectionKind, ManualCorrection, MonitorHistory, Timeline};

#[test]
fn outage_that_is_detected_late_does_not_turn_page_green() {
    let component = Component {
        name: "Shop".into(),
        monitors: vec!["shop".into()],
        state: ComponentStateOverride::Automatic,
        show_warnings: false,
    };
    let groups = vec![ComponentGroup { name: "All".into(), components: vec![component] }];
    let page = StatusPage { groups, ..StatusPage::default() };
    let since = ts(1_800_000_000_000);
    let changes = [(since - ms(600_000), Some(Verdict::Up)), (since, Some(Verdict::Down))];
    let headline = |detection_ms, age_ms| {
        let incident = Incident { opened_at: since + ms(detection_ms), ..open_outage(since) };
        let monitor = StatusMonitorData {
            verdict: Verdict::Down,
            since,
            is_paused: false,
            is_awaiting_run: false,
            is_deleted: false,
            evaluation: None,
            open_incidents: vec![incident],
            history: MonitorHistory {
                verdicts: Timeline::from_verdicts(&changes),
                ..MonitorHistory::default()
            },
        };
        let monitors = [("shop".to_owned(), monitor)].into();
        build_snapshot(&page, &monitors, Vec::new(), since + ms(age_ms)).headline
    };

    assert_eq!(headline(61_000, 119_000), "All systems operational");
    assert_eq!(headline(97_000, 119_000), "Status is currently unavailable");
    assert_eq!(headline(97_000, 120_000), "Outage affecting Shop");
}

#[test]
fn exclusion_covers_the_last_fraction_of_a_second_of_an_outage() {
    let changes = [(0, Verdict::Up), (5_400, Verdict::Down), (51_700, Verdict::Up)];
    let verdicts = Timeline::from_verdicts(&changes.map(|(at, verdict)| (ts(at), Some(verdict))));
    for (end, downtime) in [(51_000, 0), (50_000, 1_700), (51_200, 500)] {
        let correction = ManualCorrection {
            id: Default::default(),
            kind: CorrectionKind::Exclude,
            time: ts(5_000)..ts(end),
            reason: String::new(),
        };
        let history = MonitorHistory {
            verdicts: verdicts.clone(),
            corrections: vec![correction],
            ..MonitorHistory::default()
        };
        assert_eq!(history.corrected_timeline().time_spent(ts(0)..ts(60_000)).down, ms(downtime));
    }
}
