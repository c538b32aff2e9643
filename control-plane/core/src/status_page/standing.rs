//! Computes the content of a status page at a point in time.

use super::present::part_state;
use super::{MonitorFacts, PartWord, Post, PostKind, StatusPage};
use crate::time::{TimeDelta, Timestamp};
use crate::uptime::{ManualCorrection, MonitorPast, TimeSpent, Timeline};
use crate::words::words;
use std::collections::BTreeMap;
use std::ops::Range;

/// Number of days of history that a page shows, including today.
pub const DAYS: i64 = 90;
const DAY_MS: TimeDelta = TimeDelta::from_days(1);

/// The displayed state of a component.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartState {
    Up,
    Degraded,
    Disrupted,
    Maintenance,
    Unknown,
}
words!(
    PartState,
    "state of a part",
    Up = "up",
    Degraded = "degraded",
    Disrupted = "disrupted",
    Maintenance = "maintenance",
    Unknown = "unknown"
);

impl PartState {
    /// Returns the label shown to visitors.
    pub fn label(self) -> &'static str {
        match self {
            Self::Up => "Up",
            Self::Degraded => "Degraded",
            Self::Disrupted => "Disrupted",
            Self::Maintenance => "Planned work",
            Self::Unknown => "No data",
        }
    }
}

/// A component's availability on one UTC day, as fractions of the time with data.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Day {
    /// The start of the day.
    pub begins_at: Timestamp,
    /// Whether the day has no data.
    pub is_unknown: bool,
    pub down: f64,
    pub degraded: f64,
}

#[derive(Debug, Clone, PartialEq)]
pub struct PartStanding {
    pub name: String,
    pub state: PartState,
    /// Fraction of the time with data during which the component was not down.
    pub uptime: Option<f64>,
    /// The uptime before manual corrections are applied.
    pub measured_uptime: Option<f64>,
    pub corrections: Vec<ManualCorrection>,
    pub days: Vec<Day>,
}

/// The content of a status page at one point in time.
#[derive(Debug, Clone, PartialEq)]
pub struct Standing {
    pub title: String,
    pub state: PartState,
    /// One-sentence summary of the overall status.
    pub headline: String,
    /// Group names and their components. Ungrouped components are listed under an empty name.
    pub groups: Vec<(String, Vec<PartStanding>)>,
    pub under_way: Vec<Post>,
    /// Upcoming posts. Cancelled maintenance remains here until its scheduled end.
    pub planned: Vec<Post>,
    /// Finished posts, most recent first.
    pub past: Vec<Post>,
    /// When the snapshot was computed.
    pub at: Timestamp,
}

impl Standing {
    /// Returns the posts that affect `component`, each with the range of days that it covers in the
    /// uptime bar.
    pub fn posts_of<'a>(
        &'a self,
        part: &'a PartStanding,
    ) -> impl Iterator<Item = (&'a Post, Range<i64>)> {
        let first = part.days.first().map_or(self.at, |day| day.begins_at);
        let posts = self.under_way.iter().chain(&self.past);
        let posts = posts.filter(|post| post.parts.contains(&part.name) && !post.is_cancelled());
        posts.filter_map(move |post| {
            let start = post.began_at();
            let end = Some(post.over_at(self.at).unwrap_or(self.at)).filter(|end| *end >= start)?;
            let day = |at: Timestamp| (at - first).div_euclid(DAY_MS);
            Some((post, day(start)..day((end - TimeDelta::MILLISECOND).max(start)) + 1))
        })
    }
}

/// Computes the page's content at `now`. `monitors` is keyed by name, and any monitor not in it is
/// treated as nonexistent.
pub fn standing(
    page: &StatusPage,
    monitors: &BTreeMap<String, MonitorFacts>,
    posts: Vec<Post>,
    now: Timestamp,
) -> Standing {
    let (under_way, others): (Vec<_>, Vec<_>) =
        posts.into_iter().partition(|post| post.is_under_way(now));
    let (mut planned, mut past): (Vec<_>, Vec<_>) = others.into_iter().partition(|post| {
        post.over_at(now).is_none() || (post.is_cancelled() && post.ends_at > Some(now))
    });
    past.sort_by_key(|post| std::cmp::Reverse(post.starts_at));
    planned.sort_by_key(|post| post.starts_at);
    let component_status = |part: &super::Part| {
        let all: Vec<&MonitorFacts> =
            part.monitors.iter().filter_map(|name| monitors.get(name)).collect();
        let seen: Vec<&MonitorFacts> = all.iter().copied().filter(|one| !one.is_deleted).collect();
        let has_lost = seen.len() < part.monitors.len();

        // Ignore posts generated from maintenance windows. A window applies only to the monitors it
        // covers, so that it can't hide another monitor's outage.
        let is_in = |kind| {
            let mut written = under_way.iter().filter(|post| !post.from_window);
            written.any(|post| post.kind == kind && post.parts.contains(&part.name))
        };
        let state = match part.state {
            PartWord::Up => PartState::Up,
            PartWord::Disrupted => PartState::Disrupted,
            PartWord::Automatic if is_in(PostKind::Incident) => PartState::Disrupted,
            PartWord::Automatic if is_in(PostKind::Maintenance) => PartState::Maintenance,
            PartWord::Automatic => part_state(&seen, has_lost, now),
        };

        let [corrected, measured] =
            [MonitorPast::corrected, MonitorPast::measured].map(|timeline| {
                Timeline::worst(&Vec::from_iter(all.iter().map(|it| timeline(&it.past))))
            });
        let time = |range| corrected.spent(range);
        let first = now.floor(DAY_MS) - (DAYS - 1) * DAY_MS;
        let days = (0..DAYS).map(|day| first + day * DAY_MS);

        PartStanding {
            name: part.name.clone(),
            state,
            uptime: time(first..now).uptime(),
            measured_uptime: measured.spent(first..now).uptime(),
            corrections: corrections(&all, first),
            days: days.map(|at| day(at, time(at..(at + DAY_MS).min(now)))).collect(),
        }
    };
    let group_statuses = |group: &super::Group| group.parts.iter().map(component_status).collect();
    let groups: Vec<(String, Vec<PartStanding>)> =
        page.sections().iter().map(|group| (group.name.clone(), group_statuses(group))).collect();

    let (state, headline) = headline(&groups, &under_way);
    Standing {
        title: page.title.clone(),
        state,
        headline,
        groups,
        under_way,
        planned,
        past,
        at: now,
    }
}

/// Returns the monitors' corrections that end after `since`, deduplicated and sorted by start time.
fn corrections(monitors: &[&MonitorFacts], since: Timestamp) -> Vec<ManualCorrection> {
    let recent = monitors
        .iter()
        .flat_map(|monitor| &monitor.past.corrections)
        .filter(|correction| correction.time.end > since);
    let sorted: BTreeMap<_, _> =
        recent.map(|correction| ((correction.time.start, correction.id), correction)).collect();
    sorted.into_values().cloned().collect()
}

fn day(begins_at: Timestamp, time: TimeSpent) -> Day {
    let known = time.known();
    let share = |part: TimeDelta| {
        if known > TimeDelta::ZERO {
            part.as_millis() as f64 / known.as_millis() as f64
        } else {
            0.0
        }
    };
    Day {
        begins_at,
        is_unknown: known + time.maintenance == TimeDelta::ZERO,
        down: share(time.down),
        degraded: share(time.degraded),
    }
}

fn headline(groups: &[(String, Vec<PartStanding>)], under_way: &[Post]) -> (PartState, String) {
    let parts = || groups.iter().flat_map(|(_, parts)| parts);
    let of = |state| parts().filter(move |part| part.state == state).map(|part| part.name.as_str());
    let worked_on: Vec<&str> = of(PartState::Maintenance).collect();
    let sentence = |state: PartState| match of(state).collect::<Vec<_>>().as_slice() {
        [] => None,
        [one] => Some((state, format!("{one} is {state}"))),
        [one, other] => Some((state, format!("{one} and {other} are {state}"))),
        some => {
            Some((state, format!("{} of {} components are {state}", some.len(), parts().count())))
        }
    };

    // An incident post counts even if it isn't linked to any component.
    let incident = under_way.iter().find(|post| post.kind == PostKind::Incident);
    let incident = incident.map(|post| (PartState::Disrupted, post.title.clone()));
    let trouble = sentence(PartState::Disrupted).or(incident).or(sentence(PartState::Degraded));
    trouble.unwrap_or_else(|| match worked_on.as_slice() {
        [one] => (PartState::Maintenance, format!("{one}: planned work is under way")),
        [_, ..] => (PartState::Maintenance, "Planned work is under way".to_owned()),
        _ if parts().next().is_some() && parts().all(|part| part.state == PartState::Unknown) => {
            (PartState::Unknown, "There is no data at the moment".to_owned())
        }
        _ => without_trouble(&parts().collect::<Vec<_>>()),
    })
}

/// Returns the state and headline when nothing is disrupted or under maintenance.
fn without_trouble(parts: &[&PartStanding]) -> (PartState, String) {
    let unknown = parts.iter().filter(|part| part.state == PartState::Unknown);
    let names = match unknown.map(|part| part.name.as_str()).collect::<Vec<_>>().as_slice() {
        [] => return (PartState::Up, "Everything is up".to_owned()),
        [one] => (*one).to_owned(),
        [one, other] => format!("{one} and {other}"),
        some => format!("{} of {} components", some.len(), parts.len()),
    };
    (PartState::Unknown, format!("There is no data for {names}"))
}

#[cfg(test)]
mod tests {
    use super::super::{Group, Part, PostState, Update};
    use super::*;
    use crate::correlation::{FAILURE_RATE, RegionState, RegionView, Verdict, evaluate};
    use crate::ids::StatusPostId;
    use crate::time::units::{ms, ts};
    use hyperverge_protocol::monitor::Quorum;

    const NOW: Timestamp = Timestamp::from_millis(1_800_000_000_000);

    fn facts(verdict: Verdict, since: Timestamp) -> MonitorFacts {
        let changes = [(since.min(NOW - 10 * DAY_MS), Some(Verdict::Up)), (since, Some(verdict))];
        MonitorFacts {
            verdict,
            since,
            is_paused: false,
            is_deleted: false,
            evaluation: None,
            incidents: Vec::new(),
            past: MonitorPast { record: Timeline::of(&changes), ..MonitorPast::default() },
        }
    }

    fn page(state: PartWord) -> StatusPage {
        let part = |name: &str, monitors: &[&str], state| Part {
            name: name.into(),
            monitors: monitors.iter().map(|name| (*name).to_owned()).collect(),
            state,
        };
        let parts = vec![part("Shop", &["a", "b"], state), part("Mail", &[], PartWord::Automatic)];
        let groups = vec![Group { name: "All".into(), parts }];
        StatusPage { name: "acme".into(), title: "Acme".into(), groups, ..StatusPage::default() }
    }

    #[test]
    fn only_a_partial_outage_degrades_a_part() {
        let slow = facts(Verdict::Degraded, NOW);
        let (region, state) = ("eu".to_owned(), RegionState::Degraded);
        let reason = Some(FAILURE_RATE.to_owned());
        let view = RegionView {
            region,
            region_id: None,
            state,
            since: None,
            reason,
            message: None,
            failure: None,
        };
        let evaluation = Some(evaluate(vec![view], Quorum::Majority));
        let partial = MonitorFacts { evaluation, ..slow.clone() };
        let states = [&slow, &partial].map(|one| part_state(&[one], false, NOW));
        assert_eq!(states, [PartState::Up, PartState::Degraded]);
    }

    fn now(page: &StatusPage, a: MonitorFacts, posts: Vec<Post>) -> Standing {
        let well = facts(Verdict::Up, NOW - 9 * DAY_MS);
        standing(page, &[("a".to_owned(), a), ("b".to_owned(), well)].into(), posts, NOW)
    }

    fn post(kind: PostKind, parts: &[&str], state: PostState) -> Post {
        Post {
            id: StatusPostId::nil(),
            kind,
            title: "Payments fail".into(),
            parts: parts.iter().map(|part| (*part).to_owned()).collect(),
            starts_at: NOW - ms(60_000),
            ends_at: (kind == PostKind::Maintenance).then_some(NOW + ms(60_000)),
            updates: vec![Update {
                at: NOW - ms(50_000),
                state,
                text: "x".into(),
                cancelled: false,
            }],
            from_window: false,
        }
    }

    #[test]
    fn a_part_is_disrupted_when_a_monitor_is_down_for_two_minutes() {
        let page = page(PartWord::Automatic);
        for (since, headline) in
            [(NOW - ms(119_999), "Everything is up"), (NOW - ms(120_000), "Shop is disrupted")]
        {
            assert_eq!(now(&page, facts(Verdict::Down, since), Vec::new()).headline, headline);
        }
        assert_eq!(
            now(&page, facts(Verdict::Unknown, ts(0)), Vec::new()).headline,
            "Everything is up"
        );
    }

    #[test]
    fn part_with_a_lost_monitor_or_without_data_is_in_the_headline() {
        let (up, unknown) = (|| facts(Verdict::Up, NOW), || facts(Verdict::Unknown, NOW));
        let paused = || MonitorFacts { is_paused: true, ..unknown() };
        for (monitors, headline) in [
            (vec![], "There is no data for Shop"),
            (vec![up()], "There is no data for Shop"),
            (vec![paused()], "There is no data for Shop"),
            (vec![unknown(), unknown()], "There is no data for Shop"),
            (vec![paused(), unknown()], "There is no data for Shop"),
            (vec![facts(Verdict::Down, NOW - DAY_MS)], "Shop is disrupted"),
            (vec![paused(), up()], "Everything is up"),
            (vec![paused(), paused()], "There is no data for Shop"),
        ] {
            let monitors = ["a", "b"].map(str::to_owned).into_iter().zip(monitors).collect();
            let shown = standing(&page(PartWord::Automatic), &monitors, Vec::new(), NOW);
            assert_eq!(shown.headline, headline, "{monitors:?}");
        }
    }

    #[test]
    fn the_word_of_a_person_wins() {
        let down = || facts(Verdict::Down, NOW - DAY_MS);
        assert_eq!(now(&page(PartWord::Up), down(), Vec::new()).state, PartState::Up);

        let up = || facts(Verdict::Up, NOW - DAY_MS);
        let said = now(&page(PartWord::Disrupted), up(), Vec::new());
        assert_eq!(said.headline, "Shop is disrupted");

        let page = page(PartWord::Automatic);
        let incident = post(PostKind::Incident, &["Shop", "Mail"], PostState::Looking);
        assert_eq!(now(&page, up(), vec![incident]).headline, "Shop and Mail are disrupted");

        let over = post(PostKind::Incident, &["Shop"], PostState::Over);
        let standing = now(&page, up(), vec![over]);
        assert_eq!((standing.state, standing.past.len()), (PartState::Up, 1));

        let elsewhere = post(PostKind::Incident, &[], PostState::Found);
        assert_eq!(now(&page, up(), vec![elsewhere]).headline, "Payments fail");

        let work = post(PostKind::Maintenance, &["Mail"], PostState::Planned);
        let standing = now(&page, up(), vec![work]);
        assert_eq!(standing.headline, "Mail: planned work is under way");
    }

    #[test]
    fn announced_window_hides_no_outage_of_another_monitor() {
        let work = post(PostKind::Maintenance, &["Shop"], PostState::Planned);
        let posts = vec![Post { from_window: true, ..work }];
        let shown = now(&page(PartWord::Automatic), facts(Verdict::Down, NOW - DAY_MS), posts);
        assert_eq!(shown.headline, "Shop is disrupted");
    }

    #[test]
    fn young_outage_that_outlasts_maintenance_disrupts_at_once() {
        for (end, state) in [(NOW - ms(1), PartState::Disrupted), (NOW - ms(40_000), PartState::Up)]
        {
            let mut down = facts(Verdict::Down, NOW - ms(35_000));
            down.past.maintenance.push(NOW - DAY_MS..end);
            assert_eq!(part_state(&[&down], false, NOW), state);
        }
    }

    #[test]
    fn several_monitors_are_as_the_worst_of_them() {
        let page = page(PartWord::Automatic);
        let standing = now(&page, facts(Verdict::Down, NOW - DAY_MS), Vec::new());
        let shop = &standing.groups[0].1[0];
        assert_eq!(shop.uptime, Some(0.9));
        assert_eq!(shop.days.len(), 90);
        assert!(shop.days[0].is_unknown && !shop.days[89].is_unknown);
        assert!((shop.days[89].down - 1.0).abs() < 1e-9, "{:?}", shop.days[89]);
        assert_eq!(standing.groups[0].1[1].uptime, None, "nobody watches it");
    }
}
