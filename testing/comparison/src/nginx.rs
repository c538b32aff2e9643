//! Runs Debian's nginx as a target that counts and logs requests. It runs as a single process, so
//! that it exits with the benchmark.
//!
//! TLS uses version 1.3 with an ECDSA certificate. Session tickets and caching are disabled to
//! force full handshakes.

use crate::delay_server::DOMAIN;
use crate::process::{ChildProcess, TARGET_CORE, pinned_command};
use anyhow::Context;
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair,
    PKCS_ECDSA_P256_SHA256, PKCS_ECDSA_P384_SHA384, SanType, SignatureAlgorithm,
};
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The plain HTTP port, which is open on every `monitors::address`.
pub(crate) const HTTP_PORT: u16 = 8_081;
/// The HTTPS port, which is open on every `monitors::address`.
pub(crate) const HTTPS_PORT: u16 = 8_443;
const STATUS_ADDR: &str = "127.0.0.1:8089";

/// A server like a public API's: it has a host name, an intermediate CA and a 2 KB JSON response
/// over HTTP/2.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NamedServer {
    pub(crate) port: u16,
    ca_algorithm: &'static SignatureAlgorithm,
}

pub(crate) const P256_CAS: NamedServer =
    NamedServer { port: 8_445, ca_algorithm: &PKCS_ECDSA_P256_SHA256 };
pub(crate) const P384_CAS: NamedServer =
    NamedServer { port: 8_446, ca_algorithm: &PKCS_ECDSA_P384_SHA384 };

/// A running nginx process.
#[derive(Debug)]
pub(crate) struct Nginx {
    process: ChildProcess,
    dir: PathBuf,
}

/// Connection and request totals since nginx started.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Counters {
    pub(crate) accepted_connections: u64,
    pub(crate) requests: u64,
}

/// An entry in the access log.
#[derive(Debug)]
pub(crate) struct Arrival {
    /// Wall-clock time at which nginx responded.
    pub(crate) at_ms: f64,
    pub(crate) uri: String,
}

impl Arrival {
    /// Returns the index of the monitor that sent the request.
    pub(crate) fn monitor(&self) -> Option<u32> {
        self.uri.strip_prefix("/m")?.parse().ok()
    }
}

impl Nginx {
    /// Starts nginx with its files in `dir`, and waits until it responds.
    pub(crate) async fn start(dir: &Path) -> anyhow::Result<Self> {
        std::fs::create_dir_all(dir)?;
        write_certificates(dir)?;
        std::fs::write(dir.join("nginx.conf"), render_config(dir))?;

        let mut command = pinned_command(TARGET_CORE, "nginx");
        command.arg("-c").arg(dir.join("nginx.conf")).arg("-p").arg(dir);
        let process = ChildProcess::start(command.stderr(Stdio::inherit()))?;
        let nginx = Self { process, dir: dir.to_owned() };

        for _ in 0..100 {
            if nginx.read_counters().await.is_ok() {
                return nginx.ensure_idle().await;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
        anyhow::bail!("nginx does not answer on {STATUS_ADDR}")
    }

    /// Fails if any other client is sending requests, because they would be counted as checks.
    async fn ensure_idle(self) -> anyhow::Result<Self> {
        let initial_requests = self.read_counters().await?.requests;
        tokio::time::sleep(Duration::from_secs(1)).await;
        let stray_requests = self.read_counters().await?.requests - initial_requests - 1;
        anyhow::ensure!(
            stray_requests == 0,
            "{stray_requests} requests of somebody else reached nginx"
        );
        Ok(self)
    }

    /// Returns the path to the CA certificate, in PEM format.
    pub(crate) fn ca_file(&self) -> PathBuf {
        self.dir.join("ca.pem")
    }

    /// Returns the paths to the server certificate and private key, in PEM format.
    pub(crate) fn identity(&self) -> (PathBuf, PathBuf) {
        (self.dir.join("cert.pem"), self.dir.join("key.pem"))
    }

    pub(crate) async fn read_counters(&self) -> anyhow::Result<Counters> {
        let mut stream = TcpStream::connect(STATUS_ADDR).await?;
        stream.write_all(b"GET / HTTP/1.0\r\n\r\n").await?;
        let mut text = String::new();
        stream.read_to_string(&mut text).await?;

        let line = text.lines().skip_while(|line| !line.starts_with("server accepts")).nth(1);
        let mut numbers = line.unwrap_or_default().split_whitespace().map(str::parse::<u64>);
        let mut next_number =
            || numbers.next().and_then(Result::ok).context("a strange status page");
        let accepted_connections = next_number()?;
        let _handled = next_number()?;
        Ok(Counters { accepted_connections, requests: next_number()? })
    }

    /// Returns the access log entries between two wall-clock times.
    pub(crate) async fn arrivals(&self, from_ms: i64, to_ms: i64) -> anyhow::Result<Vec<Arrival>> {
        // Wait for nginx to flush its log, which it buffers for up to a second.
        tokio::time::sleep(Duration::from_millis(1_300)).await;
        let log = std::fs::read_to_string(self.dir.join("access.log"))?;
        let parse_line = |entry: &str| {
            let (seconds, uri) = entry.split_once(' ')?;
            let at_ms = seconds.parse::<f64>().ok()? * 1_000.0;
            Some(Arrival { at_ms, uri: uri.to_owned() })
        };
        let in_range =
            |arrival: &Arrival| arrival.at_ms >= from_ms as f64 && arrival.at_ms < to_ms as f64;
        Ok(log.lines().filter_map(parse_line).filter(in_range).collect())
    }

    pub(crate) async fn stop(self) -> anyhow::Result<()> {
        self.process.terminate().await
    }
}

/// Writes the root CAs, a certificate that is valid for all target addresses, and a chain for each
/// [`NamedServer`].
fn write_certificates(dir: &Path) -> anyhow::Result<()> {
    let ca_params = |name: String| {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, name);
        params
    };
    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
    std::fs::write(dir.join("key.pem"), key.serialize_pem())?;

    let ca_key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
    let ca = CertifiedIssuer::self_signed(ca_params("Root".to_owned()), ca_key)?;
    let mut leaf = CertificateParams::new(vec!["localhost".to_owned()])?;
    let addresses = (1..=17).map(|octet| IpAddr::from(Ipv4Addr::new(127, 0, 0, octet)));
    leaf.subject_alt_names.extend(addresses.map(SanType::IpAddress));
    std::fs::write(dir.join("cert.pem"), leaf.signed_by(&key, &ca)?.pem())?;

    let mut roots = ca.pem();
    for NamedServer { port, ca_algorithm } in [P256_CAS, P384_CAS] {
        let new_key = || KeyPair::generate_for(ca_algorithm);
        let root = CertifiedIssuer::self_signed(ca_params(format!("Root {port}")), new_key()?)?;
        let issuer =
            CertifiedIssuer::signed_by(ca_params(format!("Issuer {port}")), new_key()?, &root)?;
        let leaf = CertificateParams::new(vec![format!("*.{DOMAIN}")])?.signed_by(&key, &issuer)?;
        std::fs::write(dir.join(format!("{port}.pem")), leaf.pem() + &issuer.pem())?;
        roots += &root.pem();
    }
    Ok(std::fs::write(dir.join("ca.pem"), roots)?)
}

fn render_config(dir: &Path) -> String {
    let dir = dir.display();
    let listen = |port: u16, options: &str| -> String {
        (0..16)
            .map(|index| {
                let address = crate::monitors::address(index);
                format!("listen {address}:{port}{options} backlog=4096; ")
            })
            .collect()
    };
    let http = listen(HTTP_PORT, "");
    let https = listen(HTTPS_PORT, " ssl");
    let locations =
        "location / { return 200 \"ok\\n\"; } location /fail { return 503 \"bad\\n\"; }";
    let body = serde_json::json!({ "status": "ok", "items": Vec::from_iter(0..520) });
    let named_servers = [P256_CAS, P384_CAS].map(|NamedServer { port, .. }| {
        format!(
            "server {{ {} ssl_certificate {dir}/{port}.pem; ssl_certificate_key {dir}/key.pem;
            default_type application/json; return 200 '{body}'; }}",
            listen(port, " ssl http2")
        )
    });
    let named_servers = named_servers.concat();
    format!(
        "user root; daemon off; master_process off; pid {dir}/nginx.pid; error_log {dir}/error.log error;
worker_rlimit_nofile 60000;
events {{ worker_connections 30000; }}
http {{
    log_format arrivals '$msec $uri';
    access_log {dir}/access.log arrivals buffer=64k flush=1s;
    keepalive_requests 1000000000; default_type text/plain;
    ssl_certificate {dir}/cert.pem; ssl_certificate_key {dir}/key.pem;
    ssl_protocols TLSv1.3; ssl_session_cache off; ssl_session_tickets off;
    server {{ {http} {locations} }}
    server {{ {https} {locations} }}
    {named_servers}
    server {{ listen {STATUS_ADDR}; access_log off; location / {{ stub_status; }} }}
}}
"
    )
}
