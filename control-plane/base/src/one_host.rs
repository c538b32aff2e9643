//! Setup state for a single-host installation, which runs its own agent.
//!
//! The `hyperverge` package and image create a `one-host` directory in the data directory. When it
//! exists, the server listens on all interfaces and the first registration requires a setup code.
//!
//! | File | Contents | Lifetime |
//! |---|---|---|
//! | `address` | The console URL with the code, for the installer to print | Until the first registration |
//! | `fingerprint` | The self-signed certificate's fingerprint, or empty if there is a real one | Until the first registration |
//! | `public-url` | The URL that the owner registered through | After the first registration |
//! | `no-proxy` | Empty | After the owner registered over TLS without a proxy |
//! | `agent-token` | The local agent's enrolment token | Until the agent enrols |
//! | `complete` | Empty | After the token is written, until older keys are restored |
//! | `agent-failing` | Empty | While `hyperverge one-host` can't keep the agent running |
//! | `external-database` | Empty | After setup with a database outside `--data` |

use crate::settings::{Settings, parse_origin};
use hyperverge_platform::atomic_file;
use std::fs;
use std::io;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::path::PathBuf;

const FINGERPRINT_FILE: &str = "fingerprint";
const SETUP_URL_FILE: &str = "address";
const PUBLIC_URL_FILE: &str = "public-url";
const NO_PROXY_MARKER_FILE: &str = "no-proxy";
const AGENT_TOKEN_FILE: &str = "agent-token";
const AGENT_FAILING_MARKER_FILE: &str = "agent-failing";
const COMPLETE_MARKER_FILE: &str = "complete";
const EXTERNAL_DATABASE_MARKER_FILE: &str = "external-database";
/// The name of the default database in the data directory.
pub(crate) const DATABASE_FILE: &str = "control-plane.db";

/// The setup directory of a single-host installation.
#[derive(Debug, Clone)]
pub struct SingleHostSetup {
    dir: PathBuf,
}

impl SingleHostSetup {
    /// Returns the setup directory, or `None` if this is not a single-host installation.
    pub fn detect(settings: &Settings) -> Option<Self> {
        let data_dir = settings.one_host_dir.clone().unwrap_or_else(|| settings.data_dir());
        let dir = data_dir.join("one-host");
        dir.is_dir().then_some(Self { dir })
    }

    /// Returns the path of the file that contains the setup URL.
    pub fn setup_url_path(&self) -> PathBuf {
        self.dir.join(SETUP_URL_FILE)
    }

    /// Writes the URL for the first registration, and the fingerprint of the certificate that it
    /// may present.
    pub fn write_setup_url(&self, url: &str, fingerprint: &str) -> io::Result<()> {
        self.remove(COMPLETE_MARKER_FILE)?;
        self.write(FINGERPRINT_FILE, fingerprint)?;
        self.write(SETUP_URL_FILE, url)
    }

    /// Returns the saved default for `server.public_url`, if any.
    pub fn public_url(&self) -> Option<String> {
        parse_origin(&self.read(PUBLIC_URL_FILE)?).ok()
    }

    /// Returns `true` if the saved URL is known to reach the control plane without a proxy.
    pub(crate) fn is_public_url_direct(&self) -> bool {
        self.dir.join(NO_PROXY_MARKER_FILE).exists()
    }

    pub fn save_public_url(&self, url: &str, is_direct: bool) -> io::Result<()> {
        if is_direct {
            self.write(NO_PROXY_MARKER_FILE, "")?;
        } else {
            self.remove(NO_PROXY_MARKER_FILE)?;
        }
        self.write(PUBLIC_URL_FILE, url)
    }

    /// Returns `true` once the local agent has been issued an enrolment token.
    pub fn is_complete(&self) -> bool {
        self.dir.join(COMPLETE_MARKER_FILE).exists()
    }

    /// Returns `true` if `hyperverge one-host` reports that the local agent can't start.
    pub fn is_agent_failing(&self) -> bool {
        self.dir.join(AGENT_FAILING_MARKER_FILE).exists()
    }

    /// Completes setup by removing the setup URL and writing the local agent's enrolment
    /// token.
    pub fn complete(&self, agent_token: &str) -> io::Result<()> {
        self.remove(SETUP_URL_FILE)?;
        self.remove(FINGERPRINT_FILE)?;
        self.write(AGENT_TOKEN_FILE, agent_token)?;
        self.write(COMPLETE_MARKER_FILE, "")
    }

    pub(crate) fn external_database_marker(&self) -> PathBuf {
        self.dir.join(EXTERNAL_DATABASE_MARKER_FILE)
    }

    /// Records that the database is outside `--data`, if so. Call this once the database is open.
    pub fn record_database(&self, settings: &Settings) -> io::Result<()> {
        if settings.one_host_dir.as_ref().is_some_and(|dir| !dir.join(DATABASE_FILE).exists()) {
            self.write(EXTERNAL_DATABASE_MARKER_FILE, "")?;
        }
        Ok(())
    }

    /// Makes the control plane issue a new token to the local agent when it next starts.
    pub fn request_enrolment(&self) -> io::Result<()> {
        self.remove(AGENT_TOKEN_FILE)?;
        self.remove(COMPLETE_MARKER_FILE)
    }

    fn read(&self, name: &str) -> Option<String> {
        let text = fs::read_to_string(self.dir.join(name)).ok()?;
        Some(text.trim().to_owned()).filter(|text| !text.is_empty())
    }

    /// Writes a file atomically, because other processes read it as soon as it appears.
    fn write(&self, name: &str, line: &str) -> io::Result<()> {
        atomic_file::replace(&self.dir.join(name), format!("{line}\n").as_bytes())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        match fs::remove_file(self.dir.join(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

/// Returns the local IP address that this host uses for outbound traffic.
///
/// Connecting a UDP socket only consults the routing table, so no packets are sent.
pub(crate) fn outbound_ip() -> Option<IpAddr> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect((Ipv4Addr::new(203, 0, 113, 1), 9)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}
