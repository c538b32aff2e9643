//! The `agree` option, which requires parts of the response to be identical in all regions. The
//! control plane compares the values that agents report.

use super::{Kind, MonitorSpec, Problems};
use serde::{Deserialize, Serialize};

/// A property of the response that must be identical in all regions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum Aspect {
    /// The DNS answers.
    Answers,
    /// The server's leaf certificate.
    Certificate,
    /// The response body, compared byte for byte.
    Body,
    /// The HTTP version.
    HttpVersion,
}

impl Aspect {
    /// Checks that the monitor's kind reports this aspect. The error message says which kinds do.
    fn seen_by(self, spec: &MonitorSpec) -> Result<(), &'static str> {
        let (is_seen, rule) = match self {
            Self::Answers => (spec.kind == Kind::Dns, "needs kind dns"),
            Self::Certificate => {
                ((spec.kind.info().speaks_tls)(spec), "needs a check that speaks TLS")
            }
            Self::Body | Self::HttpVersion => (spec.kind == Kind::Http, "needs kind http"),
        };
        if is_seen { Ok(()) } else { Err(rule) }
    }
}

pub(super) fn check(spec: &MonitorSpec, found: &mut Problems) {
    if spec.agree.is_empty() {
        return;
    }
    found.unless(
        spec.every_region() || spec.regions.len() > 1,
        "agree",
        "needs at least two regions to compare",
    );
    for (index, aspect) in spec.agree.iter().enumerate() {
        let field = format!("agree[{index}]");
        found.unless(!spec.agree[..index].contains(aspect), &field, "must not repeat");
        if let Err(rule) = aspect.seen_by(spec) {
            found.unless(false, &field, rule);
        }
    }
}
