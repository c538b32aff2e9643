//! A minimal client that gives a lower bound for the cost of a check.
//!
//! On a single thread, it opens a socket, sends a request and reads the whole response. With TLS,
//! it performs a full, verified handshake using ring. It does no scheduling, evaluation, phase
//! timing or storage. [`by_name`] adds a DNS lookup and HTTP/2.

mod by_name;

use crate::measure::{self, Window};
use crate::monitors;
use crate::nginx::{self, Nginx};
use crate::process::{ChildProcess, PROBER_CORE, pinned_command};
use anyhow::Context;
use rustls::client::Resumption;
use rustls::{CipherSuite, ClientConfig, RootCertStore};
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, ServerName};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::MissedTickBehavior;
use tokio_rustls::TlsConnector;

/// The protocol to check with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Mode {
    Http,
    Https,
    /// Check a [`nginx::NamedServer`].
    ByName,
    /// Open a connection and close it immediately.
    Tcp,
}

impl Mode {
    /// Returns the command-line value for this mode.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Http => "http",
            Self::Https => "https",
            Self::ByName => "by-name",
            Self::Tcp => "tcp",
        }
    }
}

/// Options for the baseline client.
#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    mode: Mode,
    /// PEM file containing the certificates to trust.
    ca_file: PathBuf,
    /// Checks per second. By default, run 32 concurrent checks as fast as possible.
    #[arg(long)]
    rate: Option<f64>,
}

/// Number of concurrent checks when no rate is specified.
const UNTHROTTLED_CONCURRENCY: u32 = 32;
/// Interval between each worker's checks when a rate is specified.
const WORKER_INTERVAL: Duration = Duration::from_millis(50);
const REQUEST: &[u8] =
    b"GET /floor HTTP/1.1\r\nHost: localhost\r\nUser-Agent: floor\r\nConnection: close\r\n\r\n";

/// Runs the baseline client in a child process and measures it for `seconds`.
pub(crate) async fn measure(
    nginx: &Nginx,
    mode: Mode,
    rate: Option<f64>,
    seconds: u64,
) -> anyhow::Result<Window> {
    let mut command = pinned_command(PROBER_CORE, std::env::current_exe()?);
    command.args(["floor", mode.as_str()]).arg(nginx.ca_file());
    if let Some(rate) = rate {
        command.arg("--rate").arg(rate.to_string());
    }
    let child = ChildProcess::start(&mut command)?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let window = measure::sample_process(child.pid, nginx, Duration::from_secs(seconds)).await?;
    child.terminate().await?;
    Ok(window)
}

/// Runs checks until the process is terminated.
pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let tls = match arguments.mode {
        Mode::Https => Some(TlsConnector::from(Arc::new(tls_config(&arguments.ca_file)?))),
        Mode::ByName => Some(by_name::connector(tls_config(&arguments.ca_file)?)),
        Mode::Http | Mode::Tcp => None,
    };
    let mode = arguments.mode;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let (worker_count, period) = match arguments.rate {
            Some(rate) => {
                let worker_count = (rate * WORKER_INTERVAL.as_secs_f64()).ceil().max(1.0);
                (worker_count as u32, Some(Duration::from_secs_f64(worker_count / rate)))
            }
            None => (UNTHROTTLED_CONCURRENCY, None),
        };

        let mut tasks = Vec::new();
        for index in 0..worker_count {
            let tls = tls.clone();
            let offset = period.map(|period| period * index / worker_count).unwrap_or_default();
            tasks.push(tokio::spawn(async move {
                tokio::time::sleep(offset).await;
                let mut ticker = period.map(|period| {
                    let mut ticker = tokio::time::interval(period);
                    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
                    ticker
                });
                for iteration in index.. {
                    if let Some(ticker) = &mut ticker {
                        ticker.tick().await;
                    }
                    check(mode, tls.as_ref(), iteration).await?;
                }
                anyhow::Ok(())
            }));
        }

        for task in tasks {
            task.await??;
        }
        Ok(())
    })
}

async fn check(mode: Mode, tls: Option<&TlsConnector>, iteration: u32) -> anyhow::Result<()> {
    if let (Mode::ByName, Some(tls)) = (mode, tls) {
        return by_name::check(tls, iteration).await;
    }
    let port = if tls.is_some() { nginx::HTTPS_PORT } else { nginx::HTTP_PORT };
    let address = SocketAddr::from((monitors::address(iteration), port));
    let mut stream = TcpStream::connect(address).await.context("the floor cannot connect")?;
    stream.set_nodelay(true)?;
    match (mode, tls) {
        (Mode::Tcp, _) => Ok(()),
        (_, None) => get(&mut stream).await,
        (_, Some(tls)) => {
            let name = ServerName::try_from("localhost")?;
            get(&mut tls.connect(name, stream).await?).await
        }
    }
}

async fn get<S: AsyncRead + AsyncWrite + Unpin>(stream: &mut S) -> anyhow::Result<()> {
    stream.write_all(REQUEST).await?;
    let mut response = [0; 4_096];
    let mut length = 0;
    loop {
        match stream.read(&mut response[length..]).await {
            Ok(0) | Err(_) => break,
            Ok(read) => length += read,
        }
    }
    anyhow::ensure!(response[..length].starts_with(b"HTTP/1.1 200"), "not the target's answer");
    Ok(())
}

fn tls_config(ca_file: &Path) -> anyhow::Result<ClientConfig> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_file_iter(ca_file)? {
        roots.add(certificate?)?;
    }

    // Prefer the same cipher suite as the agent, which is also the cheapest.
    let mut provider = hyperverge_trust::crypto_provider();
    let preferred_suite = CipherSuite::TLS13_AES_128_GCM_SHA256;
    provider.cipher_suites.sort_by_key(|suite| suite.suite() != preferred_suite);
    let mut config = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    config.resumption = Resumption::disabled();
    Ok(config)
}
