//! Says in one sentence why people were notified at a given time, or why not.

use super::votes;
use crate::correlation::{
    Evaluation, FAILURE_RATE, MonitorRegion, RegionState, Thresholds, Verdict,
};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};

/// The state of a monitor at a given time.
#[derive(Debug, Clone, Copy)]
pub struct At<'a> {
    pub name: &'a str,
    /// `None` while it was disabled or deleted, or before it was created.
    pub spec: Option<&'a MonitorSpec>,
    /// `None`: the results of that time are deleted.
    pub evaluation: Option<&'a Evaluation>,
    /// With the streaks, if they are known.
    pub seats: &'a [MonitorRegion],
    pub notified: NotificationState<'a>,
}

/// How people had been notified by then.
#[derive(Debug, Clone, Copy)]
pub enum NotificationState<'a> {
    /// No incident was open.
    NoIncident,
    /// An incident was open, and people had been notified at this time.
    Paged { at: &'a str },
    /// An incident was open, and its notification waited for this reason.
    Waits { why: &'a str },
    /// An incident was open, and only low-priority notifications had been sent. Below the quorum,
    /// they go only to routes that name the scope. If the monitor is degraded or has too little
    /// data, they go to its channels.
    Quietly { at: &'a str },
    /// An incident was open, and nobody was notified for this reason.
    Nobody { why: &'a str },
}

/// One sentence, for people.
pub fn why_at(at: &At<'_>) -> String {
    let name = at.name;
    let Some(spec) = at.spec else {
        return format!("No notification: {name} was disabled or did not exist.");
    };
    let Some(evaluation) = at.evaluation else { return forgotten(name, spec, at.notified) };
    let seen = seen(name, spec, evaluation, at.seats);
    // If the monitor is up by its quorum, at most routes are notified. Otherwise its channels are.
    let is_up = evaluation.verdict == Verdict::Up;
    match at.notified {
        NotificationState::Quietly { at } if is_up => {
            format!("Only a low-priority notification had been sent, at {at}: {seen}.")
        }
        NotificationState::Paged { at } | NotificationState::Quietly { at } => {
            format!("People had been notified at {at}; {seen}.")
        }
        NotificationState::Waits { why } => {
            format!("No notification yet: {seen}; the notification waited: {why}.")
        }
        NotificationState::Nobody { why } if !is_up => {
            format!("Nobody was notified: {seen}; {why}.")
        }
        NotificationState::NoIncident if !is_up => format!("No notification yet: {seen}."),
        NotificationState::Nobody { .. } | NotificationState::NoIncident => {
            format!("No notification: {seen}.")
        }
    }
}

/// Incidents are stored longer than results. What a job reported is listed elsewhere.
fn forgotten(name: &str, spec: &MonitorSpec, notified: NotificationState<'_>) -> String {
    let known = match notified {
        NotificationState::NoIncident => format!("No notification: no incident of {name} was open"),
        NotificationState::Paged { at } | NotificationState::Quietly { at } => {
            format!("People had been notified of {name} at {at}")
        }
        NotificationState::Waits { why } => format!("No notification of {name} yet: {why}"),
        NotificationState::Nobody { why } => format!("Nobody was notified of {name}: {why}"),
    };
    if spec.kind == Kind::Heartbeat {
        return format!("{known}. Its page lists what the job reported.");
    }
    format!("{known}. The results of that time are deleted.")
}

/// What the regions saw, and which of them had no data.
fn seen(
    name: &str,
    spec: &MonitorSpec,
    evaluation: &Evaluation,
    seats: &[MonitorRegion],
) -> String {
    let Evaluation { seats: all, needed, down, degraded, up, silent, .. } = *evaluation;
    let place = |count: u32| {
        // A job has no regions.
        if spec.kind == Kind::Heartbeat {
            String::new()
        } else {
            format!(" in {count} of {all} regions")
        }
    };
    let mut said = match evaluation.verdict {
        Verdict::Down => format!("{name} was down{}", place(down)),
        Verdict::Degraded => format!("{name} was degraded{}", place(down + degraded)),
        Verdict::Up | Verdict::Unknown if down > 0 => {
            format!("{name} was down{}, and its quorum is {needed}", place(down))
        }
        Verdict::Up => format!("{name} was up{}", place(up)),
        Verdict::Unknown if all == 0 => format!("no region checked {name}"),
        Verdict::Unknown => format!("{name} had no data{}", place(silent)),
    };
    let clauses = rate(evaluation).into_iter().chain(without_data(evaluation));
    for clause in clauses.chain(streaks(spec, seats)) {
        said.push_str("; ");
        said.push_str(&clause);
    }
    said
}

/// What the rule for the failure rate saw.
fn rate(evaluation: &Evaluation) -> Option<String> {
    let of_rate = evaluation.regions.iter().find(|it| it.reason.as_deref() == Some(FAILURE_RATE));
    let doubt = "its failures were scattered, and too few checks had followed to rule out a rate";
    of_rate.and_then(|it| it.message.clone()).or(evaluation.is_in_doubt.then(|| doubt.to_owned()))
}

/// Explains the regions without data.
fn without_data(evaluation: &Evaluation) -> impl Iterator<Item = String> {
    let votes = votes(&evaluation.regions).into_iter().filter(|vote| !vote.cast);
    votes.map(|vote| format!("region {} had no data ({})", vote.region, vote.why))
}

/// The regions that fail but are not down yet.
fn streaks(spec: &MonitorSpec, seats: &[MonitorRegion]) -> impl Iterator<Item = String> {
    let needed = Thresholds::of(spec).fail_after;
    seats.iter().filter_map(move |seat| {
        let row = seat.row.as_ref()?;
        let begins = row.failures > 0 && row.state == RegionState::Up && seat.rate.is_none();
        let (region, failures) = (&seat.region, row.failures);
        begins.then(|| {
            format!("region {region} had {failures} of the {needed} failures that make it down")
        })
    })
}
