//! DNS monitors, which query a name server.

use super::{ProbeKind, Target};
use crate::monitor::check;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Question,
    has_options: |spec| spec.dns != Default::default(),
    speaks_tls: |spec| spec.dns.transport.is_encrypted(),
    login: None,
    check: check::dns::check,
    facts: &[],
    reasons: &[],
};
