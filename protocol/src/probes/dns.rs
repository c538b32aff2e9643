//! DNS monitors, which query a name server.

use super::{ProbeKind, TargetFormat};
use crate::monitor::check;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::LookupName,
    has_options: |spec| spec.dns != Default::default(),
    uses_tls: |spec| spec.dns.transport.is_encrypted(),
    login: None,
    validate: check::dns::check,
    facts: &[],
    reasons: &[],
};
