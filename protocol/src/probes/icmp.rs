//! ICMP monitors, which send echo requests (pings).

use super::{PortRequirement, ProbeKind, TargetFormat};
use crate::monitor::check;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::Host(PortRequirement::Forbidden),
    has_options: |spec| spec.icmp != Default::default(),
    uses_tls: |_| false,
    login: None,
    validate: check::icmp::check,
    facts: &[],
    reasons: &[],
};
