//! TLS monitors, which perform a handshake and inspect the certificate.

use super::{PortRequirement, ProbeKind, TargetFormat};

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::Host(PortRequirement::Required),
    // The `tls` section is shared by all kinds that use TLS, so it is not exclusive to this kind.
    has_options: |_| false,
    uses_tls: |_| true,
    login: None,
    validate: |_, _| {},
    facts: &[],
    reasons: &[],
};
