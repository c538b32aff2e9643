//! Decides which agents and regions are offline.
//!
//! An agent is marked as lost after [`Settings::missed_heartbeats`] missed heartbeats. No agent is
//! marked as lost while no gateway is running (see [`listening_since`]), or for
//! [`Settings::grace_ms`] after startup, a pause or a database outage.
//!
//! A region is offline once all of its agents are lost or quarantined, and none has been online for
//! [`Settings::region_offline_ms`]. It then gets a single incident of its own, rather than one per
//! target. The delay gives agents time to fail over, so that a region stays online when one control
//! plane replica stops.

use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// A gateway that hasn't checked in for longer than this is considered to be down.
pub const PAUSE_MS: TimeDelta = TimeDelta::from_secs(15);

/// An ephemeral agent is revoked after being offline for this long, by which time its assignments
/// have expired.
pub const EPHEMERAL_MS: TimeDelta = TimeDelta::from_days(1);

/// A period, from `since` to `heard_at`, during which a gateway was continuously receiving
/// heartbeats.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Listener {
    pub since: Timestamp,
    pub heard_at: Timestamp,
}

/// Returns the time since which at least one gateway has been running continuously, or `now` if
/// none is running. Runs only count as continuous if they overlap.
pub fn listening_since(listeners: &[Listener], now: Timestamp) -> Timestamp {
    // Ignore runs in the future, which mean that the clock has moved backwards.
    let past = || listeners.iter().filter(|one| one.heard_at <= now.saturating_add(PAUSE_MS));
    let present = past().filter(|one| now.saturating_since(one.heard_at) <= PAUSE_MS);
    let Some(mut since) = present.map(|one| one.since).min() else { return now };

    while let Some(earlier) =
        past().filter(|one| one.since < since && since <= one.heard_at).map(|one| one.since).min()
    {
        since = earlier;
    }
    since.min(now)
}

/// Returns the periods between the first run and `now` during which no gateway was running, oldest
/// first.
pub fn absences(runs: &[Listener], now: Timestamp) -> Vec<Range<Timestamp>> {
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

/// An organisation's agents and the open incidents about them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    /// All agents that haven't been revoked.
    pub agents: Vec<Agent>,
    /// Regions that have an open incident for being offline.
    pub silent: BTreeSet<RegionId>,
    /// The offline regions whose incident has already been escalated to `global` scope.
    #[serde(default)]
    pub long_silent: BTreeSet<RegionId>,
    /// Agents that have an open incident for being offline.
    #[serde(default)]
    pub offline: BTreeSet<String>,
    /// The time since which a gateway has been running continuously (see [`listening_since`]).
    pub listening_since: Timestamp,
}

/// An agent's heartbeat state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    pub id: String,
    pub region_id: RegionId,
    /// Time of the last heartbeat. Agents that have never connected have `None`, and are ignored.
    pub last_heartbeat_at: Option<Timestamp>,
    pub lost_at: Option<Timestamp>,
    /// Whether the agent is quarantined. Its heartbeats are then ignored, so it is never marked as
    /// lost or reconnected, but its region treats it as lost.
    #[serde(default)]
    pub barred: bool,
    /// A draining agent can go offline without a notification, as long as its region has another
    /// agent.
    #[serde(default)]
    pub is_draining: bool,
    /// An ephemeral agent can go offline without a notification if its region has another agent,
    /// and is then revoked after [`EPHEMERAL_AGENT_TTL_MS`].
    #[serde(default)]
    pub is_ephemeral: bool,
}

impl Input {
    /// Returns `true` if the region has an agent that has connected at least once.
    pub fn counts_on(&self, region_id: RegionId) -> bool {
        let mut agents = self.agents.iter().filter(|agent| agent.region_id == region_id);
        agents.any(|agent| agent.last_heartbeat_at.is_some())
    }

    /// Returns the input restricted to one region, and the number of agents omitted. Keeps up to
    /// `limit` agents, most recent heartbeat first.
    pub fn about(&self, region_id: RegionId, limit: usize) -> (Self, usize) {
        let mut agents: Vec<Agent> =
            self.agents.iter().filter(|agent| agent.region_id == region_id).cloned().collect();
        agents.sort_by_key(|agent| std::cmp::Reverse(agent.last_heartbeat_at));
        let left_out = agents.len().saturating_sub(limit);
        agents.truncate(limit);

        let here = |regions: &BTreeSet<RegionId>| {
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

/// The timeouts after which agents and regions are considered offline.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    pub heartbeat_ms: TimeDelta,
    pub missed: i64,
    pub grace_ms: TimeDelta,
    /// How long a region must be offline before an incident opens.
    pub silence_ms: TimeDelta,
    /// How long an agent or region must be offline before it gets a `global` incident.
    #[serde(default = "offline_ms")]
    pub offline_ms: TimeDelta,
}

fn offline_ms() -> TimeDelta {
    TimeDelta::from_mins(5)
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            heartbeat_ms: TimeDelta::from_secs(10),
            missed: 3,
            grace_ms: TimeDelta::from_mins(1),
            silence_ms: TimeDelta::from_mins(1),
            offline_ms: offline_ms(),
        }
    }
}

impl Settings {
    /// Returns `true` if a gateway has been running long enough for missed heartbeats to be
    /// meaningful.
    pub fn may_judge(&self, listening_since: Timestamp, now: Timestamp) -> bool {
        now - listening_since >= self.grace_ms
    }

    /// Returns how long after its last heartbeat an agent is marked as lost.
    pub fn patience_ms(&self) -> TimeDelta {
        self.heartbeat_ms * self.missed
    }
}

/// The changes in agent and region liveness to store.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    /// Agents to mark as lost, each with the time since its last heartbeat.
    pub lost: Vec<(String, TimeDelta)>,
    /// Lost agents that are online again.
    pub found: Vec<String>,
    /// Regions that went offline.
    pub silent: Vec<SilentRegion>,
    /// Offline regions that are online again, or have no agent left.
    pub heard: Vec<RegionId>,
    /// Regions that have been offline for [`Settings::escalate_after_ms`].
    #[serde(default)]
    pub stay_silent: Vec<RegionId>,
    /// Agents that have been offline for `escalate_after_ms` while others in their region are
    /// online, each with the time of its last heartbeat.
    #[serde(default)]
    pub stay_offline: Vec<(String, Timestamp)>,
    /// Quarantined agents that don't have an incident yet.
    #[serde(default)]
    pub quarantined: Vec<String>,
    /// Ephemeral agents to revoke.
    #[serde(default)]
    pub expired: Vec<String>,
    /// Agents whose incident should resolve, because they are back online or no longer enrolled.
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
    pub region_id: RegionId,
    pub agents: u32,
    /// Time of the latest heartbeat from any of the region's agents.
    pub last_heard_at: Timestamp,
}

/// Plans the liveness changes at `now`. Planning again after applying them returns an empty plan.
pub fn plan(input: &Input, settings: Settings, now: Timestamp) -> Plan {
    let mut plan = Plan::default();
    let judging = settings.may_judge(input.listening_since, now);
    let mut regions: BTreeMap<RegionId, Vec<(Timestamp, bool)>> = BTreeMap::new();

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
        let quiet = |heard: &Timestamp| now - *heard > settings.silence_ms;
        let all_lost = agents.iter().all(|(_, lost)| *lost);
        let is_old = agents.iter().all(|(heard, _)| now - *heard >= settings.offline_ms);
        match (input.silent.contains(region_id), all_lost) {
            // Wait for the grace period, because agents that were lost before a control plane pause
            // may be back by now.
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
    // Also resolve the incidents of regions that have no agents left.
    plan.heard.extend(input.silent.iter().filter(|region| !regions.contains_key(region)));
    plan
}

/// Plans the changes for individual agents that are offline while their region is still online.
fn offline(
    input: &Input,
    regions: &BTreeMap<RegionId, Vec<(Timestamp, bool)>>,
    settings: Settings,
    now: Timestamp,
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
        let goes_on = regions
            .get(&agent.region_id)
            .is_some_and(|agents| agents.iter().any(|(_, lost)| !*lost));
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

/// Returns `true` if an agent has sent a heartbeat since it was lost. A `lost_at` far in the future
/// means that the clock has moved backwards.
fn heard_since(lost_at: Timestamp, heard: Timestamp, settings: Settings, now: Timestamp) -> bool {
    let set_back = lost_at - now > settings.patience_ms();
    heard > lost_at || (set_back && heard <= now)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::{ms, ts};
    use proptest::prelude::*;

    const REGION: RegionId = RegionId::from_u128(1);

    fn agent(id: &str, heard: Timestamp, lost_at: Option<Timestamp>) -> Agent {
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

    fn at(agents: Vec<Agent>, silent: bool, listening_since: Timestamp, now: Timestamp) -> Plan {
        let silent = if silent { BTreeSet::from([REGION]) } else { BTreeSet::new() };
        plan(
            &Input { agents, silent, listening_since, ..Input::default() },
            Settings::default(),
            now,
        )
    }

    #[test]
    fn an_agent_is_lost_after_three_heartbeats_and_its_region_offline_after_a_minute() {
        let agents = vec![agent("a", ts(100_000), None), agent("b", ts(129_999), None)];
        assert!(at(agents.clone(), false, ts(0), ts(130_000)).is_empty());
        let plan = at(agents.clone(), false, ts(0), ts(130_001));
        assert_eq!(plan.lost, [("a".to_owned(), ms(30_001))]);
        assert!(plan.silent.is_empty());
        let plan = at(agents.clone(), false, ts(0), ts(189_999));
        assert_eq!((plan.lost.len(), plan.silent.len()), (2, 0), "they may still reconnect");
        let plan = at(agents, false, ts(0), ts(190_000));
        assert_eq!((plan.silent[0].agents, plan.silent[0].last_heard_at), (2, ts(129_999)));
    }

    #[test]
    fn no_agent_is_lost_right_after_a_pause_of_the_control_plane() {
        let agents = vec![agent("a", ts(0), None)];
        assert!(at(agents.clone(), false, ts(1_000_000), ts(1_059_999)).is_empty());
        assert_eq!(at(agents, false, ts(1_000_000), ts(1_060_000)).lost.len(), 1);

        // An agent that was lost before the pause stays lost until its next heartbeat.
        let lost = vec![agent("a", ts(0), Some(ts(5)))];
        assert!(at(lost.clone(), true, ts(1_000_000), ts(1_000_001)).is_empty());
        assert!(
            at(lost, false, ts(1_000_000), ts(1_059_999)).is_empty(),
            "nor is its region offline"
        );
        let found =
            at(vec![agent("a", ts(1_000_000), Some(ts(5)))], true, ts(1_000_000), ts(1_000_001));
        assert_eq!((found.found.len(), found.heard.len()), (1, 1));
    }

    #[test]
    fn overlapping_gateways_count_as_one() {
        let since = |runs: &[(i64, i64)], now| {
            let all: Vec<Listener> = runs
                .iter()
                .map(|(since, heard_at)| Listener { since: ts(*since), heard_at: ts(*heard_at) })
                .collect();
            listening_since(&all, now)
        };
        let now = 1_000_000;
        assert_eq!(since(&[], ts(now)), ts(now), "there is no gateway");
        assert_eq!(since(&[(500_000, now - PAUSE_MS.as_millis())], ts(now)), ts(500_000));
        assert_eq!(
            since(&[(500_000, now - PAUSE_MS.as_millis() - 1)], ts(now)),
            ts(now),
            "the only one is offline"
        );

        // Each run starts before the previous run ends.
        let relay = [(900_000, now), (700_000, 900_000), (100_000, 700_001)];
        assert_eq!(since(&relay, ts(now)), ts(100_000));
        assert_eq!(since(&[(900_000, now), (100_000, 899_999)], ts(now)), ts(900_000), "a gap");
        assert_eq!(since(&[(900_000, now), (100_000, now - 1)], ts(now)), ts(100_000));

        // After the clock moves back by an hour, earlier runs are ignored.
        let back = now - 3_600_000;
        assert_eq!(since(&[(500_000, now)], ts(back)), ts(back));
        assert_eq!(since(&[(500_000, now), (back, back)], ts(back)), ts(back));
    }

    #[test]
    fn a_clock_set_back_brings_no_agent_online() {
        // The agent is lost at 200 s, and the clock then moves back by either 10 s or an hour.
        let lost = agent("a", ts(165_000), Some(ts(200_000)));
        assert!(at(vec![lost], true, ts(0), ts(190_000)).is_empty());

        let hour = 3_600_000;
        let dated = |heard| agent("a", heard, Some(ts(hour + 200_000)));
        assert!(at(vec![dated(ts(hour + 120_000))], true, ts(0), ts(201_000)).is_empty());
        let heard = at(vec![dated(ts(200_500))], true, ts(0), ts(201_000));
        assert_eq!((heard.found.len(), heard.heard.len()), (1, 1), "online by the new time");
    }

    #[test]
    fn an_agent_that_never_connected_does_not_count() {
        let never = Agent { last_heartbeat_at: None, ..agent("a", ts(0), None) };
        assert!(at(vec![never], false, ts(0), ts(1_000_000)).is_empty());
        assert_eq!(at(Vec::new(), true, ts(0), ts(1_000_000)).heard, [REGION]);
    }

    #[test]
    fn a_region_whose_agents_are_quarantined_is_offline() {
        let barred = |id| Agent { barred: true, ..agent(id, ts(100_000), None) };
        let only_quarantine = Plan { quarantined: vec!["a".to_owned()], ..Plan::default() };
        assert_eq!(
            at(vec![barred("a")], false, ts(0), ts(100_001)),
            only_quarantine,
            "it is notified at once"
        );
        assert_eq!(at(vec![barred("a")], false, ts(0), ts(160_000)), only_quarantine);
        let plan = at(vec![barred("a")], false, ts(0), ts(160_001));
        assert_eq!((plan.silent.len(), plan.lost.len()), (1, 0), "it is not lost");
        assert_eq!(
            at(vec![barred("a")], true, ts(0), ts(160_001)),
            only_quarantine,
            "it stays offline"
        );

        let beside = vec![barred("a"), agent("b", ts(160_000), None)];
        assert_eq!(
            at(beside.clone(), false, ts(0), ts(160_001)),
            only_quarantine,
            "another is online"
        );
        assert_eq!(at(beside, true, ts(0), ts(160_001)).heard, [REGION]);
    }

    #[test]
    fn ephemeral_and_draining_agents_leave_without_an_incident() {
        let gone = || agent("a", ts(0), Some(ts(40_000)));
        let beside = |left: Agent, now| at(vec![left, agent("b", now, None)], false, ts(0), now);
        assert_eq!(beside(gone(), ts(400_000)).stay_offline.len(), 1);
        assert!(beside(Agent { is_draining: true, ..gone() }, ts(0) + EPHEMERAL_MS).is_empty());
        let ephemeral = Agent { is_ephemeral: true, ..gone() };
        assert!(beside(ephemeral.clone(), ts(400_000)).is_empty());
        assert_eq!(beside(ephemeral.clone(), ts(0) + EPHEMERAL_MS).expired, ["a"]);
        let alone = at(vec![ephemeral], false, ts(0), ts(0) + EPHEMERAL_MS);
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
                    region_id: RegionId::from_u128(*region),
                    last_heartbeat_at: heard.map(ts),
                    lost_at: heard.and(lost.map(ts)),
                    barred: *barred,
                    ..agent("", ts(0), None)
                }).collect(),
                silent: (0..3).filter(|i| silent[*i]).map(|i| RegionId::from_u128(i as u128)).collect(),
                listening_since: ts(since),
                ..Input::default()
            };

            let first = plan(&input, settings, ts( now));
            input.long_silent.extend(&first.stay_silent);
            input.offline.extend(first.stay_offline.iter().map(|(agent, _)| agent.clone()));
            input.offline.extend(first.quarantined.iter().cloned());
            input.offline.retain(|agent| !first.back_online.contains(agent));
            for agent in &mut input.agents {
                if first.lost.iter().any(|(id, _)| *id == agent.id) {
                    agent.lost_at = Some(ts(now));
                }
                if first.found.contains(&agent.id) { agent.lost_at = None; }
            }
            for region in &first.silent { input.silent.insert(region.region_id); }
            for region in &first.heard { input.silent.remove(region); }

            prop_assert!(plan(&input, settings, ts( now)).is_empty());
            if now - since < settings.grace_ms.as_millis() { prop_assert!(first.lost.is_empty()); }
        }
    }
}
