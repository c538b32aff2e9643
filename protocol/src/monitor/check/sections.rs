//! Rejects sections that belong to other monitor kinds, because users might rely on options that
//! have no effect.

use super::Problems;
use crate::monitor::{Kind, MonitorSpec};

pub(super) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    for kind in Kind::ALL {
        problems.require(
            kind == spec.kind || !(kind.info().has_options)(spec),
            kind.as_str(),
            format!("has options that are only supported for {} checks", kind.as_str()),
        );
    }
}
