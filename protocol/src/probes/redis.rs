//! Redis monitors, which send `PING`, authenticating first if a password is configured.

use super::{Port, ProbeKind, ReasonInfo, Target};
use crate::monitor::{LoginRules, Security};

/// The default port.
pub const PORT: u16 = 6379;

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: Target::Host(Port::Optional),
    has_options: |_| false,
    speaks_tls: |spec| spec.login.security != Security::None,
    login: Some(&LoginRules {
        security: &[Security::Tls],
        has_database: false,
        may_be_nameless: true,
        needs_security: false,
    }),
    check: |_, _| {},
    facts: &[],
    reasons: &[&LOGIN],
};

pub static LOGIN: ReasonInfo =
    ReasonInfo { word: "redis_login", meaning: "it refuses the user or the password" };
