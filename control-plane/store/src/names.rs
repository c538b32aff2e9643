//! Resolves the resource names used in URL paths and configuration files.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::ids::{Id, OrganisationId};
use hyperverge_protocol::names::to_slug;

/// Queries that map between names and IDs for one resource type. In each query, `$1` is the
/// organisation ID.
#[derive(Debug)]
pub struct Names {
    id: &'static str,
    name: &'static str,
    /// Normalises a user-supplied name to its stored form.
    normal: fn(&str) -> String,
}

macro_rules! name_queries {
    ($table:literal, $column:literal, $normalise:expr $(, $filter:literal)?) => {
        Names {
            id: concat!("SELECT id FROM ", $table, " WHERE organisation_id = $1 AND ", $column,
                " = $2 ", $($filter,)? " ORDER BY id DESC LIMIT 1"),
            name: concat!("SELECT ", $column, " AS name FROM ", $table,
                " WHERE organisation_id = $1 AND id = $2"),
            normal: $normalise,
        }
    };
}

pub const MONITORS: Names = name_queries!("monitors", "name", slugify);
pub const CHANNELS: Names = name_queries!("channels", "name", slugify);
pub const ROUTES: Names = name_queries!("routes", "name", slugify);
pub const OBJECTIVES: Names = name_queries!("objectives", "name", slugify);
pub const REPORT_SCHEDULES: Names = name_queries!("report_schedules", "name", slugify);
pub const STATUS_PAGES: Names = name_queries!("status_pages", "name", slugify);
pub const REGIONS: Names = name_queries!("regions", "name", slugify);
pub const SECRETS: Names = name_queries!("secrets", "lower_name", trim_and_lowercase);
pub const USERS: Names = name_queries!("users", "email", trim_and_lowercase);
/// Maintenance window names need not be unique. A name resolves to the window that ends last.
pub const MAINTENANCE_WINDOWS: Names = Names {
    id: "SELECT id FROM suppressions WHERE organisation_id = $1 AND TRIM(text) = $2
        AND kind = 'maintenance' ORDER BY ends_at DESC, id DESC LIMIT 1",
    ..name_queries!("suppressions", "text", |name| name.trim().to_owned())
};

fn slugify(name: &str) -> String {
    to_slug(name.to_owned())
}

fn trim_and_lowercase(name: &str) -> String {
    name.trim().to_lowercase()
}

impl Names {
    /// Returns the ID of the resource with the given name.
    pub async fn find_id<I: Id>(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        name: &str,
    ) -> Result<Option<I>, StoreError> {
        // Skip the query for names with control characters, because PostgreSQL rejects strings
        // containing NUL.
        if name.contains(char::is_control) {
            return Ok(None);
        }
        let row = tx.fetch_optional(self.id, params![organisation, (self.normal)(name)]).await?;
        row.map(|row| row.get("id").map(I::from_uuid)).transpose()
    }

    /// Returns the name of the resource with the given ID.
    pub async fn find_name(
        &self,
        tx: &mut Tx,
        organisation: OrganisationId,
        id: impl Id,
    ) -> Result<Option<String>, StoreError> {
        let row = tx.fetch_optional(self.name, params![organisation, id.as_uuid()]).await?;
        row.map(|row| row.get("name")).transpose()
    }
}
