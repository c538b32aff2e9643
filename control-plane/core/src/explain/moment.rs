//! Explains in one sentence why users were or weren't notified at a given time.

use super::votes;
use crate::correlation::{
    Evaluation, FAILURE_RATE, MonitorRegion, RegionState, Thresholds, Verdict,
};
use hyperverge_protocol::monitor::{Kind, MonitorSpec};

/// The state of a monitor at a given time.
#[derive(Debug, Clone, Copy)]
pub struct At<'a> {
    pub name: &'a str,
    /// The monitor's spec, or `None` if the monitor was disabled, deleted or not yet created.
    pub spec: Option<&'a MonitorSpec>,
    /// The evaluation at that time, or `None` if the results have since been deleted.
    pub evaluation: Option<&'a Evaluation>,
    /// The monitor's regions, including their streaks where known.
    pub seats: &'a [MonitorRegion],
    pub notified: NotificationState<'a>,
}

/// Whether and how users had been notified at a given time.
#[derive(Debug, Clone, Copy)]
pub enum NotificationState<'a> {
    /// No incident was open.
    NoIncident,
    /// An incident was open, and users were notified at time `at`.
    Paged { at: &'a str },
    /// An incident was open, but its notification was being delayed.
    Waits { why: &'a str },
    /// An incident was open, but only low-priority notifications had been sent.
    ///
    /// For failures below the quorum, these only go to routes that list the scope. If the monitor
    /// is degraded or lacks data, they go to the monitor's channels.
    Quietly { at: &'a str },
    /// An incident was open, but no notification was sent.
    Nobody { why: &'a str },
}

/// Returns a sentence explaining why users had or hadn't been notified about `monitor`.
pub fn why_at(at: &At<'_>) -> String {
    let name = at.name;
    let Some(spec) = at.spec else {
        return format!("No notification: {name} was disabled or did not exist.");
    };
    let Some(evaluation) = at.evaluation else { return forgotten(name, spec, at.notified) };

    let seen = seen(name, spec, evaluation, at.seats);
    // While the verdict is up, only routes can be notified. For other verdicts, the monitor's
    // channels are notified.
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

/// Explains the notification state from incidents alone, which are retained for longer than
/// results. Also used for heartbeat monitors, whose pings are listed elsewhere.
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

/// Describes what the regions observed, and which regions had no data.
fn seen(
    name: &str,
    spec: &MonitorSpec,
    evaluation: &Evaluation,
    seats: &[MonitorRegion],
) -> String {
    let Evaluation { seats: total, needed, down, degraded, up, silent, .. } = *evaluation;
    let place = |count: u32| {
        // Heartbeat monitors have no regions to mention.
        if spec.kind == Kind::Heartbeat {
            String::new()
        } else {
            format!(" in {count} of {total} regions")
        }
    };

    let mut said = match evaluation.verdict {
        Verdict::Down => format!("{name} was down{}", place(down)),
        Verdict::Degraded => format!("{name} was degraded{}", place(down + degraded)),
        Verdict::Up | Verdict::Unknown if down > 0 => {
            format!("{name} was down{}, and its quorum is {needed}", place(down))
        }
        Verdict::Up => format!("{name} was up{}", place(up)),
        Verdict::Unknown if total == 0 => format!("no region checked {name}"),
        Verdict::Unknown => format!("{name} had no data{}", place(silent)),
    };

    let clauses = rate(evaluation).into_iter().chain(without_data(evaluation));
    for clause in clauses.chain(streaks(spec, seats)) {
        said.push_str("; ");
        said.push_str(&clause);
    }
    said
}

/// Describes a detected or suspected failure rate, if any.
fn rate(evaluation: &Evaluation) -> Option<String> {
    let of_rate = evaluation.regions.iter().find(|it| it.reason.as_deref() == Some(FAILURE_RATE));
    let doubt = "its failures were scattered, and too few checks had followed to rule out a rate";
    of_rate.and_then(|it| it.message.clone()).or(evaluation.is_in_doubt.then(|| doubt.to_owned()))
}

/// Returns a clause for each region that had no data.
fn without_data(evaluation: &Evaluation) -> impl Iterator<Item = String> {
    let votes = votes(&evaluation.regions).into_iter().filter(|vote| !vote.cast);
    votes.map(|vote| format!("region {} had no data ({})", vote.region, vote.why))
}

/// Returns a clause for each region that is failing but not yet down.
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
