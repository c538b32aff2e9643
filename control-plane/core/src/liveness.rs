//! Decides which agents and regions are offline.
//!
//! An agent is marked lost after [`Settings::missed`] missed heartbeats. Without a live gateway
//! ([`listening_since`]), no agent is marked lost. The same holds for [`Settings::grace_ms`] after
//! a start, a pause or an outage of the database.
//!
//! A region is offline when every agent it counts on is lost or quarantined, and none was online
//! for [`Settings::silence_ms`]. It then has one incident about itself, not about any target. In
//! that time, an agent finds another replica of the control plane. So a region stays online when one
//! replica stops.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use uuid::Uuid;

/// A gateway that has not reported for longer than this is not live, ms.
pub const PAUSE_MS: i64 = 15_000;

/// An ephemeral agent is revoked after this time offline, when its assignments have expired, ms.
pub const EPHEMERAL_MS: i64 = 86_400_000;

/// One run of a gateway. It received heartbeats from `since` to `heard_at` without a pause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Listener {
    pub since: i64,
    pub heard_at: i64,
}

/// Since when there was always a live gateway until `now`. `now` if there is none. The runs of two
/// gateways must overlap to count as one.
pub fn listening_since(listeners: &[Listener], now: i64) -> i64 {
    // A time in the future comes from before the clock was set back.
    let past = || listeners.iter().filter(|one| one.heard_at <= now.saturating_add(PAUSE_MS));
    let present = past().filter(|one| now.saturating_sub(one.heard_at) <= PAUSE_MS);
    let Some(mut since) = present.map(|one| one.since).min() else { return now };
    while let Some(earlier) =
        past().filter(|one| one.since < since && since <= one.heard_at).map(|one| one.since).min()
    {
        since = earlier;
    }
    since.min(now)
}

/// The times between the first of these runs and `now` in which none was live, in order.
pub fn absences(runs: &[Listener], now: i64) -> Vec<Range<i64>> {
    let mut runs: Vec<&Listener> = runs.iter().filter(|run| run.since <= now).collect();
    runs.sort_by_key(|run| run.since);
    let Some(mut heard_at) = runs.first().map(|run| run.heard_at) else { return Vec::new() };
    let mut absences = Vec::new();
    for run in runs {
        absences.extend((heard_at < run.since).then_some(heard_at..run.since));
        heard_at = heard_at.max(run.heard_at);
    }
    absences.extend((now - heard_at > PAUSE_MS).then_some(heard_at..now));
    absences
}

/// The agents of an organisation, and the open incidents about them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// Every agent that was not revoked.
    pub agents: Vec<Agent>,
    /// Regions with an open incident because they are offline.
    pub silent: BTreeSet<Uuid>,
    /// Those of them whose incident already has the scope `global`.
    #[serde(default)]
    pub long_silent: BTreeSet<Uuid>,
    /// Agents with an open incident because they are offline.
    #[serde(default)]
    pub offline: BTreeSet<String>,
    /// See [`listening_since`].
    pub listening_since: i64,
}

/// The heartbeats of an agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    pub id: String,
    pub region_id: Uuid,
    /// `None`: it never connected, so it is neither marked lost nor counted on.
    pub last_heartbeat_at: Option<i64>,
    pub lost_at: Option<i64>,
    /// Quarantined. Its heartbeats do not count, so it is neither lost nor found. For its region it
    /// counts as lost.
    #[serde(default)]
    pub barred: bool,
    /// Nobody is notified of its absence while its region has another agent.
    #[serde(default)]
    pub is_draining: bool,
    /// The same, and it is revoked after [`EPHEMERAL_MS`].
    #[serde(default)]
    pub is_ephemeral: bool,
}

impl Input {
    /// Whether the region has an agent that ever connected.
    pub fn counts_on(&self, region_id: Uuid) -> bool {
        let mut agents = self.agents.iter().filter(|agent| agent.region_id == region_id);
        agents.any(|agent| agent.last_heartbeat_at.is_some())
    }

    /// The part that concerns a region, with at most `limit` agents, and how many are left out. The
    /// agents with the newest heartbeats come first.
    pub fn about(&self, region_id: Uuid, limit: usize) -> (Self, usize) {
        let mut agents: Vec<Agent> =
            self.agents.iter().filter(|agent| agent.region_id == region_id).cloned().collect();
        agents.sort_by_key(|agent| std::cmp::Reverse(agent.last_heartbeat_at));
        let left_out = agents.len().saturating_sub(limit);
        agents.truncate(limit);
        let here = |regions: &BTreeSet<Uuid>| {
            regions.iter().filter(|region| **region == region_id).copied().collect()
        };
        let input = Self {
            silent: here(&self.silent),
            long_silent: here(&self.long_silent),
            offline: self.offline.clone(),
            listening_since: self.listening_since,
            agents,
        };
        (input, left_out)
    }
}

/// When agents and regions count as offline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    pub heartbeat_ms: i64,
    pub missed: i64,
    pub grace_ms: i64,
    /// How long a region is offline before it has an incident.
    pub silence_ms: i64,
    /// How long an agent or a region is offline before its incident has the scope `global`.
    #[serde(default = "offline_ms")]
    pub offline_ms: i64,
}

fn offline_ms() -> i64 {
    300_000
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            heartbeat_ms: 10_000,
            missed: 3,
            grace_ms: 60_000,
            silence_ms: 60_000,
            offline_ms: offline_ms(),
        }
    }
}

impl Settings {
    /// Whether there was a live gateway for long enough to judge missed heartbeats.
    pub fn may_judge(&self, listening_since: i64, now: i64) -> bool {
        now - listening_since >= self.grace_ms
    }

    /// How long after its last heartbeat an agent is marked lost, ms.
    pub fn patience_ms(&self) -> i64 {
        self.heartbeat_ms * self.missed
    }
}

/// The changes to write.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// Agents to mark lost, with the time since their last heartbeat, ms.
    pub lost: Vec<(String, i64)>,
    /// Lost agents that are online again.
    pub found: Vec<String>,
    /// Regions that went offline.
    pub silent: Vec<SilentRegion>,
    /// Offline regions that are online again, or have no agent left.
    pub heard: Vec<Uuid>,
    /// Regions that have been offline for [`Settings::offline_ms`].
    #[serde(default)]
    pub stay_silent: Vec<Uuid>,
    /// Agents that have been offline for as long while others of their region are online, with the
    /// time of their last heartbeat.
    #[serde(default)]
    pub stay_offline: Vec<(String, i64)>,
    /// Quarantined agents without an incident.
    #[serde(default)]
    pub quarantined: Vec<String>,
    /// Ephemeral agents to revoke.
    #[serde(default)]
    pub expired: Vec<String>,
    /// Agents that are online again, or not enrolled any more.
    #[serde(default)]
    pub back_online: Vec<String>,
}

impl Plan {
    pub fn is_empty(&self) -> bool {
        self == &Self::default()
    }
}

/// A region that went offline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentRegion {
    pub region_id: Uuid,
    pub agents: u32,
    /// The newest heartbeat of its agents.
    pub last_heard_at: i64,
}

/// Plans the changes at `now`. Once they are applied, planning again returns an empty plan.
pub fn plan(input: &Input, settings: Settings, now: i64) -> Plan {
    let mut plan = Plan::default();
    let judging = settings.may_judge(input.listening_since, now);
    let mut regions: BTreeMap<Uuid, Vec<(i64, bool)>> = BTreeMap::new();
    for agent in &input.agents {
        let Some(heard) = agent.last_heartbeat_at else { continue };
        if agent.barred {
            regions.entry(agent.region_id).or_default().push((heard, true));
            continue;
        }
        let late = now - heard > settings.patience_ms();
        let lost = match agent.lost_at {
            None => judging && late,
            Some(lost_at) => late || !heard_since(lost_at, heard, settings, now),
        };
        match (agent.lost_at, lost) {
            (None, true) => plan.lost.push((agent.id.clone(), now - heard)),
            (Some(_), false) => plan.found.push(agent.id.clone()),
            _ => {}
        }
        regions.entry(agent.region_id).or_default().push((heard, lost));
    }
    for (region_id, agents) in &regions {
        let quiet = |heard: &i64| now - heard > settings.silence_ms;
        let lost = agents.iter().all(|(_, lost)| *lost);
        let is_old = agents.iter().all(|(heard, _)| now - heard >= settings.offline_ms);
        match (input.silent.contains(region_id), lost) {
            // Agents that were lost before a pause of the control plane may be back by now.
            (false, true) if judging && agents.iter().all(|(heard, _)| quiet(heard)) => {
                plan.silent.push(SilentRegion {
                    region_id: *region_id,
                    agents: u32::try_from(agents.len()).unwrap_or(u32::MAX),
                    last_heard_at: agents.iter().map(|(heard, _)| *heard).max().unwrap_or(now),
                });
                plan.stay_silent.extend(is_old.then_some(*region_id));
            }
            (true, false) => plan.heard.push(*region_id),
            (true, true) if judging && is_old && !input.long_silent.contains(region_id) => {
                plan.stay_silent.push(*region_id);
            }
            _ => {}
        }
    }
    offline(input, &regions, settings, now, &mut plan);
    // These regions have no agent left.
    plan.heard.extend(input.silent.iter().filter(|region| !regions.contains_key(region)));
    plan
}

/// Agents that are offline while others of their region are online.
fn offline(
    input: &Input,
    regions: &BTreeMap<Uuid, Vec<(i64, bool)>>,
    settings: Settings,
    now: i64,
    plan: &mut Plan,
) {
    let judging = settings.may_judge(input.listening_since, now);
    let mut gone: BTreeSet<&String> = input.offline.iter().collect();
    for agent in &input.agents {
        if agent.barred {
            plan.quarantined.extend((!gone.remove(&agent.id)).then(|| agent.id.clone()));
            continue;
        }
        let Some(heard) = agent.last_heartbeat_at else { continue };
        let is_long = now - heard >= settings.offline_ms;
        let goes_on = regions.get(&agent.region_id).is_some_and(|it| it.iter().any(|it| !it.1));
        if now - heard > settings.patience_ms() {
            gone.remove(&agent.id);
        }
        if judging && agent.is_ephemeral && goes_on && now - heard >= EPHEMERAL_MS {
            plan.expired.push(agent.id.clone());
        }
        let is_missed = !agent.is_draining && !agent.is_ephemeral;
        if judging && is_long && is_missed && goes_on && !input.offline.contains(&agent.id) {
            plan.stay_offline.push((agent.id.clone(), heard));
        }
    }
    plan.back_online = gone.into_iter().cloned().collect();
}

/// Whether an agent that was lost at `lost_at` had a heartbeat after that. A `lost_at` far in the
/// future comes from before the clock was set back.
fn heard_since(lost_at: i64, heard: i64, settings: Settings, now: i64) -> bool {
    let set_back = lost_at - now > settings.patience_ms();
    heard > lost_at || (set_back && heard <= now)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const REGION: Uuid = Uuid::from_u128(1);

    fn agent(id: &str, heard: i64, lost_at: Option<i64>) -> Agent {
        Agent {
            id: id.into(),
            region_id: REGION,
            last_heartbeat_at: Some(heard),
            lost_at,
            barred: false,
            is_draining: false,
            is_ephemeral: false,
        }
    }

    fn at(agents: Vec<Agent>, silent: bool, listening_since: i64, now: i64) -> Plan {
        let silent = if silent { BTreeSet::from([REGION]) } else { BTreeSet::new() };
        plan(
            &Input { agents, silent, listening_since, ..Input::default() },
            Settings::default(),
            now,
        )
    }

    #[test]
    fn an_agent_is_lost_after_three_heartbeats_and_its_region_offline_after_a_minute() {
        let agents = vec![agent("a", 100_000, None), agent("b", 129_999, None)];
        assert!(at(agents.clone(), false, 0, 130_000).is_empty());
        let plan = at(agents.clone(), false, 0, 130_001);
        assert_eq!(plan.lost, [("a".to_owned(), 30_001)]);
        assert!(plan.silent.is_empty());
        let plan = at(agents.clone(), false, 0, 189_999);
        assert_eq!((plan.lost.len(), plan.silent.len()), (2, 0), "they may still reconnect");
        let plan = at(agents, false, 0, 190_000);
        assert_eq!((plan.silent[0].agents, plan.silent[0].last_heard_at), (2, 129_999));
    }

    #[test]
    fn no_agent_is_lost_right_after_a_pause_of_the_control_plane() {
        let agents = vec![agent("a", 0, None)];
        assert!(at(agents.clone(), false, 1_000_000, 1_059_999).is_empty());
        assert_eq!(at(agents, false, 1_000_000, 1_060_000).lost.len(), 1);
        // An agent that was lost before the pause stays lost until its next heartbeat.
        let lost = vec![agent("a", 0, Some(5))];
        assert!(at(lost.clone(), true, 1_000_000, 1_000_001).is_empty());
        assert!(at(lost, false, 1_000_000, 1_059_999).is_empty(), "nor is its region offline");
        let found = at(vec![agent("a", 1_000_000, Some(5))], true, 1_000_000, 1_000_001);
        assert_eq!((found.found.len(), found.heard.len()), (1, 1));
    }

    #[test]
    fn overlapping_gateways_count_as_one() {
        let since = |runs: &[(i64, i64)], now| {
            let all: Vec<Listener> = runs
                .iter()
                .map(|(since, heard_at)| Listener { since: *since, heard_at: *heard_at })
                .collect();
            listening_since(&all, now)
        };
        let now = 1_000_000;
        assert_eq!(since(&[], now), now, "there is no gateway");
        assert_eq!(since(&[(500_000, now - PAUSE_MS)], now), 500_000);
        assert_eq!(since(&[(500_000, now - PAUSE_MS - 1)], now), now, "the only one is offline");
        // Each run begins before the previous one ends.
        let relay = [(900_000, now), (700_000, 900_000), (100_000, 700_001)];
        assert_eq!(since(&relay, now), 100_000);
        assert_eq!(since(&[(900_000, now), (100_000, 899_999)], now), 900_000, "a gap");
        assert_eq!(since(&[(900_000, now), (100_000, now - 1)], now), 100_000);
        // The clock was set back by an hour, so nothing from before counts.
        let back = now - 3_600_000;
        assert_eq!(since(&[(500_000, now)], back), back);
        assert_eq!(since(&[(500_000, now), (back, back)], back), back);
    }

    #[test]
    fn a_clock_set_back_brings_no_agent_online() {
        // The agent is lost at 200 s. Then the clock is set back by 10 s, or by an hour.
        let lost = agent("a", 165_000, Some(200_000));
        assert!(at(vec![lost], true, 0, 190_000).is_empty());
        let hour = 3_600_000;
        let dated = |heard| agent("a", heard, Some(hour + 200_000));
        assert!(at(vec![dated(hour + 120_000)], true, 0, 201_000).is_empty());
        let heard = at(vec![dated(200_500)], true, 0, 201_000);
        assert_eq!((heard.found.len(), heard.heard.len()), (1, 1), "online by the new time");
    }

    #[test]
    fn an_agent_that_never_connected_does_not_count() {
        let never = Agent { last_heartbeat_at: None, ..agent("a", 0, None) };
        assert!(at(vec![never], false, 0, 1_000_000).is_empty());
        assert_eq!(at(Vec::new(), true, 0, 1_000_000).heard, [REGION]);
    }

    #[test]
    fn a_region_whose_agents_are_quarantined_is_offline() {
        let barred = |id| Agent { barred: true, ..agent(id, 100_000, None) };
        let only_quarantine = Plan { quarantined: vec!["a".to_owned()], ..Plan::default() };
        assert_eq!(
            at(vec![barred("a")], false, 0, 100_001),
            only_quarantine,
            "it is notified at once"
        );
        assert_eq!(at(vec![barred("a")], false, 0, 160_000), only_quarantine);
        let plan = at(vec![barred("a")], false, 0, 160_001);
        assert_eq!((plan.silent.len(), plan.lost.len()), (1, 0), "it is not lost");
        assert_eq!(at(vec![barred("a")], true, 0, 160_001), only_quarantine, "it stays offline");
        let beside = vec![barred("a"), agent("b", 160_000, None)];
        assert_eq!(at(beside.clone(), false, 0, 160_001), only_quarantine, "another is online");
        assert_eq!(at(beside, true, 0, 160_001).heard, [REGION]);
    }

    #[test]
    fn ephemeral_and_draining_agents_leave_without_an_incident() {
        let gone = || agent("a", 0, Some(40_000));
        let beside = |left: Agent, now| at(vec![left, agent("b", now, None)], false, 0, now);
        assert_eq!(beside(gone(), 400_000).stay_offline.len(), 1);
        assert!(beside(Agent { is_draining: true, ..gone() }, EPHEMERAL_MS).is_empty());
        let ephemeral = Agent { is_ephemeral: true, ..gone() };
        assert!(beside(ephemeral.clone(), 400_000).is_empty());
        assert_eq!(beside(ephemeral.clone(), EPHEMERAL_MS).expired, ["a"]);
        let alone = at(vec![ephemeral], false, 0, EPHEMERAL_MS);
        assert_eq!(
            (alone.stay_silent.len(), alone.expired.len()),
            (1, 0),
            "the last one is missed"
        );
    }

    proptest! {
        #[test]
        fn planning_twice_changes_nothing(
            agents in proptest::collection::vec(
                (0u128..3, proptest::option::of(0i64..200_000), proptest::option::of(0i64..200_000), any::<bool>()), 0..8),
            silent: [bool; 3], since in 0i64..200_000, now in 0i64..400_000,
        ) {
            let settings = Settings::default();
            let mut input = Input {
                agents: agents.iter().enumerate().map(|(i, (region, heard, lost, barred))| Agent {
                    id: format!("a{i}"),
                    region_id: Uuid::from_u128(*region),
                    last_heartbeat_at: *heard,
                    lost_at: heard.and(*lost),
                    barred: *barred,
                    ..agent("", 0, None)
                }).collect(),
                silent: (0..3).filter(|i| silent[*i]).map(|i| Uuid::from_u128(i as u128)).collect(),
                listening_since: since,
                ..Input::default()
            };
            let first = plan(&input, settings, now);
            input.long_silent.extend(&first.stay_silent);
            input.offline.extend(first.stay_offline.iter().map(|(agent, _)| agent.clone()));
            input.offline.extend(first.quarantined.iter().cloned());
            input.offline.retain(|agent| !first.back_online.contains(agent));
            for agent in &mut input.agents {
                if first.lost.iter().any(|(id, _)| *id == agent.id) { agent.lost_at = Some(now); }
                if first.found.contains(&agent.id) { agent.lost_at = None; }
            }
            for region in &first.silent { input.silent.insert(region.region_id); }
            for region in &first.heard { input.silent.remove(region); }
            prop_assert!(plan(&input, settings, now).is_empty());
            if now - since < settings.grace_ms { prop_assert!(first.lost.is_empty()); }
        }
    }
}
