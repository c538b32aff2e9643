//! Validates the `icmp` section and the ICMP fields of `expect` and `warn`.

use super::Problems;
use crate::duration::Span;
use crate::limits;
use crate::monitor::MonitorSpec;

pub(crate) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    let icmp = &spec.icmp;
    problems.require_range("icmp.packets", icmp.packets, 1..=limits::MAX_PACKETS);
    problems.require_range(
        "icmp.spacing",
        icmp.spacing,
        Span(limits::SPACING_MIN)..=Span(limits::SPACING_MAX),
    );
    // Allow one extra spacing interval after the last request, so that its reply has time to
    // arrive.
    problems.require(
        icmp.spacing.0 * u32::from(icmp.packets) <= spec.timeout().0,
        "icmp.packets",
        format!(
            "multiplied by icmp.spacing ({}) must fit within the timeout ({})",
            icmp.spacing,
            spec.timeout()
        ),
    );
    problems.require_range("icmp.size", icmp.size, limits::PAYLOAD_MIN..=limits::PAYLOAD_MAX);
    if let Some(ttl) = icmp.ttl {
        problems.require_range("icmp.ttl", ttl, 1..=u8::MAX);
    }

    for (field, loss) in [("expect.loss", spec.expect.loss), ("warn.loss", spec.warn.loss)] {
        problems.require_range(field, loss.unwrap_or(0), 0..=99);
    }
    for (field, jitter) in
        [("expect.jitter", spec.expect.jitter), ("warn.jitter", spec.warn.jitter)]
    {
        let Some(jitter) = jitter else { continue };
        problems.require_within_timeout(field, jitter, spec.timeout());
        problems.require(icmp.packets >= 2, field, "requires icmp.packets to be at least 2");
    }
}
