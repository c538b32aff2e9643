//! The `icmp` section of a monitor.

use super::is_default;
use crate::duration::Span;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Options for ICMP monitors, which send echo requests (RFC 792, RFC 4443).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IcmpOptions {
    /// Number of echo requests per check, from 1 to 100.
    pub packets: u8,
    /// Delay between requests, from 10ms to 10s. All requests must fit within the timeout.
    pub spacing: Span,
    /// Payload size in bytes, from 16 to 1472.
    pub size: u16,
    /// Time to live (hop limit). Defaults to the setting of the agent's host.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<u8>,
    /// Whether to prevent packets from being fragmented.
    #[serde(skip_serializing_if = "is_default")]
    pub dont_fragment: bool,
}

impl Default for IcmpOptions {
    fn default() -> Self {
        Self {
            packets: 3,
            spacing: Span(Duration::from_millis(200)),
            size: 56,
            ttl: None,
            dont_fragment: false,
        }
    }
}
