//! Typed IDs, so that the compiler rejects a monitor's ID where an organisation's is expected.
//!
//! Every ID wraps a [`Uuid`], and is ordered, formatted, parsed and serialised exactly like one.

use std::fmt;
use std::hash::Hash;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// An ID of any kind, for generic code.
pub trait Id: Copy + Ord + Hash + fmt::Debug + fmt::Display + Send + Sync + 'static {
    fn from_uuid(uuid: Uuid) -> Self;

    fn as_uuid(self) -> Uuid;
}

impl Id for Uuid {
    fn from_uuid(uuid: Uuid) -> Self {
        uuid
    }

    fn as_uuid(self) -> Uuid {
        self
    }
}

macro_rules! define_ids {
    ($($(#[$doc:meta])* $name:ident,)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[derive(Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(Uuid);

        impl $name {
            /// Returns the all-zero ID, which sorts before every other ID.
            pub const fn nil() -> Self {
                Self(Uuid::nil())
            }

            /// Returns the all-ones ID, which sorts after every other ID.
            pub const fn max() -> Self {
                Self(Uuid::max())
            }

            pub const fn from_uuid(uuid: Uuid) -> Self {
                Self(uuid)
            }

            pub fn from_slice(bytes: &[u8]) -> Result<Self, uuid::Error> {
                Uuid::from_slice(bytes).map(Self)
            }

            pub const fn from_u128(value: u128) -> Self {
                Self(Uuid::from_u128(value))
            }

            pub const fn is_nil(self) -> bool {
                self.0.is_nil()
            }

            pub const fn as_uuid(self) -> Uuid {
                self.0
            }

            pub const fn as_u128(self) -> u128 {
                self.0.as_u128()
            }

            pub const fn as_bytes(&self) -> &[u8; 16] {
                self.0.as_bytes()
            }
        }

        impl Id for $name {
            fn from_uuid(uuid: Uuid) -> Self {
                Self(uuid)
            }

            fn as_uuid(self) -> Uuid {
                self.0
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(&self.0, f)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, f)
            }
        }

        impl FromStr for $name {
            type Err = uuid::Error;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                text.parse().map(Self)
            }
        }
    )*};
}

define_ids! {
    /// Identifies an organisation.
    OrganisationId,
    /// Identifies a user.
    UserId,
    /// Identifies who performed an action: a user, an API token, or the channel that delivered the
    /// link used for the action.
    ActorId,
    /// Identifies a user's sign-in session.
    SessionId,
    /// Identifies an API token.
    ApiTokenId,
    /// Identifies an entry in the audit log.
    AuditEntryId,
    /// Identifies a monitor.
    MonitorId,
    /// Identifies a region.
    RegionId,
    /// Identifies an agent enrolment token.
    EnrollmentTokenId,
    /// Identifies a running control plane process, such as a gateway or a lease holder.
    ProcessId,
    /// Identifies one connection between an agent and a gateway.
    AgentSessionId,
    /// Identifies one run of an agent process.
    BootId,
    /// Identifies a round of confirmation checks.
    ConfirmationId,
    /// Identifies a test run of an unsaved monitor.
    TrialId,
    /// Identifies a traceroute.
    TraceId,
    /// Identifies a ping to a heartbeat monitor.
    HeartbeatReportId,
    /// Identifies an incident.
    IncidentId,
    /// Identifies a group of incidents with a common cause.
    GroupId,
    /// Identifies a notification channel.
    ChannelId,
    /// Identifies a notification route.
    RouteId,
    /// Identifies a silence or a maintenance window.
    SuppressionId,
    /// Identifies the delivery of a notification to one recipient.
    DeliveryId,
    /// Identifies a named secret.
    SecretId,
    /// Identifies an SLO.
    ObjectiveId,
    /// Identifies a manual uptime correction.
    CorrectionId,
    /// Identifies a scheduled report.
    ReportScheduleId,
    /// Identifies a status page.
    StatusPageId,
    /// Identifies a post on a status page.
    StatusPostId,
    /// Identifies a status page subscriber.
    SubscriberId,
}

impl ActorId {
    /// Returns the ID for looking up a user, which finds nothing for other kinds of actor.
    pub const fn as_user(self) -> UserId {
        UserId(self.0)
    }

    /// Returns the ID for looking up an API token, which finds nothing for other kinds of actor.
    pub const fn as_token(self) -> ApiTokenId {
        ApiTokenId(self.0)
    }
}

impl From<UserId> for ActorId {
    fn from(user: UserId) -> Self {
        Self(user.0)
    }
}

/// A digest of a monitor's recipients. Monitors with the same audience notify the same channels,
/// and have the same escalation steps, hours and rotations.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Audience(pub u64);

impl Audience {
    pub fn is_unset(&self) -> bool {
        *self == Self::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const UUID: Uuid = Uuid::from_u128(0x0190_a5c3_7b1e_7000_8000_0000_0000_002a);
    const ID: MonitorId = MonitorId::from_uuid(UUID);

    #[test]
    fn formats_and_parses_like_a_uuid() {
        assert_eq!(format!("{ID} {ID:?}"), format!("{UUID} {UUID:?}"));
        assert_eq!(UUID.to_string().parse(), Ok(ID));
        assert!("checkout".parse::<MonitorId>().is_err());
    }

    #[test]
    fn serialises_like_a_uuid() {
        let json = serde_json::to_string(&UUID).unwrap();
        assert_eq!(serde_json::to_string(&ID).unwrap(), json);
        assert_eq!(serde_json::from_str::<MonitorId>(&json).unwrap(), ID);
    }
}
