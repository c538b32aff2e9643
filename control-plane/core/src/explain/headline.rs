//! Summarises an incident in one sentence that an on-call engineer can take in at a glance.

use crate::notification::DeliveryState;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{elapsed, utc};

/// The facts that make up an incident's headline.
#[derive(Debug, Clone)]
pub struct HeadlineInput<'a> {
    /// The incident's latest summary.
    pub summary: &'a str,
    pub started_at: Timestamp,
    pub opened_at: Timestamp,
    pub resolved_at: Option<Timestamp>,
    /// Describes the region counts at the incident's worst verdict, if any.
    pub arithmetic: Option<String>,
    /// The delivery status of each notification that announced the incident.
    pub notices: &'a [NoticeStands<'a>],
    /// Why no notification, or only a low-priority notification, was sent, if known.
    pub nobody: Option<&'a str>,
}

/// The delivery status of a notification that announced an incident.
#[derive(Debug, Clone, Copy)]
pub struct NoticeStands<'a> {
    /// The channel's name.
    pub channel: &'a str,
    pub state: DeliveryState,
    pub made_at: Timestamp,
    pub settled_at: Option<Timestamp>,
    pub last_error: Option<&'a str>,
    /// The name of the group's lead, if the incident was announced as part of a group.
    pub through: Option<&'a str>,
    /// Whether the notification was low priority, because fewer regions than the quorum were down.
    pub quiet: bool,
}

/// Describes what is failing, since when, how the verdict was reached and who was notified.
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
