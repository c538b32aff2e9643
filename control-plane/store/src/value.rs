//! Parameter and column types that work with both SQLite and PostgreSQL.

use super::StoreError;
use hyperverge_control_core::ids::{
    ActorId, AgentSessionId, ApiTokenId, AuditEntryId, BootId, ChannelId, ConfirmationId,
    CorrectionId, DeliveryId, EnrollmentTokenId, GroupId, HeartbeatReportId, Id, IncidentId,
    MonitorId, ObjectiveId, OrganisationId, ProcessId, RegionId, ReportScheduleId, RouteId,
    SecretId, SessionId, StatusPageId, StatusPostId, SubscriberId, SuppressionId, TraceId, TrialId,
    UserId,
};
use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp, TimestampMicros};
use sqlx::{Postgres, Row as _, Sqlite};
use std::convert::identity;
use uuid::Uuid;

/// A statement parameter. `None` represents a typed `NULL`, which PostgreSQL requires.
#[derive(Debug, Clone)]
pub enum Value {
    Int(Option<i64>),
    Real(Option<f64>),
    Bool(Option<bool>),
    Text(Option<String>),
    Bytes(Option<Vec<u8>>),
    Uuid(Option<Uuid>),
    /// A list of IDs, for use with [`crate::in_list_sql!`].
    Uuids(Vec<Uuid>),
    /// A list of strings, for use with [`crate::in_list_sql!`].
    Texts(Vec<String>),
}

impl Value {
    /// Creates a list parameter from IDs of any kind.
    pub fn ids(ids: impl IntoIterator<Item = impl Id>) -> Self {
        Self::Uuids(ids.into_iter().map(Id::as_uuid).collect())
    }
}

macro_rules! impl_from {
    ($($source:ty => $variant:ident, $convert:expr;)*) => {$(
        impl From<$source> for Value {
            fn from(value: $source) -> Self {
                Self::$variant(Some($convert(value)))
            }
        }
        impl From<Option<$source>> for Value {
            fn from(value: Option<$source>) -> Self {
                Self::$variant(value.map($convert))
            }
        }
    )*};
}

impl_from! {
    i64 => Int, |v| v;
    i32 => Int, i64::from;
    u32 => Int, i64::from;
    f64 => Real, |v| v;
    bool => Bool, |v| v;
    &str => Text, str::to_owned;
    String => Text, |v| v;
    &String => Text, String::clone;
    Vec<u8> => Bytes, |v| v;
    &[u8] => Bytes, <[u8]>::to_vec;
    Timestamp => Int, Timestamp::as_millis;
    TimeDelta => Int, TimeDelta::as_millis;
    TimestampMicros => Int, TimestampMicros::as_micros;
    Micros => Int, Micros::as_micros;
}

impl From<Vec<String>> for Value {
    fn from(values: Vec<String>) -> Self {
        Self::Texts(values)
    }
}

/// A type that can be read from a column of either database.
pub trait Column {
    /// The type that the database drivers decode.
    type Raw: for<'r> sqlx::Decode<'r, Sqlite>
        + sqlx::Type<Sqlite>
        + for<'r> sqlx::Decode<'r, Postgres>
        + sqlx::Type<Postgres>;

    fn from_raw(raw: Self::Raw) -> Self;
}

impl<T: Column> Column for Option<T> {
    type Raw = Option<T::Raw>;

    fn from_raw(raw: Self::Raw) -> Self {
        raw.map(T::from_raw)
    }
}

macro_rules! impl_column {
    ($($raw:ty => $target:ty, $convert:expr;)*) => {$(
        impl Column for $target {
            type Raw = $raw;

            fn from_raw(raw: $raw) -> Self {
                $convert(raw)
            }
        }
    )*};
}

impl_column! {
    i64 => i64, identity;
    i32 => i32, identity;
    i64 => u32, |count| u32::try_from(count).unwrap_or(u32::MAX);
    i64 => usize, |count| usize::try_from(count).unwrap_or(usize::MAX);
    f64 => f64, identity;
    bool => bool, identity;
    String => String, identity;
    Vec<u8> => Vec<u8>, identity;
    i64 => Timestamp, Timestamp::from_millis;
    i64 => TimeDelta, TimeDelta::from_millis;
    i64 => TimestampMicros, TimestampMicros::from_micros;
    i64 => Micros, Micros::from_micros;
}

/// Makes ID types usable as parameters and columns. A blanket implementation over [`Id`] would
/// conflict with the implementations above, because the trait is defined in another crate.
macro_rules! impl_ids {
    ($($id:ty),* $(,)?) => {$(
        impl_from! {
            $id => Uuid, Id::as_uuid;
            &$id => Uuid, |id: &$id| id.as_uuid();
        }

        impl From<Vec<$id>> for Value {
            fn from(ids: Vec<$id>) -> Self {
                Self::ids(ids)
            }
        }

        impl_column! { Uuid => $id, Id::from_uuid; }
    )*};
}

impl_ids! {
    ActorId, AgentSessionId, ApiTokenId, AuditEntryId, BootId, ChannelId, ConfirmationId,
    CorrectionId, DeliveryId, EnrollmentTokenId, GroupId, HeartbeatReportId, IncidentId, MonitorId,
    ObjectiveId, OrganisationId, ProcessId, RegionId, ReportScheduleId, RouteId, SecretId,
    SessionId, StatusPageId, StatusPostId, SubscriberId, SuppressionId, TraceId, TrialId, UserId,
    Uuid,
}

/// A row returned by a query.
#[derive(Debug)]
pub struct Row(pub(super) RowKind);

#[derive(Debug)]
pub(super) enum RowKind {
    Sqlite(sqlx::sqlite::SqliteRow),
    Postgres(sqlx::postgres::PgRow),
}

impl Row {
    /// Reads a column by name, for example `row.get::<i64>("revision")?` or
    /// `row.get::<Option<String>>("reason")?`.
    pub fn get<T: Column>(&self, column: &'static str) -> Result<T, StoreError> {
        match &self.0 {
            RowKind::Sqlite(row) => row.try_get(column),
            RowKind::Postgres(row) => row.try_get(column),
        }
        .map(T::from_raw)
        .map_err(|error| StoreError::Column { column, source: Box::new(error) })
    }

    /// Deserialises a text column that contains JSON.
    pub fn json<T: serde::de::DeserializeOwned>(
        &self,
        column: &'static str,
    ) -> Result<T, StoreError> {
        let text: String = self.get(column)?;
        serde_json::from_str(&text)
            .map_err(|error| StoreError::Column { column, source: Box::new(error) })
    }

    /// Deserialises a nullable text column that contains JSON.
    pub fn json_optional<T: serde::de::DeserializeOwned>(
        &self,
        column: &'static str,
    ) -> Result<Option<T>, StoreError> {
        self.get::<Option<String>>(column)?.map(|_| self.json(column)).transpose()
    }

    /// Parses a text column using `FromStr`.
    pub fn parse<T>(&self, column: &'static str) -> Result<T, StoreError>
    where
        T: std::str::FromStr,
        T::Err: std::error::Error + Send + Sync + 'static,
    {
        let text: String = self.get(column)?;
        text.parse().map_err(|error: T::Err| StoreError::Column { column, source: Box::new(error) })
    }

    /// Parses a nullable text column using `FromStr`.
    pub fn parse_optional<T>(&self, column: &'static str) -> Result<Option<T>, StoreError>
    where
        T: std::str::FromStr,
        T::Err: std::error::Error + Send + Sync + 'static,
    {
        let text: Option<String> = self.get(column)?;
        text.map(|text| text.parse())
            .transpose()
            .map_err(|error: T::Err| StoreError::Column { column, source: Box::new(error) })
    }
}
