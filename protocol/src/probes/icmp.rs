//! ICMP monitors, which send echo requests (pings).

use super::{Port, ProbeKind, Target};
use crate::monitor::check;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Host(Port::None),
    has_options: |spec| spec.icmp != Default::default(),
    speaks_tls: |_| false,
    login: None,
    check: check::icmp::check,
    facts: &[],
    reasons: &[],
};
