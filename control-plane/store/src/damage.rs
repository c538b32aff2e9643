//! Reports stored values that can't be read, because they are damaged or a newer release wrote them.
//!
//! Monitors are evaluated in batches, so an error in one row would stop the alerts of the whole
//! batch. Use this module for state that is optional or can be rebuilt. Never use it for settings
//! such as teams or routes, where a default would change who has access or who is alerted.

use crate::limits::DAMAGE_LOG_INTERVAL;
use crate::{Row, StoreError};
use hyperverge_control_base::clock;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;
use tracing::error;
use uuid::Uuid;

/// When each column was last reported, because a damaged row is read again on every evaluation.
static REPORTED_AT: Mutex<BTreeMap<&str, Instant>> = Mutex::new(BTreeMap::new());

/// Logs an unreadable value. `error` must not quote decrypted data.
pub fn report(column: &'static str, id: Option<Uuid>, error: impl Display) {
    let now = clock::monotonic();
    let mut reported_at = REPORTED_AT.lock().unwrap_or_else(PoisonError::into_inner);
    if reported_at.get(column).is_none_or(|at| now - *at >= DAMAGE_LOG_INTERVAL) {
        reported_at.insert(column, now);
        let id = id.map(|id| id.to_string());
        error!(column, id, %error, "ignoring an unreadable value in the database");
    }
}

/// Decodes a Protocol Buffers column, or reports the error and returns `None`.
pub fn decode<M: prost::Message + Default>(column: &'static str, bytes: &[u8]) -> Option<M> {
    M::decode(bytes).inspect_err(|error| report(column, None, error)).ok()
}

impl Row {
    /// Returns the value that `read` extracts from this row, or reports the error and returns `None`.
    pub(crate) fn read_or_report<T>(
        &self,
        read: impl FnOnce(&Self) -> Result<T, StoreError>,
    ) -> Option<T> {
        let report_error = |error: &StoreError| match error {
            StoreError::Column { column, source } => report(column, self.logged_id(), source),
            other => report("unknown", self.logged_id(), other),
        };
        read(self).inspect_err(report_error).ok()
    }

    /// Deserialises a nullable JSON column. An invalid value is reported and replaced by the default.
    pub(crate) fn json_or_report<T: DeserializeOwned + Default>(
        &self,
        column: &'static str,
    ) -> Result<T, StoreError> {
        self.json_or_else(column, |_| None)
    }

    /// Like [`Self::json_or_report`], but keeps the valid fields of a `#[serde(default)]` struct.
    pub(crate) fn json_fields_or_report<T: DeserializeOwned + Default>(
        &self,
        column: &'static str,
    ) -> Result<T, StoreError> {
        self.json_or_else(column, |text| {
            let mut fields: Map<String, Value> = serde_json::from_str(text).ok()?;
            fields.retain(|name, value| T::deserialize(json!({ name: value })).is_ok());
            T::deserialize(Value::Object(fields)).ok()
        })
    }

    fn json_or_else<T: DeserializeOwned + Default>(
        &self,
        column: &'static str,
        recover: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, StoreError> {
        let Some(text) = self.get::<Option<String>>(column)? else { return Ok(T::default()) };
        Ok(serde_json::from_str(&text).unwrap_or_else(|error| {
            report(column, self.logged_id(), error);
            recover(&text).unwrap_or_default()
        }))
    }

    /// Returns the ID of the row or its monitor, if the query selected either.
    fn logged_id(&self) -> Option<Uuid> {
        self.get("id").or_else(|_| self.get("monitor_id")).ok()
    }
}
