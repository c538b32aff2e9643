//! Reruns the planners on the inputs stored with their decisions.
//!
//! The planner is identified by the shape of its input. To support another planner, store its
//! serialised input with each decision, then deserialise it here and return the planner's current
//! decision.

use super::Stored;
use crate::ids::RegionId;
use crate::incident::{Change, Ending, Input, Open, end, fleet, follow, plan};
use crate::liveness::{self, SilentRegion};
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};
use crate::vantage::{self, Fault, distrusted, trusted};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;

/// The result of rerunning a planner on stored evidence.
#[derive(Debug)]
pub(super) enum Answer {
    Same,
    /// The planner produced a change, which the caller must compare with the stored event.
    Changes(Box<Change>),
    Otherwise(&'static str),
    /// The planner produced no change.
    Nothing,
    /// The result is inconclusive, because the evidence omits this many related incidents or
    /// agents.
    LeftOut(usize),
    /// This version cannot read the evidence.
    Unreadable,
}

pub(super) fn read<T: DeserializeOwned>(evidence: &Value) -> Option<T> {
    serde_json::from_value(evidence.clone()).ok()
}

/// The evidence stored with a notification decision.
#[derive(Debug, Deserialize)]
struct Judged {
    input: crate::paging::Input,
    plan: crate::paging::Plan,
    #[serde(default)]
    left_out: usize,
}

/// Replays a notification decision.
pub(super) fn paging(evidence: &Value, at: Timestamp) -> Answer {
    let Some(Judged { input, plan: then, left_out }) = read(evidence) else {
        return Answer::Unreadable;
    };
    if then.is_empty() {
        return Answer::Unreadable;
    }
    match crate::paging::plan(&input, at).has(&then, left_out > 0) {
        true => Answer::Same,
        false if left_out > 0 => Answer::LeftOut(left_out),
        false => Answer::Otherwise("this version would notify, group or suppress differently"),
    }
}

/// Replays the decision behind an incident change.
pub(super) fn change(input: &Value, stored: &Stored<'_>) -> Answer {
    let Stored { subject, at, .. } = *stored;
    if let Some(input) = read::<Input>(input) {
        return plan(&input, at).change.map_or(Answer::Nothing, changes);
    }
    if let Some(Ended { name, labels, open, ending }) = read(input) {
        let name = name.as_deref().unwrap_or(subject);
        return given(end(name, &labels, &open, ending, at), 0);
    }
    if let Some(compared) = read::<Compared>(input) {
        return compared.again(stored);
    }
    read::<Heard>(input).map_or(Answer::Unreadable, |heard| heard.again(stored))
}

fn changes(change: Change) -> Answer {
    Answer::Changes(Box::new(change))
}

/// The evidence stored when a monitor's incident is closed without a recovery.
#[derive(Debug, Deserialize)]
struct Ended {
    name: Option<String>,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    ending: Ending,
    open: Open,
}

/// The evidence stored when an agent loses or regains trust.
#[derive(Debug, Deserialize)]
struct Compared {
    vantage: vantage::Input,
    left_out: usize,
    #[serde(flatten)]
    then: Trust,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Trust {
    Lost(Fault),
    Regained { subject: SubjectKind, id: String },
}

impl Compared {
    fn again(self, stored: &Stored<'_>) -> Answer {
        let Self { vantage, left_out, then } = self;
        let now = vantage::plan(&vantage, stored.at);
        // Notifications aren't compared, so their settings can be placeholders.
        let change = match then {
            Trust::Lost(then) => {
                let is_it = |now: &&Fault| (now.subject, &now.id) == (then.subject, &then.id);
                now.open.iter().find(is_it).and_then(|current| {
                    // Prefer the stored counts if the evidence was truncated, because they include
                    // the omitted entries.
                    let fault = if left_out > 0 { &then } else { current };
                    follow(
                        None,
                        distrusted(stored.subject, fault, TimeDelta::ZERO, stored.at),
                        stored.at,
                    )
                })
            }
            Trust::Regained { subject, id } => {
                let (name, began) = (stored.subject, stored.started_at);
                let over = trusted(&vantage, (subject, &id), (name, began), stored.at);
                let over = follow(Some(&incident_of(stored)), over, stored.at);
                over.filter(|_| now.close.contains(&(subject, id)))
            }
        };
        given(change, left_out)
    }
}

/// The evidence stored when a region goes offline or comes back online.
#[derive(Debug, Deserialize)]
struct Heard {
    liveness: liveness::Input,
    settings: liveness::Settings,
    left_out: usize,
    #[serde(flatten)]
    then: Silence,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Silence {
    Silent(SilentRegion),
    Heard(RegionId),
}

impl Heard {
    fn again(self, stored: &Stored<'_>) -> Answer {
        let Self { liveness, settings, left_out, then } = self;
        let now = liveness::plan(&liveness, settings, stored.at);
        let change = match then {
            Silence::Silent(then) => {
                let silent = now.silent.iter().find(|region| region.region_id == then.region_id);
                silent.and_then(|now| {
                    let region = if left_out > 0 { &then } else { now };
                    follow(
                        None,
                        fleet::region_offline(stored.subject, region, TimeDelta::ZERO, stored.at),
                        stored.at,
                    )
                })
            }
            Silence::Heard(id) => {
                let open = incident_of(stored);
                let over = fleet::region_back(&liveness, (id, stored.subject), &open, stored.at);
                follow(Some(&open), over, stored.at).filter(|_| now.heard.contains(&id))
            }
        };
        given(change, left_out)
    }
}

/// Reconstructs as much of the open incident as possible from the event that resolved it.
fn incident_of(stored: &Stored<'_>) -> Open {
    Open::new(stored.verdict, stored.scope, stored.started_at, stored.started_at)
}

fn given(change: Option<Change>, left_out: usize) -> Answer {
    match change {
        Some(change) => changes(change),
        None if left_out > 0 => Answer::LeftOut(left_out),
        None => Answer::Nothing,
    }
}
