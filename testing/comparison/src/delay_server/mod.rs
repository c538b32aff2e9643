//! A server that responds after known delays and records its own timings.
//!
//! `GET /after/<processing>/<transfer>/` sends the first byte after `processing` microseconds, and
//! the rest after a further `transfer` microseconds. TLS handshakes are delayed by [`TLS_DELAY`],
//! and DNS lookups by [`DNS_DELAY`]. Requests for `/hang` never get a response. The timings are
//! written to a file on shutdown.
//!
//! Each timing runs from the kernel's receive timestamp (see `timestamps.rs`) until the response is
//! handed to the kernel. The server's own scheduling delay therefore counts as target time, as it
//! would for a real target, rather than as an error of the prober.

mod connection;
mod dns;
mod timestamps;

use crate::monitors;
use crate::nginx::Nginx;
use crate::process::{ChildProcess, PROBER_CORE, TARGET_CORE, pinned_command};
use rustls::ServerConfig;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};

/// The plain HTTP port, which is open on every `monitors::address`.
pub(crate) const PORT: u16 = 8_082;
/// The HTTPS port, which is open on every `monitors::address`.
pub(crate) const TLS_PORT: u16 = 8_444;
/// The address on which the DNS server listens, on port 53.
pub(crate) const NAME_SERVER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 18);
/// The zone served by [`NAME_SERVER`]. For example, `m7.known.test` resolves to the address of
/// monitor 7.
pub(crate) const DOMAIN: &str = "known.test";
/// Delay between the TLS `ClientHello` and `ServerHello`.
pub(crate) const TLS_DELAY: Duration = Duration::from_millis(30);
/// Delay between a DNS query and its response.
pub(crate) const DNS_DELAY: Duration = Duration::from_millis(25);

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// File to write the timings to on shutdown.
    log: PathBuf,
    /// PEM file containing the server certificate.
    certificate: PathBuf,
    /// PEM file containing the private key.
    key: PathBuf,
}

/// A handle to the delay server's process.
#[derive(Debug)]
pub(crate) struct DelayServer {
    process: ChildProcess,
    log: PathBuf,
}

/// The server's timings for one request, in milliseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RequestTimings {
    pub(crate) tls: f64,
    pub(crate) processing: f64,
    pub(crate) transfer: f64,
}

/// The server's timing for one DNS query.
#[derive(Debug, Clone, Copy)]
pub(crate) struct QueryTiming {
    /// When the query arrived, in microseconds since the Unix epoch.
    pub(crate) received_at_us: i64,
    pub(crate) duration_ms: f64,
}

/// All timings recorded by the delay server.
#[derive(Debug, Default)]
pub(crate) struct ServerTimings {
    /// Request timings keyed by check ID, or by path for requests without a check ID.
    pub(crate) requests: BTreeMap<String, RequestTimings>,
    /// DNS query timings, keyed by the queried name.
    pub(crate) queries: BTreeMap<String, Vec<QueryTiming>>,
}

/// Returns a command that runs `binary` with the delay server as its DNS resolver. A separate mount
/// namespace keeps other processes unaffected.
pub(crate) fn command_with_mock_dns(
    dir: &Path,
    binary: &Path,
) -> anyhow::Result<tokio::process::Command> {
    let file = dir.join("resolv.conf");
    std::fs::write(&file, format!("nameserver {NAME_SERVER}\n"))?;
    let mut command = pinned_command(PROBER_CORE, "unshare");
    let script = "mount --bind \"$0\" /etc/resolv.conf && exec \"$@\"";
    command.args(["--mount", "sh", "-c", script]).arg(file).arg(binary);
    Ok(command)
}

impl DelayServer {
    pub(crate) async fn start(dir: &Path, nginx: &Nginx) -> anyhow::Result<Self> {
        let log = dir.join("known.log");
        let (certificate, key) = nginx.identity();
        let mut command = pinned_command(TARGET_CORE, "nice");
        command.args(["-n", "-15"]).arg(std::env::current_exe()?).arg("known").arg(&log);
        let server = Self { process: ChildProcess::start(command.arg(certificate).arg(key))?, log };
        for _ in 0..100 {
            if TcpStream::connect(SocketAddr::from((monitors::address(0), PORT))).await.is_ok() {
                return Ok(server);
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        anyhow::bail!("the target with known delays does not answer")
    }

    /// Stops the server and returns its recorded timings.
    pub(crate) async fn stop(self) -> anyhow::Result<ServerTimings> {
        self.process.terminate().await?;
        let mut timings = ServerTimings::default();
        for line in std::fs::read_to_string(self.log)?.lines() {
            timings.parse_line(line);
        }
        Ok(timings)
    }
}

impl ServerTimings {
    /// Parses a line written by [`TimingLog`] and records it.
    fn parse_line(&mut self, line: &str) -> Option<()> {
        let mut fields = line.split(' ');
        let kind = fields.next()?;
        let key = fields.next()?.to_owned();
        let mut next_ms = || Some(fields.next()?.parse::<f64>().ok()? / 1_000.0);
        if kind == "request" {
            let timings =
                RequestTimings { tls: next_ms()?, processing: next_ms()?, transfer: next_ms()? };
            self.requests.insert(key, timings);
        } else {
            let query = QueryTiming {
                received_at_us: (next_ms()? * 1_000.0) as i64,
                duration_ms: next_ms()?,
            };
            self.queries.entry(key).or_default().push(query);
        }
        Some(())
    }
}

/// An in-memory log with lines of the form `request <key> <tls> <processing> <transfer>` or
/// `question <name> <received at> <duration>`. Times are in microseconds.
#[derive(Debug, Clone, Default)]
struct TimingLog(Arc<Mutex<String>>);

impl TimingLog {
    fn append(&self, kind: &str, key: &str, durations: &[Duration]) {
        let mut log = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        log.push_str(kind);
        for field in std::iter::once(key.to_owned())
            .chain(durations.iter().map(|duration| duration.as_micros().to_string()))
        {
            log.push(' ');
            log.push_str(&field);
        }
        log.push('\n');
    }
}

/// Serves requests until the process is terminated.
pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let log = TimingLog::default();
    let tls = tls_config(arguments)?;
    runtime.block_on(async {
        for index in 0..16 {
            let address = monitors::address(index);
            serve(listen((address, PORT).into())?, None, log.clone());
            serve(listen((address, TLS_PORT).into())?, Some(Arc::clone(&tls)), log.clone());
        }

        let dns_socket = UdpSocket::bind((NAME_SERVER, 53)).await?;
        timestamps::enable(&dns_socket)?;
        tokio::spawn(dns::serve(Arc::new(dns_socket), log.clone()));

        let mut sigterm =
            tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
        sigterm.recv().await;
        anyhow::Ok(())
    })?;

    let log = log.0.lock().unwrap_or_else(PoisonError::into_inner);
    Ok(std::fs::write(&arguments.log, log.as_bytes())?)
}

fn listen(address: SocketAddr) -> anyhow::Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    // Accepted sockets inherit `TCP_NODELAY` and timestamping from the listener.
    socket.set_nodelay(true)?;
    timestamps::enable(&socket)?;
    socket.bind(address)?;
    Ok(socket.listen(4_096)?)
}

fn serve(listener: TcpListener, tls: Option<Arc<ServerConfig>>, log: TimingLog) {
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let tls = tls.clone();
            let log = log.clone();
            tokio::spawn(async move {
                // Errors are ignored, because a prober may disconnect at any time.
                let _result = connection::handle_connection(stream, tls, &log).await;
            });
        }
    });
}

/// Configures TLS 1.3 without session tickets, so that no messages follow the two handshake
/// flights.
fn tls_config(arguments: &Arguments) -> anyhow::Result<Arc<ServerConfig>> {
    let chain = CertificateDer::pem_file_iter(&arguments.certificate)?.collect::<Result<_, _>>()?;
    let key = PrivateKeyDer::from_pem_file(&arguments.key)?;
    let mut config =
        ServerConfig::builder_with_provider(hyperverge_trust::crypto_provider().into())
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_no_client_auth()
            .with_single_cert(chain, key)?;
    config.send_tls13_tickets = 0;
    Ok(Arc::new(config))
}
