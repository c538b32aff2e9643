//! The kinds of resources that files can describe.

use super::{Applied, Put};
use crate::api::v1::channels::Channels;
use crate::api::v1::maintenance_windows::MaintenanceWindows;
use crate::api::v1::monitors::Monitors;
use crate::api::v1::routes::Routes;
use crate::api::v1::secrets::Secrets;
use crate::api::v1::status_pages::StatusPages;
use crate::api::{Api, Problem, input::JsonBody};
use crate::limits::{CHANNELS, MAINTENANCE_WINDOWS, ROUTES, SECRETS, STATUS_PAGES};
use crate::secrets::SourceValues;
use crate::settings::LimitsSettings;
use crate::store::Tx;
use hyperverge_control_core::people::Caller;
use strum::{AsRefStr, EnumString, VariantArray};
use uuid::Uuid;

/// Kinds that others name come first.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, AsRefStr, EnumString, VariantArray,
)]
pub(super) enum Kind {
    Secret,
    Channel,
    Monitor,
    Route,
    MaintenanceWindow,
    StatusPage,
}

impl Kind {
    /// How many of them one request may have: as many as an organisation.
    pub(super) fn most(self, limits: &LimitsSettings) -> usize {
        let most = match self {
            Self::Secret => SECRETS,
            Self::Channel => CHANNELS,
            // An organisation keeps its monitors when the operator lowers the limit.
            Self::Monitor => limits.monitors.max(LimitsSettings::default().monitors).into(),
            Self::Route => ROUTES,
            Self::MaintenanceWindow => MAINTENANCE_WINDOWS,
            Self::StatusPage => STATUS_PAGES,
        };
        usize::try_from(most).unwrap_or(0)
    }

    pub(super) async fn put(
        self,
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        values: &SourceValues,
    ) -> Result<Put, Problem> {
        match self {
            Self::Secret => Secrets::put(tx, api, caller, body, values).await,
            Self::Channel => Channels::put(tx, api, caller, body).await,
            Self::Monitor => Monitors::put(tx, api, caller, body).await,
            Self::Route => Routes::put(tx, api, caller, body).await,
            Self::MaintenanceWindow => MaintenanceWindows::put(tx, api, caller, body).await,
            Self::StatusPage => StatusPages::put(tx, api, caller, body).await,
        }
    }

    pub(super) async fn end(
        self,
        tx: &mut Tx,
        caller: Caller,
        id: Uuid,
    ) -> Result<Option<String>, Problem> {
        match self {
            Self::Secret => Secrets::end(tx, caller, id).await,
            Self::Channel => Channels::end(tx, caller, id).await,
            Self::Monitor => Monitors::end(tx, caller, id).await,
            Self::Route => Routes::end(tx, caller, id).await,
            Self::MaintenanceWindow => MaintenanceWindows::end(tx, caller, id).await,
            Self::StatusPage => StatusPages::end(tx, caller, id).await,
        }
    }
}
