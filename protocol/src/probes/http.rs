//! HTTP monitors, which send one request and follow any redirects.

use super::{Kind, ProbeKind, TargetFormat};
use crate::monitor::{HttpOptions, check};

pub(super) static PROBE: ProbeKind = ProbeKind {
    target: TargetFormat::Url,
    has_options: |spec| match spec.kind {
        Kind::Flow => {
            spec.http != HttpOptions { body_limit: spec.http.body_limit, ..spec.http.shared() }
        }
        Kind::Websocket | Kind::Grpc => spec.http != spec.http.shared(),
        _ => spec.http != Default::default(),
    },
    // An `http://` target may redirect to https.
    uses_tls: |_| true,
    login: None,
    validate: check::http::check,
    facts: &[],
    reasons: &[],
};
