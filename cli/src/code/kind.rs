//! The resource kinds used in files, and the differences between file fields and API fields.

use serde_json::Value;
use strum::{IntoStaticStr, VariantArray};

/// Fields that only the control plane sets.
const READ_ONLY_FIELDS: [&str; 22] = [
    "id",
    "revision",
    "created_at",
    "created_by",
    "updated_at",
    "state",
    "warnings",
    "disabled_reason",
    "failing_since",
    "old_secret_until",
    "public_key",
    "unknown_monitors",
    "next_starts_at",
    "next_ends_at",
    "subscribers",
    "uses",
    "used_by",
    "value_changed_at",
    "password_changed_at",
    "refreshed_at",
    "failure",
    "on_call",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, IntoStaticStr, VariantArray)]
pub(crate) enum Kind {
    Secret,
    Channel,
    Monitor,
    Route,
    MaintenanceWindow,
    StatusPage,
    Objective,
    ReportSchedule,
}

impl Kind {
    /// Returns all kinds, with referenced kinds first.
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        Self::VARIANTS.iter().copied()
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::all().find(|kind| eq_ignore_case_and_separators(kind.name(), name))
    }

    pub(crate) fn from_resource(resource: &Value) -> Option<Self> {
        Self::from_name(resource["kind"].as_str()?)
    }

    /// Returns the validation message for an unknown kind.
    pub(crate) fn unknown_kind_message() -> String {
        format!("must be one of {}", Vec::from_iter(Self::all().map(Self::name)).join(", "))
    }

    pub(crate) fn name(self) -> &'static str {
        self.into()
    }

    /// Returns the API path of this kind's list endpoint.
    pub(crate) fn api_path(self) -> &'static str {
        match self {
            Self::Secret => "secrets",
            Self::Channel => "channels",
            Self::Monitor => "monitors",
            Self::Route => "routes",
            Self::MaintenanceWindow => "maintenance-windows",
            Self::StatusPage => "status-pages",
            Self::Objective => "objectives",
            Self::ReportSchedule => "report-schedules",
        }
    }

    /// Returns `true` if only the control plane sets `field`. A secret's `source` is writable,
    /// because it specifies the secret manager.
    pub(crate) fn is_read_only(self, field: &str) -> bool {
        READ_ONLY_FIELDS.contains(&field) || (field == "source" && self != Self::Secret)
    }

    /// Normalises a resource name in the same way as the control plane.
    pub(crate) fn normalise_name(self, name: &str) -> String {
        match self {
            Self::Secret => name.trim().to_lowercase(),
            Self::MaintenanceWindow => name.trim().to_owned(),
            _ => hyperverge_protocol::names::to_slug(name.to_owned()),
        }
    }
}

/// Compares two strings ignoring case and separators, so that `StatusPage` equals `status-page`.
pub(super) fn eq_ignore_case_and_separators(a: &str, b: &str) -> bool {
    let normalise = |word: &str| word.replace(['-', '_', ' '], "").to_ascii_lowercase();
    normalise(a) == normalise(b)
}

/// Renames a field, for example to convert between `type` in files and `kind` in the API.
pub(crate) fn rename_field(resource: &mut Value, from: &str, to: &str) {
    if let Some(fields) = resource.as_object_mut()
        && let Some(value) = fields.remove(from)
    {
        fields.insert(to.to_owned(), value);
    }
}
