//! TCP monitors, which open a connection and optionally exchange data.

use super::{Port, ProbeKind, Target};
use crate::monitor::{Step, check};

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Host(Port::Required),
    has_options: |spec| spec.tcp != Default::default(),
    speaks_tls: |spec| {
        spec.tcp.tls || spec.tls.starttls.is_some() || spec.tcp.steps.contains(&Step::Starttls)
    },
    login: None,
    check: check::tcp::check,
    facts: &[],
    reasons: &[],
};
