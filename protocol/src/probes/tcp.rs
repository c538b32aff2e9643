//! TCP monitors, which open a connection and optionally exchange data.

use super::{PortRequirement, ProbeKind, TargetFormat};
use crate::monitor::{Step, check};

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::Host(PortRequirement::Required),
    has_options: |spec| spec.tcp != Default::default(),
    uses_tls: |spec| {
        spec.tcp.tls || spec.tls.starttls.is_some() || spec.tcp.steps.contains(&Step::Starttls)
    },
    login: None,
    validate: check::tcp::check,
    facts: &[],
    reasons: &[],
};
