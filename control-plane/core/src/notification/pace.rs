//! Combines bursts of notifications into digests.
//!
//! The first [`MAX_IMMEDIATE_MESSAGES`] messages in [`RATE_WINDOW_MS`] are sent immediately.
//! Further notifications are buffered for [`DIGEST_DELAY_MS`] and sent as one message.

use super::{Notice, NoticeCollected, NoticeKind};
use crate::ids::IncidentId;
use crate::notification::headline::headline;
use crate::notification::limits::NOTICE_MEMBERS;
use crate::severity::Severity;
use crate::time::{TimeDelta, Timestamp};
use std::collections::BTreeMap;

/// Maximum number of messages per window that are sent without delay.
pub const AT_ONCE: usize = 5;
/// The window over which a recipient's messages are counted.
pub const WITHIN_MS: TimeDelta = TimeDelta::from_mins(5);
/// How long notifications are buffered before their digest is sent.
pub const COLLECT_MS: TimeDelta = TimeDelta::from_mins(1);

/// The messages sent to one recipient of a channel within [`RATE_WINDOW_MS`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Lately {
    pub messages: usize,
    /// When the pending digest will be sent, if there is one.
    pub collects_until: Option<Timestamp>,
}

/// Returns when a new notification should be sent.
///
/// `batch_size` is the number of non-critical notifications being created together, including this
/// one. A batch that exceeds the limit goes straight into a digest.
pub fn due(lately: Lately, together: usize, now: Timestamp) -> Timestamp {
    match lately.collects_until.filter(|until| *until > now) {
        Some(until) => until,
        None if lately.messages < AT_ONCE && together <= AT_ONCE => now,
        None => now.saturating_add(COLLECT_MS),
    }
}

/// Combines `notices`, which must be in chronological order, into a digest.
pub fn collected(notices: &[Notice]) -> Option<Notice> {
    let mut newest: BTreeMap<IncidentId, &Notice> = BTreeMap::new();
    for notice in notices {
        newest.insert(notice.incident_id, notice);
    }

    let last = notices.last()?;
    let mut newest: Vec<&Notice> = newest.into_values().collect();
    newest.sort_by_key(|notice| (notice.kind == NoticeKind::Resolved, notice.started_at_ms));
    let over = newest.iter().filter(|notice| notice.kind == NoticeKind::Resolved).count();
    let lines = newest.iter().take(NOTICE_MEMBERS).map(|notice| headline(notice, None));
    let open = newest.iter().filter(|notice| notice.kind != NoticeKind::Resolved);
    let severity = open.filter_map(|notice| notice.severity.parse::<Severity>().ok()).max();

    let collected = NoticeCollected {
        lines: lines.collect(),
        open: newest.len() - over,
        resolved: over,
        severity: severity.map(|severity| severity.as_str().to_owned()),
    };
    Some(Notice { collected: Some(collected), ..last.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;

    #[test]
    fn summary_has_the_severity_of_its_worst_open_incident() {
        let of = |number, kind, severity: &str| Notice {
            incident_id: IncidentId::from_u128(number),
            severity: severity.to_owned(),
            ..crate::notification::sample::notice(kind, ts(0))
        };
        let severity =
            |notices: &[Notice]| collected(notices).and_then(|it| it.collected?.severity);
        let (outage, end) =
            (of(1, NoticeKind::Opened, "critical"), of(1, NoticeKind::Resolved, "critical"));
        let (warning, other_end) =
            (of(2, NoticeKind::Opened, "warning"), of(3, NoticeKind::Resolved, "warning"));

        let mixed = [outage.clone(), warning.clone(), other_end];
        assert_eq!(severity(&mixed).as_deref(), Some("critical"));
        assert_eq!(severity(&[outage.clone(), warning, end.clone()]).as_deref(), Some("warning"));
        assert_eq!(severity(&[outage, end]), None);
    }

    #[test]
    fn five_go_at_once_and_the_rest_together() {
        let (mut lately, mut times) = (Lately::default(), Vec::new());
        for now in (0..70_000).step_by(10_000) {
            let at = due(lately, 1, ts(now));
            match at == ts(now) {
                true => lately.messages += 1,
                false => lately.collects_until = Some(at),
            }
            times.push(at);
        }
        assert_eq!(
            times,
            [ts(0), ts(10_000), ts(20_000), ts(30_000), ts(40_000), ts(110_000), ts(110_000)]
        );
        assert_eq!(
            due(Lately::default(), 200, ts(0)),
            ts(0) + COLLECT_MS,
            "none of hundreds goes alone"
        );
    }
}
