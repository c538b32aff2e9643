//! Describes an incident in one sentence, for a person who was woken at night.

use crate::notification::DeliveryState;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{elapsed, utc};

/// The parts of the sentence.
#[derive(Debug, Clone)]
pub struct HeadlineInput<'a> {
    /// The newest summary of the incident.
    pub summary: &'a str,
    pub started_at: Timestamp,
    pub opened_at: Timestamp,
    pub resolved_at: Option<Timestamp>,
    /// The numbers of the worst verdict, if there was one.
    pub arithmetic: Option<String>,
    /// The notifications of its beginning, with their state.
    pub notices: &'a [NoticeStands<'a>],
    /// Why nobody was notified, or only with low priority, if that is known.
    pub nobody: Option<&'a str>,
}

/// A notification of the beginning, with its state.
#[derive(Debug, Clone, Copy)]
pub struct NoticeStands<'a> {
    /// The channel's name.
    pub channel: &'a str,
    pub state: DeliveryState,
    pub made_at: Timestamp,
    pub settled_at: Option<Timestamp>,
    pub last_error: Option<&'a str>,
    /// The name of the group's lead, if the notification came through the group.
    pub through: Option<&'a str>,
    /// Low priority: the monitor was not down by its quorum.
    pub quiet: bool,
}

/// Says what fails, since when, how that was decided, and who was notified.
pub fn incident_headline(input: &HeadlineInput<'_>) -> String {
    let known = match input.started_at - input.opened_at {
        before if before > TimeDelta::ZERO => {
            format!("had failed below its quorum for {}", elapsed(before))
        }
        after => format!("was detected {} later", elapsed(TimeDelta::ZERO.saturating_sub(after))),
    };
    let mut said = format!(
        "{}; it began at {} and {known}",
        input.summary.trim_end_matches('.'),
        utc(input.started_at)
    );
    if let Some(arithmetic) = &input.arithmetic {
        said.push_str(&format!("; at its worst {arithmetic}"));
    }
    said.push_str("; ");
    said.push_str(&notifications(input));
    if let Some(resolved_at) = input.resolved_at {
        said.push_str(&format!("; it was over at {}", utc(resolved_at)));
    }
    said.push('.');
    said
}

fn notifications(input: &HeadlineInput<'_>) -> String {
    if input.notices.is_empty() {
        let why = input.nobody.map(|why| format!(" ({why})")).unwrap_or_default();
        return format!("nobody was notified{why}");
    }
    let one = |notice: &NoticeStands<'_>| {
        let channel = notice.channel;
        let with = notice.through.map(|lead| format!(" with {lead}")).unwrap_or_default();
        match notice.state {
            DeliveryState::Delivered => {
                let took = notice.settled_at.unwrap_or(notice.made_at) - input.started_at;
                match notice.through {
                    Some(lead) if took < TimeDelta::ZERO => {
                        format!("{channel} was notified of {lead} before it began")
                    }
                    _ => format!("{channel} was notified{with} {} after it began", elapsed(took)),
                }
            }
            DeliveryState::Pending => match notice.last_error {
                Some(error) => format!("{channel} has not been notified{with} yet ({error})"),
                None => format!("{channel} is being notified{with}"),
            },
            DeliveryState::Dead => {
                let error = notice.last_error.unwrap_or("it accepted no notification");
                format!("{channel} could not be notified ({error})")
            }
            DeliveryState::Discarded | DeliveryState::Superseded => {
                format!("the notification to {channel} was dropped")
            }
        }
    };
    let mut said = input.notices.iter().map(one).collect::<Vec<_>>().join(", ");
    if let Some(why) = input.nobody.filter(|_| input.notices.iter().all(|notice| notice.quiet)) {
        said.push_str(&format!("; nobody was notified that it was down ({why})"));
    }
    said
}
