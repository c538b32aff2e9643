//! A small but complete installation that is created by one version and opened by another.
//!
//! [`populate()`] creates one of each kind of stored object. [`pack()`] saves the installation and
//! its API responses to a directory. [`open()`] restores it with different binaries.

mod api;
mod format_1;
mod format_2;
mod format_3;
mod format_4;
mod format_5;
mod format_6;
mod open;
mod pack;
mod releases;

pub use format_1::{RECOVERED_MONITOR, populate};
pub use format_2::{ADMIN_EMAIL, Credentials, populate_format_2, post_form};
pub use format_3::{check_format_3, populate_format_3};
pub use format_4::{RecordedToken, check_format_4, populate_format_4};
pub use format_5::{
    Format5Secrets, check_format_5, check_open_incidents_stay_silent, populate_format_5,
};
pub use format_6::{check_format_6, populate_format_6};
pub use open::{open, read_recording};
pub use pack::pack;
pub use releases::Release;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::net::{IpAddr, Ipv4Addr};

/// The address of a recorded installation's targets. Upgraded agents aren't allowed to check it, so
/// a test never reaches an unrelated process that reuses an old target's port.
pub const RECORDED_TARGET_IP: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 83, 0, 1));
/// The address of the targets after the upgrade.
const UPGRADED_TARGET_IP: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// The installation's regions, which have one agent each.
pub const REGIONS: [&str; 2] = ["eu-west", "us-east"];
/// Settings that keep API responses identical, regardless of when and on which port the
/// installation is opened.
pub const SETTINGS: [(&str, &str); 2] = [
    ("HYPERVERGE_SERVER__PUBLIC_URL", "https://hyperverge.example"),
    ("HYPERVERGE_RETENTION__RESULTS_DAYS", "3650"),
];

/// The role that serves the API without making any background changes.
pub const API_ROLE: &str = "api";

const RECORDING_FILE: &str = "recorded.json";
const DUMP_FILE: &str = "postgres.sql";

/// Metadata saved alongside a packed installation's files.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Recording {
    /// The webhook channel's signing secret.
    pub webhook_secret: String,
    /// When the control plane stopped, in RFC 3339 format. Later results are still in the agents'
    /// spools.
    #[serde(rename = "away_since")]
    pub control_plane_stopped_at: String,
    /// When the agents stopped, in RFC 3339 format.
    #[serde(rename = "away_until")]
    pub agents_stopped_at: String,
    /// Credentials issued during the recording. Only present for storage format 2 and later.
    pub credentials: Option<Credentials>,
    /// An enrolment token issued during the recording. Only present for storage format 4 and later.
    pub enrollment_token: Option<RecordedToken>,
    /// Only present for storage format 5 and later.
    pub format_5_secrets: Option<Format5Secrets>,
    /// The recorded API responses, keyed by path.
    #[serde(rename = "answers")]
    pub responses: Map<String, Value>,
}
