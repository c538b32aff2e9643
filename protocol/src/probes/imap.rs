//! IMAP monitors, which log in to a mailbox.

use super::{Port, ProbeKind, ReasonInfo, Target};
use crate::monitor::{LoginRules, Security};

/// The default port.
pub const PORT: u16 = 143;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Host(Port::Optional),
    has_options: |_| false,
    speaks_tls: |spec| spec.login.security != Security::None,
    login: Some(&LoginRules {
        security: &[Security::Starttls, Security::Tls],
        has_database: false,
        may_be_nameless: false,
        needs_security: true,
    }),
    check: |_, _| {},
    facts: &[],
    reasons: &[&LOGIN],
};

pub static LOGIN: ReasonInfo =
    ReasonInfo { word: "imap_login", meaning: "it refuses the user or the password" };
