//! A small whole installation: made by one version, opened by another.
//!
//! [`furnish()`] makes one of everything that an installation stores. [`pack()`] writes it into a folder
//! with the answers of its API. [`open()`] starts from such a folder with other programs.

mod api;
mod format_2;
mod format_3;
mod format_4;
mod furnish;
mod open;
mod pack;
mod releases;

pub use format_2::{ADMIN, Credentials, furnish_format_2, post_form};
pub use format_3::{check_format_3, furnish_format_3};
pub use format_4::{RecordedToken, check_format_4, furnish_format_4};
pub use furnish::{OUTAGE, furnish};
pub use open::{open, read_record};
pub use pack::pack;
pub use releases::Release;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::net::{IpAddr, Ipv4Addr};

/// Where the targets of a recorded installation listen. Today's agents may not probe this address, so a
/// test never reaches a program that happens to use an old target's port.
pub const TARGETS: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 83, 0, 1));
/// Where the targets listen after the upgrade.
const NEW_TARGETS: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// One agent each.
pub const REGIONS: [&str; 2] = ["eu-west", "us-east"];
/// What an installation needs to give the same answers again, whenever and on whatever port it is opened.
pub const SETTINGS: [(&str, &str); 2] = [
    ("HYPERVERGE_SERVER__PUBLIC_URL", "https://hyperverge.example"),
    ("HYPERVERGE_RETENTION__RESULTS_DAYS", "3650"),
];

/// The role that answers the API and changes nothing by itself.
pub const API_ONLY: &str = "api";

const RECORD_FILE: &str = "recorded.json";
const DUMP_FILE: &str = "postgres.sql";

/// What is known about a packed installation besides its files.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Recorded {
    /// What the webhook channel signs with.
    pub webhook_secret: String,
    /// Agents had no control plane from then on, and their spools hold what they saw. RFC 3339, as in the API.
    pub away_since: String,
    /// When the agents stopped.
    pub away_until: String,
    /// Format 1 has none.
    pub credentials: Option<Credentials>,
    /// Present from format 4 on.
    pub enrollment_token: Option<RecordedToken>,
    /// The API's answers by path.
    pub answers: Map<String, Value>,
}
