//! TLS monitors, which perform a handshake and inspect the certificate.

use super::{Port, ProbeKind, Target};

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Host(Port::Required),
    // The `tls` section is shared by all kinds that use TLS, so it is not exclusive to this kind.
    has_options: |_| false,
    speaks_tls: |_| true,
    login: None,
    check: |_, _| {},
    facts: &[],
    reasons: &[],
};
