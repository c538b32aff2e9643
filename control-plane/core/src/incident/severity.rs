//! Determines the severity of an incident.

use crate::correlation::{Scope, TOKEN_SERVER, Verdict};
use crate::severity::Severity;
use std::collections::BTreeMap;

/// The label that caps the severity of a monitor's incidents.
pub const SEVERITY_LABEL: &str = "severity";

/// Returns the severity of an incident.
///
/// An outage is critical, even if it only misses the quorum because some regions have no data.
/// Everything else is a warning. The [`SEVERITY_LABEL`] label can lower the severity but never
/// raise it, and unrecognised values are ignored.
pub fn severity(verdict: Verdict, scope: Scope, labels: &BTreeMap<String, String>) -> Severity {
    let seen = match (verdict, scope) {
        (Verdict::Down, Scope::Regional | Scope::Global) | (Verdict::Unknown, Scope::Local) => {
            Severity::Critical
        }
        _ => Severity::Warning,
    };
    let cap = labels.get(SEVERITY_LABEL).and_then(|word| word.parse().ok());
    seen.min(cap.unwrap_or(Severity::Critical))
}

/// Like [`severity`], but treats missing data as critical if the `cause` is a failing token server.
pub(crate) fn with_cause(
    (verdict, scope): (Verdict, Scope),
    cause: Option<&str>,
    labels: &BTreeMap<String, String>,
) -> Severity {
    match cause {
        Some(TOKEN_SERVER) => severity(Verdict::Down, Scope::Global, labels),
        _ => severity(verdict, scope, labels),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Scope::{Global, Local, Regional};
    use Severity::{Critical, Info, Warning};
    use Verdict::{Degraded, Down, Unknown, Up};

    fn labelled(word: &str) -> BTreeMap<String, String> {
        BTreeMap::from([(SEVERITY_LABEL.to_owned(), word.to_owned())])
    }

    #[test]
    fn verdict_and_scope_decide_and_the_label_caps() {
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
            let found = severity(verdict, scope, &labelled(label));
            assert_eq!(found, expected, "{verdict} {scope} {label}");
        }
        assert_eq!(severity(Down, Global, &BTreeMap::new()), Critical);
    }
}
