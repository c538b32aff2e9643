//! Determines the severity of an incident.

use crate::correlation::{Scope, Verdict, is_obstacle};
use crate::severity::Severity;
use std::collections::BTreeMap;

/// The label that caps the severity of a monitor's incidents.
pub const SEVERITY_LABEL: &str = "severity";

/// Returns the severity of an incident.
///
/// An outage is critical. So is a failure that would be an outage if the regions without data were
/// failing too. Everything else is a warning.
///
/// The [`SEVERITY_LABEL`] label can lower the severity but never raise it. Unrecognised values are
/// ignored.
pub fn severity(verdict: Verdict, scope: Scope, labels: &BTreeMap<String, String>) -> Severity {
    let base_severity = match (verdict, scope) {
        (Verdict::Down, Scope::Regional | Scope::Global) | (Verdict::Unknown, Scope::Local) => {
            Severity::Critical
        }
        _ => Severity::Warning,
    };
    let cap = labels.get(SEVERITY_LABEL).and_then(|value| value.parse().ok());
    base_severity.min(cap.unwrap_or(Severity::Critical))
}

/// Like [`severity`], but treats missing data as critical if the `cause` is a failing token server.
pub(crate) fn severity_with_cause(
    (verdict, scope): (Verdict, Scope),
    cause: Option<&str>,
    labels: &BTreeMap<String, String>,
) -> Severity {
    match cause {
        Some(cause) if is_obstacle(cause) => severity(Verdict::Down, Scope::Global, labels),
        _ => severity(verdict, scope, labels),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Scope::{Global, Local, Regional};
    use Severity::{Critical, Info, Warning};
    use Verdict::{Degraded, Down, Unknown, Up};

    fn severity_label(value: &str) -> BTreeMap<String, String> {
        BTreeMap::from([(SEVERITY_LABEL.to_owned(), value.to_owned())])
    }

    #[test]
    fn severity_is_derived_from_verdict_and_capped_by_label() {
        for (verdict, scope, label, expected) in [
            (Down, Global, "", Critical),
            (Down, Regional, "", Critical),
            (Down, Local, "", Warning),
            (Up, Local, "", Warning),
            (Unknown, Local, "", Critical),
            (Unknown, Global, "", Warning),
            (Degraded, Global, "", Warning),
            (Down, Global, "critical", Critical),
            (Down, Global, "warning", Warning),
            (Down, Global, "info", Info),
            (Degraded, Regional, "critical", Warning),
            (Degraded, Regional, "info", Info),
            (Up, Local, "critical", Warning),
            (Down, Global, "Critical!", Critical),
        ] {
            let actual = severity(verdict, scope, &severity_label(label));
            assert_eq!(actual, expected, "{verdict} {scope} {label}");
        }
        assert_eq!(severity(Down, Global, &BTreeMap::new()), Critical);
    }
}
