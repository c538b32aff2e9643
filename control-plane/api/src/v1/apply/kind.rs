//! The kinds of resources that can be managed as code.

use super::one::ApplyContext;
use super::{ManagedResource, UpsertOutcome};
use crate::Problem;
use crate::input::JsonBody;
use crate::limits::{
    MAX_CHANNELS, MAX_MAINTENANCE_WINDOWS, MAX_OBJECTIVES, MAX_REPORT_SCHEDULES, MAX_ROUTES,
    MAX_SECRETS, MAX_STATUS_PAGES,
};
use crate::v1::channels::Channels;
use crate::v1::definitions;
use crate::v1::maintenance_windows::MaintenanceWindows;
use crate::v1::monitors::Monitors;
use crate::v1::routes::Routes;
use crate::v1::secrets::Secrets;
use crate::v1::status_pages::StatusPages;
use hyperverge_api_types::{Objective, ReportSchedule};
use hyperverge_control_base::settings::LimitsSettings;
use hyperverge_control_core::ids::{Id, OrganisationId, SuppressionId};
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::names::{self, Names};
use hyperverge_control_store::{Tx, suppressions};
use strum::{AsRefStr, EnumString, VariantArray};
use uuid::Uuid;

/// A resource kind. Variants are in dependency order, so referenced kinds come first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, AsRefStr, EnumString, VariantArray,
)]
pub(super) enum ResourceKind {
    Secret,
    Channel,
    Monitor,
    Route,
    MaintenanceWindow,
    StatusPage,
    Objective,
    ReportSchedule,
}

impl ResourceKind {
    /// Returns the maximum number of resources of this kind per request, which is the
    /// per-organisation limit.
    pub(super) fn max_per_request(self, limits: &LimitsSettings) -> usize {
        let max = match self {
            Self::Secret => MAX_SECRETS,
            Self::Channel => MAX_CHANNELS,
            // Allow at least the default, because organisations keep their existing monitors if the
            // operator lowers the limit.
            Self::Monitor => limits.monitors.max(LimitsSettings::default().monitors).into(),
            Self::Route => MAX_ROUTES,
            Self::MaintenanceWindow => MAX_MAINTENANCE_WINDOWS,
            Self::StatusPage => MAX_STATUS_PAGES,
            Self::Objective => MAX_OBJECTIVES,
            Self::ReportSchedule => MAX_REPORT_SCHEDULES,
        };
        usize::try_from(max).unwrap_or(0)
    }

    /// Parses a kind, ignoring case and separators.
    pub(super) fn parse_lenient(text: &str) -> Option<Self> {
        let normalised = text.replace(['-', '_', ' '], "");
        Self::VARIANTS.iter().copied().find(|kind| kind.as_ref().eq_ignore_ascii_case(&normalised))
    }

    pub(super) fn audit_name(self) -> &'static str {
        match self {
            Self::Secret => "secret",
            Self::Channel => "channel",
            Self::Monitor => "monitor",
            Self::Route => "route",
            Self::MaintenanceWindow => "maintenance-window",
            Self::StatusPage => "status-page",
            Self::Objective => "objective",
            Self::ReportSchedule => "report-schedule",
        }
    }

    pub(super) fn name_index(self) -> &'static Names {
        match self {
            Self::Secret => &names::SECRETS,
            Self::Channel => &names::CHANNELS,
            Self::Monitor => &names::MONITORS,
            Self::Route => &names::ROUTES,
            Self::MaintenanceWindow => &names::MAINTENANCE_WINDOWS,
            Self::StatusPage => &names::STATUS_PAGES,
            Self::Objective => &names::OBJECTIVES,
            Self::ReportSchedule => &names::REPORT_SCHEDULES,
        }
    }

    /// Returns the ID of the resource with this name. Maintenance windows that have ended are
    /// ignored, so their names can be reused.
    pub(super) async fn find_by_name(
        self,
        tx: &mut Tx,
        organisation: OrganisationId,
        name: &str,
    ) -> Result<Option<Uuid>, Problem> {
        let id = self.name_index().find_id(tx, organisation, name).await?;
        if self != Self::MaintenanceWindow {
            return Ok(id);
        }

        let window = suppressions::MAINTENANCE_WINDOWS
            .lock_optional(tx, organisation, id.map(SuppressionId::from_uuid))
            .await?;
        let now = tx.now().await?;
        let is_current = window.is_some_and(|window| window.expires_at() > now);
        Ok(if is_current { id } else { None })
    }

    pub(super) async fn upsert(
        self,
        tx: &mut Tx,
        ctx: ApplyContext<'_>,
        body: JsonBody,
        existing_id: Option<Uuid>,
    ) -> Result<UpsertOutcome, Problem> {
        let ApplyContext { api, caller, secret_values, .. } = ctx;
        match self {
            Self::Secret => {
                Secrets::upsert(
                    tx,
                    api,
                    caller,
                    body,
                    existing_id.map(Id::from_uuid),
                    secret_values,
                )
                .await
            }
            Self::Channel => {
                Channels::upsert(tx, api, caller, body, existing_id.map(Id::from_uuid)).await
            }
            Self::Monitor => {
                Monitors::upsert(tx, api, caller, body, existing_id.map(Id::from_uuid)).await
            }
            Self::Route => {
                Routes::upsert(tx, api, caller, body, existing_id.map(Id::from_uuid)).await
            }
            Self::MaintenanceWindow => {
                MaintenanceWindows::upsert(tx, api, caller, body, existing_id.map(Id::from_uuid))
                    .await
            }
            Self::Objective => {
                definitions::put::<_, Objective>(tx, caller, body, existing_id.map(Id::from_uuid))
                    .await
            }
            Self::ReportSchedule => {
                definitions::put::<_, ReportSchedule>(
                    tx,
                    caller,
                    body,
                    existing_id.map(Id::from_uuid),
                )
                .await
            }
            Self::StatusPage => {
                StatusPages::upsert(tx, api, caller, body, existing_id.map(Id::from_uuid)).await
            }
        }
    }

    pub(super) async fn delete(
        self,
        tx: &mut Tx,
        caller: Caller,
        id: Uuid,
    ) -> Result<Option<String>, Problem> {
        match self {
            Self::Secret => Secrets::delete(tx, caller, Id::from_uuid(id)).await,
            Self::Channel => Channels::delete(tx, caller, Id::from_uuid(id)).await,
            Self::Monitor => Monitors::delete(tx, caller, Id::from_uuid(id)).await,
            Self::Route => Routes::delete(tx, caller, Id::from_uuid(id)).await,
            Self::MaintenanceWindow => {
                MaintenanceWindows::delete(tx, caller, Id::from_uuid(id)).await
            }
            Self::Objective => {
                definitions::delete_by_id::<_, Objective>(tx, caller, Id::from_uuid(id)).await
            }
            Self::ReportSchedule => {
                definitions::delete_by_id::<_, ReportSchedule>(tx, caller, Id::from_uuid(id)).await
            }
            Self::StatusPage => StatusPages::delete(tx, caller, Id::from_uuid(id)).await,
        }
    }
}
