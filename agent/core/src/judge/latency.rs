//! Response time rules: `latency` and `first_byte`.
//!
//! Latency is the sum of the check's phases. Wall-clock time would also include the agent's own
//! overhead, which grows on a busy host.

use super::Judgement;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::failure::{FailureMessage, Observed, SlowPhase};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Phases, Reason};
use std::time::Duration;

#[derive(Debug)]
pub(super) struct Latency {
    expect: Limits,
    warn: Limits,
}

#[derive(Debug)]
struct Limits {
    total: Option<Span>,
    first_byte: Option<Span>,
}

impl Latency {
    pub(super) fn new(spec: &MonitorSpec) -> Self {
        Self {
            expect: Limits { total: spec.expect.latency, first_byte: spec.expect.first_byte },
            warn: Limits { total: spec.warn.latency, first_byte: spec.warn.first_byte },
        }
    }

    pub(super) fn must(&self, seen: &Observation) -> Result<(), Judgement> {
        self.expect.judge(seen).map_err(|says| Judgement::fail(Reason::Latency, says))
    }

    pub(super) fn should(&self, seen: &Observation) -> Result<(), Judgement> {
        self.warn.judge(seen).map_err(|says| Judgement::degraded(Reason::Latency, says))
    }
}

impl Limits {
    fn judge(&self, seen: &Observation) -> Result<(), FailureMessage> {
        late_body(seen, self.first_byte).or_else(|| over(seen, self.total)).map_or(Ok(()), Err)
    }
}

fn late_body(seen: &Observation, limit: Option<Span>) -> Option<FailureMessage> {
    let limit = limit?;
    let took = seen.details.as_ref()?.http.as_ref()?.first_byte_us;
    let Some(took) = took.map(Duration::from_micros) else {
        return Some(FailureMessage::mismatch(
            Observed::EmptyBody,
            format!("its first byte within {limit}"),
        ));
    };
    let ms = whole_millis(took);
    (took > limit.0)
        .then(|| FailureMessage::mismatch(Observed::FirstByte { ms }, format!("within {limit}")))
}

fn over(seen: &Observation, limit: Option<Span>) -> Option<FailureMessage> {
    let (took, limit) = (seen.phases.total(), limit?);
    if took <= limit.0 {
        return None;
    }

    let slowest = slow_phase(&seen.phases);
    let observed = Observed::ResponseTime {
        ms: whole_millis(took),
        slow_phase: slowest.map(|(phase, _)| phase),
    };
    let message = FailureMessage::mismatch(observed, format!("at most {limit}"));
    Some(match slowest {
        Some((phase, ms)) => message.append(&format!("; mostly {phase} ({ms} ms)")),
        None => message,
    })
}

fn whole_millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// If one of several phases took more than half of the time, returns it and its duration in ms.
fn slow_phase(phases: &Phases) -> Option<(SlowPhase, u64)> {
    let named = [
        (phases.resolve, SlowPhase::Resolve),
        (phases.connect, SlowPhase::Connect),
        (phases.tls, SlowPhase::Tls),
        (phases.processing, SlowPhase::Processing),
        (phases.transfer, SlowPhase::Transfer),
    ];
    let measured = || named.iter().filter_map(|(took, name)| Some(((*took)?, name)));
    let (took, name) = measured().find(|(took, _)| *took > phases.total() / 2)?;
    (measured().count() > 1).then(|| (*name, whole_millis(took)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_phase_with_most_of_the_time_is_named() {
        let named = |connect, tls, processing| {
            let ms = |ms: u64| (ms > 0).then(|| Duration::from_millis(ms));
            let (connect, tls, processing) = (ms(connect), ms(tls), ms(processing));
            slow_phase(&Phases { connect, tls, processing, ..Phases::default() })
        };
        assert_eq!(named(880, 40, 30), Some((SlowPhase::Connect, 880)));
        assert_eq!(named(9, 0, 700), Some((SlowPhase::Processing, 700)));
        assert_eq!(named(300, 300, 300), None);
        assert_eq!(named(900, 0, 0), None, "the check has no other phase");
    }
}
