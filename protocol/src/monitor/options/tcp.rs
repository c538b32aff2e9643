//! The `tcp` section of a monitor.

use super::is_default;
use serde::{Deserialize, Serialize};

/// Options for TCP monitors. By default, a check succeeds as soon as the connection is established.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct TcpOptions {
    /// Whether to use TLS from the start of the connection, as configured in the `tls` section.
    #[serde(skip_serializing_if = "is_default")]
    pub tls: bool,
    /// The send and expect steps to run, in order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<Step>,
}

/// One step of an exchange with the server. An expect step matches against all data received since
/// the last send step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub enum Step {
    /// Text to send unchanged. Write `\r\n` for a line end.
    Send(String),
    /// Hex-encoded bytes to send.
    SendHex(String),
    /// A string to wait for.
    Expect(String),
    /// Hex-encoded bytes to wait for.
    ExpectHex(String),
    /// A regular expression to wait for, matched against bytes.
    ExpectRegex(String),
    /// Start the TLS handshake.
    Starttls,
}
