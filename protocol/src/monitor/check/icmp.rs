//! Validates the `icmp` section and the ICMP fields of `expect` and `warn`.

use super::Problems;
use crate::limits;
use crate::monitor::MonitorSpec;

pub(crate) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    let icmp = &spec.icmp;
    problems.require(
        (1..=limits::MAX_PACKETS).contains(&icmp.packets),
        "icmp.packets",
        "must be 1 to 100",
    );
    problems.require(
        (limits::SPACING_MIN..=limits::SPACING_MAX).contains(&icmp.spacing.0),
        "icmp.spacing",
        "must be 10ms to 10s",
    );
    // Allow one extra spacing interval after the last request, so that its reply has time to
    // arrive.
    problems.require(
        icmp.spacing.0 * u32::from(icmp.packets) <= spec.timeout().0,
        "icmp.packets",
        format!(
            "must, times icmp.spacing ({}), fit into the timeout ({})",
            icmp.spacing,
            spec.timeout()
        ),
    );
    problems.require(
        (limits::PAYLOAD_MIN..=limits::PAYLOAD_MAX).contains(&icmp.size),
        "icmp.size",
        "must be 16 to 1472",
    );
    problems.require(icmp.ttl.is_none_or(|ttl| ttl > 0), "icmp.ttl", "must be 1 to 255");

    for (field, loss) in [("expect.loss", spec.expect.loss), ("warn.loss", spec.warn.loss)] {
        problems.require(loss.is_none_or(|loss| loss <= 99), field, "must be 0 to 99");
    }
    for (field, jitter) in
        [("expect.jitter", spec.expect.jitter), ("warn.jitter", spec.warn.jitter)]
    {
        let Some(jitter) = jitter else { continue };
        problems.require(!jitter.0.is_zero(), field, "must be more than 0");
        problems.require(
            jitter <= spec.timeout(),
            field,
            format!("must be at most the timeout ({})", spec.timeout()),
        );
        problems.require(
            icmp.packets >= 2,
            field,
            "must be absent unless icmp.packets is at least 2",
        );
    }
}
