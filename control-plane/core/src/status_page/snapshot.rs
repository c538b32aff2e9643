//! Computes the content of a status page at a point in time.

use super::live_state::component_state;
use super::{
    Component, ComponentStateOverride, Impact, Post, PostKind, StatusMonitorData, StatusPage,
};
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{ManualCorrection, MonitorHistory, State, Timeline};
use crate::words::string_enum;
use std::collections::BTreeMap;
use std::ops::Range;

/// Number of days of history that a page shows, including today.
pub const HISTORY_DAYS: i64 = 90;
const DAY: TimeDelta = TimeDelta::from_days(1);

/// The displayed state of a component.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ComponentState {
    Up,
    Degraded,
    Disrupted,
    Maintenance,
    Unknown,
    /// All of the component's monitors are paused. It doesn't affect the page's overall status.
    Paused,
}
string_enum!(
    ComponentState,
    "component status",
    Up = "up",
    Degraded = "degraded",
    Disrupted = "disrupted",
    Maintenance = "maintenance",
    Unknown = "unknown",
    Paused = "paused"
);

impl From<Impact> for ComponentState {
    fn from(impact: Impact) -> Self {
        match impact {
            Impact::Degraded => Self::Degraded,
            Impact::Disrupted => Self::Disrupted,
        }
    }
}

impl ComponentState {
    /// Returns the label shown to visitors.
    pub fn label(self) -> &'static str {
        match self {
            Self::Up => "Operational",
            Self::Degraded => "Degraded performance",
            Self::Disrupted => "Outage",
            Self::Maintenance => "Under maintenance",
            Self::Unknown => "No data",
            Self::Paused => "Paused",
        }
    }
}

/// A component's availability on one UTC day, as fractions of the time with data.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct DailyUptime {
    /// The start of the day.
    pub starts_at: Timestamp,
    /// Whether the day has no data.
    pub is_unknown: bool,
    pub down_fraction: f64,
    pub degraded_fraction: f64,
}

#[derive(Debug, Clone, PartialEq)]
pub struct ComponentStatus {
    pub name: String,
    pub state: ComponentState,
    /// Fraction of the time with data that isn't downtime.
    pub uptime: Option<f64>,
    /// The start of the data that `uptime` is based on.
    pub uptime_since: Option<Timestamp>,
    /// The uptime before manual corrections are applied.
    pub measured_uptime: Option<f64>,
    pub corrections: Vec<ManualCorrection>,
    pub days: Vec<DailyUptime>,
}

/// The content of a status page at one point in time.
#[derive(Debug, Clone, PartialEq)]
pub struct PageSnapshot {
    pub title: String,
    pub state: ComponentState,
    /// One-sentence summary of the overall status.
    pub headline: String,
    /// Group names and their components. Ungrouped components are listed under an empty name.
    pub groups: Vec<(String, Vec<ComponentStatus>)>,
    pub active_posts: Vec<Post>,
    /// Upcoming posts. Cancelled maintenance remains here until its scheduled end.
    pub scheduled_posts: Vec<Post>,
    /// Finished posts, most recent first.
    pub past_posts: Vec<Post>,
    /// When the snapshot was computed.
    pub generated_at: Timestamp,
}

impl PageSnapshot {
    /// Returns the posts that affect `component`, each with the range of days that it covers in the
    /// uptime bar.
    pub fn posts_for_component<'a>(
        &'a self,
        component: &'a ComponentStatus,
    ) -> impl Iterator<Item = (&'a Post, Range<i64>)> {
        let first_day_start = component.days.first().map_or(self.generated_at, |day| day.starts_at);
        let posts = self.active_posts.iter().chain(&self.past_posts);
        let posts =
            posts.filter(|post| post.components.contains(&component.name) && !post.is_cancelled());
        posts.filter_map(move |post| {
            let start = post.started_at();
            let end = Some(post.ended_at(self.generated_at).unwrap_or(self.generated_at))
                .filter(|end| *end >= start)?;
            let day_index = |at: Timestamp| (at - first_day_start).div_euclid(DAY);
            Some((post, day_index(start)..day_index((end - TimeDelta::MILLISECOND).max(start)) + 1))
        })
    }
}

/// Computes the page's content at `now`. `monitors` is keyed by name, and any monitor not in it is
/// treated as nonexistent.
pub fn build_snapshot(
    page: &StatusPage,
    monitors: &BTreeMap<String, StatusMonitorData>,
    posts: Vec<Post>,
    now: Timestamp,
) -> PageSnapshot {
    let (active_posts, inactive_posts): (Vec<_>, Vec<_>) =
        posts.into_iter().partition(|post| post.is_in_progress(now));
    let (mut scheduled_posts, mut past_posts): (Vec<_>, Vec<_>) =
        inactive_posts.into_iter().partition(|post| {
            post.ended_at(now).is_none() || (post.is_cancelled() && post.ends_at > Some(now))
        });
    past_posts.sort_by_key(|post| std::cmp::Reverse(post.starts_at));
    scheduled_posts.sort_by_key(|post| post.starts_at);
    let component_status = |component: &Component| {
        let all_monitors: Vec<&StatusMonitorData> =
            component.monitors.iter().filter_map(|name| monitors.get(name)).collect();
        let live_monitors: Vec<&StatusMonitorData> =
            all_monitors.iter().copied().filter(|monitor| !monitor.is_deleted).collect();

        let outage_delay = page.appearance.outage_delay();
        let monitored_state = component_state(component, &live_monitors, outage_delay, now);
        let state = displayed_state(component, monitored_state, &active_posts);

        let [corrected_timeline, measured_timeline] =
            [MonitorHistory::corrected_timeline, MonitorHistory::measured_timeline].map(
                |timeline| {
                    Timeline::merge_worst(&Vec::from_iter(
                        all_monitors.iter().map(|monitor| timeline(&monitor.history)),
                    ))
                },
            );
        let public_timeline = Timeline::merge_worst(&Vec::from_iter(
            all_monitors
                .iter()
                .map(|monitor| monitor.public_timeline(component, outage_delay, now)),
        ));
        let first_day_start = now.floor(DAY) - (HISTORY_DAYS - 1) * DAY;
        let day_starts = (0..HISTORY_DAYS).map(|day| first_day_start + day * DAY);

        ComponentStatus {
            name: component.name.clone(),
            state,
            uptime: corrected_timeline.time_spent(first_day_start..now).uptime(),
            uptime_since: first_data_at(&corrected_timeline, first_day_start..now),
            measured_uptime: measured_timeline.time_spent(first_day_start..now).uptime(),
            corrections: corrections_since(&all_monitors, first_day_start),
            days: day_starts
                .map(|at| {
                    daily_uptime(at..(at + DAY).min(now), &corrected_timeline, &public_timeline)
                })
                .collect(),
        }
    };
    let group_statuses =
        |group: &super::ComponentGroup| group.components.iter().map(component_status).collect();
    let groups: Vec<(String, Vec<ComponentStatus>)> =
        page.sections().iter().map(|group| (group.name.clone(), group_statuses(group))).collect();

    let (state, headline) = overall_status(&groups, &active_posts);
    PageSnapshot {
        title: page.title.clone(),
        state,
        headline,
        groups,
        active_posts,
        scheduled_posts,
        past_posts,
        generated_at: now,
    }
}

/// Applies a component's manual state and its active posts to the state that its monitors report.
fn displayed_state(
    component: &Component,
    monitored_state: ComponentState,
    active_posts: &[Post],
) -> ComponentState {
    // Ignore posts generated from maintenance windows. A window may cover only some monitors, and
    // its post must not hide an outage of the others.
    let posts = active_posts
        .iter()
        .filter(|post| !post.from_window && post.components.contains(&component.name));
    let in_maintenance = posts.clone().any(|post| post.kind == PostKind::Maintenance);

    let state_without_posts = match component.state {
        ComponentStateOverride::Automatic => monitored_state,
        // Without monitors, `up` is the component's normal state, so posts still apply.
        ComponentStateOverride::Up if component.monitors.is_empty() => ComponentState::Up,
        ComponentStateOverride::Up => return ComponentState::Up,
        ComponentStateOverride::Degraded => return ComponentState::Degraded,
        ComponentStateOverride::Disrupted => return ComponentState::Disrupted,
    };
    let state = if in_maintenance { ComponentState::Maintenance } else { state_without_posts };

    // A post about degraded performance must not hide an outage.
    if state == ComponentState::Disrupted {
        return state;
    }
    posts.filter_map(Post::impact).max().map_or(state, ComponentState::from)
}

/// Returns the earliest time in `range` that counts towards uptime.
fn first_data_at(timeline: &Timeline, range: Range<Timestamp>) -> Option<Timestamp> {
    let (span, _) = timeline.spans(range.clone()).find(|(_, state)| {
        matches!(state, State::Up | State::Degraded | State::PartlyDown(_) | State::Down)
    })?;
    Some(span.start.max(range.start))
}

/// Returns the monitors' corrections that end after `since`, deduplicated and sorted by start time.
fn corrections_since(monitors: &[&StatusMonitorData], since: Timestamp) -> Vec<ManualCorrection> {
    let recent_corrections = monitors
        .iter()
        .flat_map(|monitor| &monitor.history.corrections)
        .filter(|correction| correction.time.end > since);
    let sorted: BTreeMap<_, _> = recent_corrections
        .map(|correction| ((correction.time.start, correction.id), correction))
        .collect();
    sorted.into_values().cloned().collect()
}

/// `public` decides whether the day is marked. A marked day reports all of its downtime, so that it
/// agrees with history and reports.
fn daily_uptime(day: Range<Timestamp>, corrected: &Timeline, public: &Timeline) -> DailyUptime {
    let time = corrected.time_spent(day.clone());
    let public_time = public.time_spent(day.clone());
    let known_time = time.known_time();
    let fraction = |duration: TimeDelta| {
        if known_time > TimeDelta::ZERO {
            duration.as_millis() as f64 / known_time.as_millis() as f64
        } else {
            0.0
        }
    };
    DailyUptime {
        starts_at: day.start,
        is_unknown: known_time + time.maintenance == TimeDelta::ZERO,
        down_fraction: if public_time.down > TimeDelta::ZERO { fraction(time.down) } else { 0.0 },
        degraded_fraction: fraction(public_time.degraded),
    }
}

fn overall_status(
    groups: &[(String, Vec<ComponentStatus>)],
    active_posts: &[Post],
) -> (ComponentState, String) {
    let all_components = || groups.iter().flat_map(|(_, components)| components);
    let components =
        || all_components().filter(|component| component.state != ComponentState::Paused);
    let names_in_state = |state| {
        components()
            .filter(move |component| component.state == state)
            .map(|component| component.name.as_str())
    };
    let in_maintenance: Vec<&str> = names_in_state(ComponentState::Maintenance).collect();
    let describe = |impact: Impact| {
        let state = ComponentState::from(impact);
        let names: Vec<&str> = names_in_state(state).collect();
        let headline = match summarise_names(&names, components().count()) {
            Some(names) => format!("{} affecting {names}", state.label()),
            // An incident affects the page's status even if it isn't linked to any component.
            None => active_posts.iter().find(|post| post.impact() == Some(impact))?.title.clone(),
        };
        Some((state, headline))
    };

    let disruption = describe(Impact::Disrupted).or_else(|| describe(Impact::Degraded));
    disruption.unwrap_or_else(|| match in_maintenance.as_slice() {
        [name] => (ComponentState::Maintenance, format!("Maintenance in progress: {name}")),
        [_, ..] => (ComponentState::Maintenance, "Maintenance in progress".to_owned()),
        _ if components().next().is_none() && all_components().next().is_some() => {
            (ComponentState::Paused, "Monitoring is paused".to_owned())
        }
        _ if components().all(|component| component.state == ComponentState::Unknown) => {
            (ComponentState::Unknown, "Status is currently unavailable".to_owned())
        }
        _ => status_without_disruption(&components().collect::<Vec<_>>()),
    })
}

/// Returns the state and headline when nothing is disrupted or under maintenance.
fn status_without_disruption(components: &[&ComponentStatus]) -> (ComponentState, String) {
    let unknown_components =
        components.iter().filter(|component| component.state == ComponentState::Unknown);
    let names = Vec::from_iter(unknown_components.map(|component| component.name.as_str()));
    match summarise_names(&names, components.len()) {
        Some(names) => (ComponentState::Unknown, format!("No data for {names}")),
        None => (ComponentState::Up, "All systems operational".to_owned()),
    }
}

/// Lists one or two components by name, or counts them if there are more.
fn summarise_names(names: &[&str], total: usize) -> Option<String> {
    match names.len() {
        0 => None,
        1 | 2 => Some(names.join(" and ")),
        count => Some(format!("{count} of {total} components")),
    }
}

#[cfg(test)]
mod tests {
    use super::super::{ComponentGroup, PostState, Update};
    use super::*;
    use crate::correlation::{FAILURE_RATE, RegionState, RegionView, Verdict, evaluate};
    use crate::ids::StatusPostId;
    use crate::time::units::{ms, ts};
    use hyperverge_protocol::monitor::Quorum;
    use hyperverge_protocol::outcome::Reason;
    use hyperverge_protocol::probes::domain;

    const DELAY: TimeDelta = TimeDelta::from_mins(2);
    const NOW: Timestamp = Timestamp::from_millis(1_800_000_000_000);

    fn monitor_with_verdict(verdict: Verdict, since: Timestamp) -> StatusMonitorData {
        let changes = [(since.min(NOW - 10 * DAY), Some(Verdict::Up)), (since, Some(verdict))];
        StatusMonitorData {
            verdict,
            since,
            is_paused: false,
            is_awaiting_run: false,
            is_deleted: false,
            evaluation: None,
            open_incidents: Vec::new(),
            history: MonitorHistory {
                verdicts: Timeline::from_verdicts(&changes),
                ..MonitorHistory::default()
            },
        }
    }

    fn test_page(state: ComponentStateOverride) -> StatusPage {
        let component = |name: &str, monitors: &[&str], state| Component {
            name: name.into(),
            monitors: monitors.iter().map(|name| (*name).to_owned()).collect(),
            state,
            show_warnings: false,
        };
        let components = vec![
            component("Shop", &["a", "b"], state),
            component("Mail", &[], ComponentStateOverride::Up),
        ];
        let groups = vec![ComponentGroup { name: "All".into(), components }];
        StatusPage { name: "acme".into(), title: "Acme".into(), groups, ..StatusPage::default() }
    }

    fn region_view(state: RegionState, reason: &str) -> RegionView {
        let reason = Some(reason.to_owned());
        RegionView {
            region: state.to_string(),
            region_id: None,
            state,
            since: None,
            reason,
            message: None,
            failure: None,
        }
    }

    #[test]
    fn unknown_monitor_with_failing_region_keeps_component_from_being_up() {
        let regions = vec![
            region_view(RegionState::Down, "status"),
            region_view(RegionState::Unknown, "silent"),
        ];
        let evaluation = Some(evaluate(regions, Quorum::Majority));
        let monitor =
            StatusMonitorData { evaluation, ..monitor_with_verdict(Verdict::Unknown, NOW - DAY) };
        let page = test_page(ComponentStateOverride::Automatic);
        assert_eq!(snapshot_with(&page, monitor, Vec::new()).headline, "No data for Shop");
    }

    #[test]
    fn component_is_degraded_by_partial_outage_but_not_slowness() {
        let slow_monitor = monitor_with_verdict(Verdict::Degraded, NOW);
        let view = region_view(RegionState::Degraded, FAILURE_RATE);
        let evaluation = Some(evaluate(vec![view], Quorum::Majority));
        let partly_failing_monitor = StatusMonitorData { evaluation, ..slow_monitor.clone() };
        let states = [&slow_monitor, &partly_failing_monitor]
            .map(|monitor| component_state(&Component::default(), &[monitor], DELAY, NOW));
        assert_eq!(states, [ComponentState::Up, ComponentState::Degraded]);
    }

    #[test]
    fn warnings_are_shown_on_request_except_for_expiry() {
        let domain_expiry = Reason::Of(&domain::EXPIRING);
        for (reason, show_warnings, expected) in [
            (Reason::Assertion, false, ComponentState::Up),
            (Reason::Assertion, true, ComponentState::Degraded),
            (Reason::Latency, true, ComponentState::Degraded),
            (Reason::CertificateDays, true, ComponentState::Up),
            (Reason::ChainDays, true, ComponentState::Up),
            (domain_expiry, true, ComponentState::Up),
        ] {
            let view = region_view(RegionState::Degraded, &reason.as_str());
            let evaluation = Some(evaluate(vec![view], Quorum::Majority));
            let mut monitor =
                StatusMonitorData { evaluation, ..monitor_with_verdict(Verdict::Degraded, NOW) };
            let component = Component { show_warnings, ..Component::default() };
            assert_eq!(
                component_state(&component, &[&monitor], DELAY, NOW),
                expected,
                "{reason:?}"
            );

            monitor.history.maintenance.push(NOW - DAY..NOW + DAY);
            let state = component_state(&component, &[&monitor], DELAY, NOW);
            assert_eq!(state, ComponentState::Maintenance);
        }
    }

    fn snapshot_with(
        page: &StatusPage,
        monitor: StatusMonitorData,
        posts: Vec<Post>,
    ) -> PageSnapshot {
        let healthy_monitor = monitor_with_verdict(Verdict::Up, NOW - 9 * DAY);
        build_snapshot(
            page,
            &[("a".to_owned(), monitor), ("b".to_owned(), healthy_monitor)].into(),
            posts,
            NOW,
        )
    }

    fn test_post(kind: PostKind, components: &[&str], state: PostState) -> Post {
        Post {
            id: StatusPostId::nil(),
            kind,
            title: "Payments fail".into(),
            components: components.iter().map(|name| (*name).to_owned()).collect(),
            starts_at: NOW - ms(60_000),
            ends_at: (kind == PostKind::Maintenance).then_some(NOW + ms(60_000)),
            updates: vec![Update {
                at: NOW - ms(50_000),
                state,
                text: "x".into(),
                cancelled: false,
                impact: None,
            }],
            from_window: false,
        }
    }

    #[test]
    fn component_is_disrupted_after_two_minute_outage() {
        let page = test_page(ComponentStateOverride::Automatic);
        for (since, headline) in [
            (NOW - ms(119_999), "All systems operational"),
            (NOW - ms(120_000), "Outage affecting Shop"),
        ] {
            assert_eq!(
                snapshot_with(&page, monitor_with_verdict(Verdict::Down, since), Vec::new())
                    .headline,
                headline
            );
        }
        assert_eq!(
            snapshot_with(&page, monitor_with_verdict(Verdict::Unknown, ts(0)), Vec::new())
                .headline,
            "No data for Shop"
        );
    }

    #[test]
    fn component_without_monitors_is_up_only_by_choice() {
        let mut page = test_page(ComponentStateOverride::Automatic);
        let headline = |page: &StatusPage| {
            snapshot_with(page, monitor_with_verdict(Verdict::Up, NOW - DAY), Vec::new()).headline
        };
        assert_eq!(headline(&page), "All systems operational");

        page.groups[0].components[1].state = ComponentStateOverride::Automatic;
        assert_eq!(headline(&page), "No data for Mail");

        page.groups.clear();
        assert_eq!(headline(&page), "Status is currently unavailable");
    }

    #[test]
    fn headline_reports_missing_monitors_and_missing_data() {
        let up_monitor = || monitor_with_verdict(Verdict::Up, NOW);
        let unknown_monitor = || monitor_with_verdict(Verdict::Unknown, NOW);
        let paused_monitor = || StatusMonitorData { is_paused: true, ..unknown_monitor() };
        for (monitors, headline) in [
            (vec![], "No data for Shop"),
            (vec![up_monitor()], "No data for Shop"),
            (vec![paused_monitor()], "No data for Shop"),
            (vec![unknown_monitor(), unknown_monitor()], "No data for Shop"),
            (vec![paused_monitor(), unknown_monitor()], "No data for Shop"),
            (vec![up_monitor(), unknown_monitor()], "No data for Shop"),
            (vec![monitor_with_verdict(Verdict::Down, NOW - DAY)], "Outage affecting Shop"),
            (vec![paused_monitor(), up_monitor()], "All systems operational"),
            (vec![paused_monitor(), paused_monitor()], "All systems operational"),
        ] {
            let monitors = ["a", "b"].map(str::to_owned).into_iter().zip(monitors).collect();
            let snapshot = build_snapshot(
                &test_page(ComponentStateOverride::Automatic),
                &monitors,
                Vec::new(),
                NOW,
            );
            assert_eq!(snapshot.headline, headline, "{monitors:?}");
        }
    }

    #[test]
    fn page_with_only_paused_components_is_not_up() {
        let mut page = test_page(ComponentStateOverride::Automatic);
        page.groups[0].components.truncate(1);
        let paused_monitor =
            StatusMonitorData { is_paused: true, ..monitor_with_verdict(Verdict::Up, NOW) };
        let monitors = ["a", "b"].map(|name| (name.to_owned(), paused_monitor.clone())).into();
        let snapshot = build_snapshot(&page, &monitors, Vec::new(), NOW);
        assert_eq!(snapshot.groups[0].1[0].state, ComponentState::Paused);
        assert_eq!(snapshot.headline, "Monitoring is paused");
    }

    #[test]
    fn component_is_not_up_without_proof() {
        use Verdict::{Down, Unknown, Up};
        let ago = |secs| NOW - TimeDelta::from_secs(secs);
        let monitor_with_history = |verdict, changes: &[(i64, Verdict)]| {
            let changes = Vec::from_iter(changes.iter().map(|(at, to)| (ago(*at), Some(*to))));
            let mut monitor = monitor_with_verdict(verdict, ago(10));
            monitor.history.verdicts = Timeline::from_verdicts(&changes).mark_unresolved_outages();
            monitor
        };
        let healthy_monitor = monitor_with_verdict(Up, NOW - DAY);

        let region_returned = monitor_with_history(Down, &[(900, Up), (600, Unknown), (10, Down)]);
        let results_stopped = monitor_with_history(Unknown, &[(900, Down), (10, Unknown)]);
        for monitor in [region_returned, results_stopped] {
            let state =
                component_state(&Component::default(), &[&monitor, &healthy_monitor], DELAY, NOW);
            assert_eq!(state, ComponentState::Unknown, "{monitor:?}");
        }
        let never_checked = monitor_with_history(Up, &[]);
        assert_eq!(
            component_state(&Component::default(), &[&never_checked], DELAY, NOW),
            ComponentState::Unknown
        );
    }

    #[test]
    fn manual_state_and_posts_override_monitors() {
        let down_monitor = || monitor_with_verdict(Verdict::Down, NOW - DAY);
        assert_eq!(
            snapshot_with(&test_page(ComponentStateOverride::Up), down_monitor(), Vec::new()).state,
            ComponentState::Up
        );

        let up_monitor = || monitor_with_verdict(Verdict::Up, NOW - DAY);
        let overridden_snapshot =
            snapshot_with(&test_page(ComponentStateOverride::Disrupted), up_monitor(), Vec::new());
        assert_eq!(overridden_snapshot.headline, "Outage affecting Shop");

        let page = test_page(ComponentStateOverride::Automatic);
        let incident = test_post(PostKind::Incident, &["Shop", "Mail"], PostState::Investigating);
        assert_eq!(
            snapshot_with(&page, up_monitor(), vec![incident]).headline,
            "Outage affecting Shop and Mail"
        );

        let resolved_post = test_post(PostKind::Incident, &["Shop"], PostState::Resolved);
        let snapshot = snapshot_with(&page, up_monitor(), vec![resolved_post]);
        assert_eq!((snapshot.state, snapshot.past_posts.len()), (ComponentState::Up, 1));

        let unlinked_incident = test_post(PostKind::Incident, &[], PostState::Identified);
        assert_eq!(
            snapshot_with(&page, up_monitor(), vec![unlinked_incident]).headline,
            "Payments fail"
        );

        let maintenance = test_post(PostKind::Maintenance, &["Mail"], PostState::Scheduled);
        let snapshot = snapshot_with(&page, up_monitor(), vec![maintenance]);
        assert_eq!(snapshot.headline, "Maintenance in progress: Mail");
    }

    #[test]
    fn degraded_post_does_not_hide_an_outage() {
        let page = test_page(ComponentStateOverride::Automatic);
        let outage = test_post(PostKind::Incident, &["Shop"], PostState::Investigating);
        let mut slowdown = outage.clone();
        slowdown.updates[0].impact = Some(Impact::Degraded);
        let unlinked = Post { components: Vec::new(), ..slowdown.clone() };

        for (verdict, posts, expected) in [
            (Verdict::Up, vec![slowdown.clone()], ComponentState::Degraded),
            (Verdict::Up, vec![unlinked], ComponentState::Degraded),
            (Verdict::Up, vec![outage, slowdown.clone()], ComponentState::Disrupted),
            (Verdict::Down, vec![slowdown], ComponentState::Disrupted),
        ] {
            let snapshot = snapshot_with(&page, monitor_with_verdict(verdict, NOW - DAY), posts);
            assert_eq!(snapshot.state, expected, "{verdict:?}: {:?}", snapshot.active_posts);
        }
    }

    #[test]
    fn maintenance_announcement_does_not_hide_other_outages() {
        let maintenance = test_post(PostKind::Maintenance, &["Shop"], PostState::Scheduled);
        let posts = vec![Post { from_window: true, ..maintenance }];
        let snapshot = snapshot_with(
            &test_page(ComponentStateOverride::Automatic),
            monitor_with_verdict(Verdict::Down, NOW - DAY),
            posts,
        );
        assert_eq!(snapshot.headline, "Outage affecting Shop");
    }

    #[test]
    fn outage_outlasting_maintenance_is_shown_without_delay() {
        for (end, state) in
            [(NOW - ms(1), ComponentState::Disrupted), (NOW - ms(40_000), ComponentState::Up)]
        {
            let mut down_monitor = monitor_with_verdict(Verdict::Down, NOW - ms(35_000));
            down_monitor.history.maintenance.push(NOW - DAY..end);
            assert_eq!(component_state(&Component::default(), &[&down_monitor], DELAY, NOW), state);
        }
    }

    #[test]
    fn uptime_bar_hides_warnings_and_brief_outages() {
        let mut page = test_page(ComponentStateOverride::Automatic);
        for (verdict, age, show_warnings, expected) in [
            (Verdict::Down, ms(119_999), false, (false, false)),
            (Verdict::Down, DELAY, false, (true, false)),
            (Verdict::Degraded, DELAY, false, (false, false)),
            (Verdict::Degraded, DELAY, true, (false, true)),
        ] {
            page.groups[0].components[0].show_warnings = show_warnings;
            let monitor = monitor_with_verdict(verdict, NOW - age);
            let today = snapshot_with(&page, monitor, Vec::new()).groups[0].1[0].days[89];
            let marks = (today.down_fraction > 0.0, today.degraded_fraction > 0.0);
            assert_eq!(marks, expected, "{verdict:?} for {age:?}");
        }
    }

    #[test]
    fn component_uptime_follows_worst_monitor() {
        let page = test_page(ComponentStateOverride::Automatic);
        let snapshot =
            snapshot_with(&page, monitor_with_verdict(Verdict::Down, NOW - DAY), Vec::new());
        let shop = &snapshot.groups[0].1[0];
        assert_eq!(shop.uptime, Some(0.9));
        assert_eq!(shop.uptime_since, Some(NOW - 10 * DAY));
        assert_eq!(shop.days.len(), 90);
        assert!(shop.days[0].is_unknown && !shop.days[89].is_unknown);
        assert!((shop.days[89].down_fraction - 1.0).abs() < 1e-9, "{:?}", shop.days[89]);
        assert_eq!(snapshot.groups[0].1[1].uptime, None, "nobody watches it");
    }
}
