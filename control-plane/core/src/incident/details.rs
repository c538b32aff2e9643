//! The facts of an incident that have no column of their own. Sentences are made from them.

use super::Delay;
use crate::ids::ChannelId;
use crate::recovery::{EndFacts, FailedRegion};
use hyperverge_protocol::monitor::Quorum;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Stored as JSON with the incident.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Details {
    /// Of two failures with one verdict and scope, the higher stage is worse.
    #[serde(skip_serializing_if = "is_default")]
    pub stage: i64,
    /// How often it was bad news again: an outage returned to its quorum, or a failure rate began or became total.
    #[serde(skip_serializing_if = "is_default")]
    pub relapses: u32,
    /// The channels for which an objective's bad time is no news, because they know its outages.
    #[serde(skip_serializing_if = "is_default")]
    pub spared: BTreeSet<ChannelId>,
    /// What the summary names. Another set is a change.
    #[serde(skip_serializing_if = "is_default")]
    pub members: BTreeSet<String>,
    /// The settings of an objective that decide what is bad. An end after an edit is no recovery.
    #[serde(skip_serializing_if = "is_default")]
    pub definition: Option<String>,
    /// The share of a failure rate.
    #[serde(skip_serializing_if = "is_default")]
    pub percent: Option<u32>,
    /// The monitor's failure when it last had its quorum.
    #[serde(skip_serializing_if = "is_default")]
    pub quorum: Option<QuorumFailure>,
    #[serde(skip_serializing_if = "is_default")]
    pub end: Option<EndFacts>,
    /// Set if the summary says how long the failure lasted.
    #[serde(skip_serializing_if = "is_default")]
    pub recovery: Option<RecoveryWords>,
    /// Why people hear of it late.
    #[serde(skip_serializing_if = "is_default")]
    pub delay: Option<Delay>,
    /// The delivery error of a failing channel.
    #[serde(skip_serializing_if = "is_default")]
    pub delivery_error: Option<String>,
}

/// A failure that has reached its quorum, or lacks only regions without data for it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumFailure {
    /// Only these regions can show its recovery.
    pub regions: Vec<FailedRegion>,
    /// What they saw, in a few words.
    pub seen: Option<String>,
    pub rule: Option<FailureRule>,
}

/// The part of a policy that a person can raise above a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureRule {
    pub quorum: Quorum,
    /// The share of failed checks from which the monitor is degraded.
    pub rate_percent: Option<u32>,
}

/// What the sentence about a recovery has after the duration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryWords {
    /// Names the regions that saw the failure and have no data.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unseen: Option<String>,
    pub rest: String,
    /// The target answered although it should not.
    #[serde(default, skip_serializing_if = "is_default")]
    pub was_inverted: bool,
}

impl Details {
    pub(super) fn is_empty(&self) -> bool {
        is_default(self)
    }
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
