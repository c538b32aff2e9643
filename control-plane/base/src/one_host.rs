//! An installation on one host, with its own agent.
//!
//! The package and the image `hyperverge` create the folder `one-host` beside the data. Where it
//! exists, the server listens on all addresses, and the first registration needs a code.
//!
//! | file | has | exists |
//! |---|---|---|
//! | `code` | the code for the first registration | until that registration |
//! | `address` | the console's address with the code, for the installer to print | the same |
//! | `public-url` | the address at which the owner registered | from then on |
//! | `agent-token` | the enrolment token of the host's agent | until the agent is enrolled |
//! | `complete` | nothing | once that token was written |

use crate::clock;
use crate::settings::{Settings, origin};
use rand::RngExt;
use sha2::{Digest, Sha256};
use std::fs;
use std::io::{self, Write};
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::os::unix::fs::OpenOptionsExt;
use std::path::PathBuf;

const CODE: &str = "code";
const ADDRESS: &str = "address";
const PUBLIC_URL: &str = "public-url";
const AGENT_TOKEN: &str = "agent-token";
const COMPLETE: &str = "complete";

/// The folder of an installation on one host.
#[derive(Debug, Clone)]
pub struct OneHost {
    folder: PathBuf,
}

impl OneHost {
    /// `None` in every other installation.
    pub fn of(settings: &Settings) -> Option<Self> {
        let folder = settings.data_dir().join("one-host");
        folder.is_dir().then_some(Self { folder })
    }

    /// The file with the address to open.
    pub fn address_file(&self) -> PathBuf {
        self.folder.join(ADDRESS)
    }

    /// Writes the address for the first registration. A restart keeps its code.
    pub fn invite_owner(&self, public_url: &str) -> io::Result<()> {
        let code =
            self.read(CODE).unwrap_or_else(|| hex::encode(clock::rng().random::<[u8; 16]>()));
        self.remove(COMPLETE)?;
        self.write(CODE, &code)?;
        self.write(ADDRESS, &format!("{}/#setup={code}", public_url.trim_end_matches('/')))
    }

    /// Whether `typed` is the code. Comparing digests takes a time that says nothing about it.
    pub fn is_code(&self, typed: &str) -> bool {
        let typed = Sha256::digest(typed.trim().to_ascii_lowercase());
        self.read(CODE).is_some_and(|code| Sha256::digest(code) == typed)
    }

    /// The default of `server.public_url`, once it is known.
    pub fn public_url(&self) -> Option<String> {
        origin(&self.read(PUBLIC_URL)?).ok()
    }

    pub fn keep_public_url(&self, url: &str) -> io::Result<()> {
        self.write(PUBLIC_URL, url)
    }

    /// Whether the host's agent has been given a token.
    pub fn is_complete(&self) -> bool {
        self.folder.join(COMPLETE).exists()
    }

    /// Hands the host's agent its token, and ends the code.
    pub fn complete(&self, agent_token: &str) -> io::Result<()> {
        self.remove(ADDRESS)?;
        self.remove(CODE)?;
        self.write(AGENT_TOKEN, agent_token)?;
        self.write(COMPLETE, "")
    }

    fn read(&self, name: &str) -> Option<String> {
        let text = fs::read_to_string(self.folder.join(name)).ok()?;
        Some(text.trim().to_owned()).filter(|text| !text.is_empty())
    }

    /// Other programs wait for these files, so each appears whole.
    fn write(&self, name: &str, line: &str) -> io::Result<()> {
        let draft = self.folder.join(format!(".{name}"));
        let mut options = fs::OpenOptions::new();
        let mut file = options.write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
        writeln!(file, "{line}")?;
        file.sync_all()?;
        fs::rename(draft, self.folder.join(name))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        match fs::remove_file(self.folder.join(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

/// The address from which this host reaches other networks. Connecting a UDP socket only asks the
/// routing table, and sends nothing.
pub(crate) fn host_address() -> Option<IpAddr> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect((Ipv4Addr::new(203, 0, 113, 1), 9)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}
