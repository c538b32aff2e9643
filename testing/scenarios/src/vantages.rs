//! Gives selected agents a different view of a target, as split-horizon DNS or a partial server
//! update would.
//!
//! All agents in a test share one IP address, so an agent is identified by the process that owns
//! its socket.

use anyhow::{Context, Result};
use hyperverge_cli::fleet::ReservedPort;
use rcgen::{CertifiedKey, generate_simple_self_signed};
use std::io::copy;
use std::net::{IpAddr, Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The agents that get a different view of the targets.
#[derive(Debug, Clone)]
pub struct DivergentAgents {
    pids: Arc<[u32]>,
    is_enabled: Arc<AtomicBool>,
}

impl DivergentAgents {
    /// Selects the agents with the given process IDs.
    pub fn new(pids: Vec<u32>) -> Self {
        Self { pids: pids.into(), is_enabled: Arc::new(AtomicBool::new(true)) }
    }

    /// Gives all agents the same view from now on.
    pub fn converge(&self) {
        self.is_enabled.store(false, Ordering::SeqCst);
    }

    /// Returns `true` if a divergent agent owns the socket bound to `port`. `protocol` is `tcp` or
    /// `udp`.
    pub fn owns_port(&self, protocol: &str, port: u16) -> bool {
        let port = format!(":{port:04X}");
        let sockets = std::fs::read_to_string(format!("/proc/net/{protocol}")).unwrap_or_default();
        // Filter before splitting, because the table can have tens of thousands of lines.
        let inodes = sockets.lines().filter(|line| line.contains(&port)).filter_map(|line| {
            let fields: Vec<&str> = line.split_whitespace().collect();
            fields.get(1).filter(|local| local.ends_with(&port))?;
            Some(format!("socket:[{}]", fields.get(9)?))
        });
        let inodes: Vec<String> = inodes.collect();
        self.is_enabled.load(Ordering::SeqCst)
            && self.pids.iter().any(|pid| owns_any_socket(*pid, &inodes))
    }
}

fn owns_any_socket(pid: u32, inodes: &[String]) -> bool {
    let files = std::fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    let mut links = files.filter_map(|file| std::fs::read_link(file.path()).ok());
    links.any(|link| inodes.iter().any(|inode| link == Path::new(inode)))
}

/// Starts a TCP proxy that forwards the `divergent` agents to the second address, and all other
/// clients to the first.
pub fn start_split_proxy(
    divergent: DivergentAgents,
    [first, second]: [SocketAddr; 2],
) -> Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || {
        while let Ok((client, from)) = listener.accept() {
            let divergent = divergent.clone();
            // Look up the client on its own thread, because a slow lookup would make later
            // connections time out.
            std::thread::spawn(move || {
                let upstream = if divergent.owns_port("tcp", from.port()) { second } else { first };
                // Ignore errors, because either side may disconnect at any time.
                drop(forward(client, upstream));
            });
        }
    });
    Ok(address)
}

fn forward(client: TcpStream, upstream: SocketAddr) -> std::io::Result<()> {
    let server = TcpStream::connect(upstream)?;
    let mut from_client = client.try_clone()?;
    let mut to_server = server.try_clone()?;
    std::thread::spawn(move || {
        copy(&mut from_client, &mut to_server).ok();
        to_server.shutdown(Shutdown::Write).ok();
    });
    copy(&mut &server, &mut &client)?;
    client.shutdown(Shutdown::Write)
}

/// Two servers for the same site. The first supports HTTP/2, while the second has a different
/// certificate and only supports HTTP/1.1.
#[derive(Debug)]
pub struct Site {
    nginx: Child,
    _ports: [ReservedPort; 2],
    /// The addresses of the two servers.
    pub addresses: [SocketAddr; 2],
    /// Both servers' certificates, in PEM format.
    pub certificates_pem: String,
}

impl Site {
    /// Starts nginx with its files in `dir`.
    pub fn start(dir: &Path, ip: IpAddr) -> Result<Self> {
        std::fs::create_dir_all(dir)?;
        let ports = [ReservedPort::reserve()?, ReservedPort::reserve()?];
        let addresses = ports.each_ref().map(|port| SocketAddr::new(ip, port.number()));

        let mut certificates_pem = String::new();
        for name in ["new", "old"] {
            let CertifiedKey { cert, signing_key } = generate_simple_self_signed([ip.to_string()])?;
            std::fs::write(dir.join(format!("{name}.pem")), cert.pem())?;
            std::fs::write(dir.join(format!("{name}.key")), signing_key.serialize_pem())?;
            certificates_pem += &cert.pem();
        }

        let [new_addr, old_addr] = addresses;
        let config = format!(
            "daemon off; master_process off; pid nginx.pid; error_log stderr;
            events {{ }}
            http {{
                access_log off;
                client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
                uwsgi_temp_path uwsgi; scgi_temp_path scgi;
                server {{
                    listen {new_addr} ssl http2; ssl_certificate new.pem; ssl_certificate_key new.key;
                    location / {{ return 200 \"new\"; }}
                }}
                server {{
                    listen {old_addr} ssl; ssl_certificate old.pem; ssl_certificate_key old.key;
                    location / {{ return 200 \"old\"; }}
                }}
            }}"
        );
        std::fs::write(dir.join("nginx.conf"), config)?;

        let mut nginx = Command::new("nginx");
        nginx.arg("-p").arg(dir).args(["-c", "nginx.conf", "-e", "stderr"]);
        let nginx = nginx.stderr(Stdio::null()).spawn().context("starting nginx")?;
        Ok(Self { nginx, _ports: ports, addresses, certificates_pem })
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        self.nginx.kill().ok();
        self.nginx.wait().ok();
    }
}
