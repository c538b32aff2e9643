//! The wording of fallback messages.

use super::monitors::Summary;
use crate::limits::MAX_FALLBACK_LIST_CHARS;
use hyperverge_protocol::date::utc;
use hyperverge_protocol::fallback::{MAX_TEXT_CHARS, MessageKind, plain_text};
use hyperverge_protocol::wire::{FallbackPlan, FallbackReceiver};

/// The facts that a message reports. Times are in control plane time.
pub(super) struct Wording<'a> {
    pub(super) plan: &'a FallbackPlan,
    pub(super) receiver: &'a FallbackReceiver,
    pub(super) kind: MessageKind,
    pub(super) summary: &'a Summary<'a>,
    pub(super) since_ms: i64,
    pub(super) now_ms: i64,
    /// When the agent stops checking, if that is soon or in the past.
    pub(super) expires_ms: Option<i64>,
}

impl Wording<'_> {
    pub(super) fn title(&self) -> String {
        let region = &self.plan.region;
        let status = match self.kind {
            MessageKind::Closed => "can reach HyperVerge again".to_owned(),
            MessageKind::Expiring if !self.has_expired() => "is about to stop checking".to_owned(),
            _ => format!("has been unable to reach HyperVerge since {}", self.time(self.since_ms)),
        };
        let max_chars = self.receiver.max_title_chars as usize;
        let mut title = format!("[FALLBACK] {region} {status}");
        if self.kind != MessageKind::Closed
            && !self.has_expired()
            && !self.summary.failing.is_empty()
        {
            title.push_str("; failing: ");
            let names = self.summary.failing.values().map(|failure| failure.name.clone());
            title.push_str(&join_within(names.collect(), max_chars.saturating_sub(title.len())));
        }
        plain_text(&title, max_chars)
    }

    pub(super) fn text(&self) -> String {
        let mut sentences = match self.kind {
            MessageKind::Closed => vec![format!(
                "The connection was lost at {}. Normal alerting has resumed. This does not mean \
                 that any monitor has recovered.",
                self.time(self.since_ms)
            )],
            _ if self.has_expired() => {
                vec!["The agent has stopped checking, because its assignments expired.".to_owned()]
            }
            _ => self.describe_outage(),
        };
        if !self.plan.agent_name.is_empty() {
            sentences.push(format!(
                "Sent by agent {}, which checks part of this region's monitors.",
                self.plan.agent_name
            ));
        }
        plain_text(&sentences.join(" "), MAX_TEXT_CHARS)
    }

    fn has_expired(&self) -> bool {
        self.expires_ms.is_some_and(|expires_ms| expires_ms <= self.now_ms)
    }

    fn describe_outage(&self) -> Vec<String> {
        let region = &self.plan.region;
        let Summary { monitor_count, failing, pending_count, suppressed_count, .. } = self.summary;
        let total = count_monitors(*monitor_count);
        let mut sentences = vec![match failing.len() {
            0 if *monitor_count == 0 => {
                "This agent has no monitors to report to this channel.".to_owned()
            }
            0 => format!("No monitors are failing from {region} ({total} checked)."),
            count => format!(
                "{count} of {total} {} failing from {region}: {}. Other regions have not confirmed this.",
                if count == 1 { "is" } else { "are" },
                self.list_failures()
            ),
        }];

        if *pending_count > 0 {
            sentences.push(format!("{} just started to fail.", count_monitors(*pending_count)));
        }
        if *suppressed_count > 0 {
            sentences.push(format!(
                "Not included: {} silenced or in maintenance.",
                count_monitors(*suppressed_count)
            ));
        }
        sentences.extend(self.expires_ms.map(|expires_ms| {
            format!("Checks stop at {} unless HyperVerge is back by then.", self.time(expires_ms))
        }));
        sentences
    }

    fn list_failures(&self) -> String {
        let items = self.summary.failing.iter().map(|(id, failure)| {
            let qualifier = match failure.failures {
                _ if !self.summary.unconfirmed.contains(id) => String::new(),
                1 => ", failed once".to_owned(),
                count => format!(", failed {count} times"),
            };
            format!("{} ({}{qualifier})", failure.name, failure.cause)
        });
        join_within(items.collect(), MAX_FALLBACK_LIST_CHARS)
    }

    /// Formats a time in the channel's time zone, with the date unless it is today.
    fn time(&self, control_ms: i64) -> String {
        let offset_ms = i64::from(self.receiver.utc_offset_s) * 1_000;
        let local = utc(control_ms.saturating_add(offset_ms));
        let is_today = local.date() == utc(self.now_ms.saturating_add(offset_ms)).date();
        let pattern = if is_today { "%H:%M" } else { "%-d %b, %H:%M" };
        format!("{} {}", local.strftime(pattern), self.receiver.time_zone)
    }
}

/// Lists as many monitors as fit into `max_chars` in alphabetical order, and counts the rest.
fn join_within(mut items: Vec<String>, max_chars: usize) -> String {
    items.sort_unstable();
    let lists = (1..=items.len()).map(|count| (items[..count].join(", "), items.len() - count));
    lists
        .take_while(|(list, _)| list.len() <= max_chars)
        .map(|(list, rest)| if rest == 0 { list } else { format!("{list} and {rest} more") })
        .filter(|list| list.len() <= max_chars)
        .last()
        .unwrap_or_else(|| count_monitors(items.len()))
}

fn count_monitors(count: usize) -> String {
    format!("{count} monitor{}", if count == 1 { "" } else { "s" })
}
