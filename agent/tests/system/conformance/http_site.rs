//! A test site that nginx and Caddy serve identically over all their HTTP versions. It proxies to a
//! backend whose behaviour depends on the request path.

use crate::conformance::servers::{Daemon, reserved_port, start_caddy, start_nginx};
use crate::support::certificates::TestCa;
use crate::support::serving::roots_with_pem;
use hyperverge_agent::probe::{self, CheckId, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Observation;
use serde_json::{Value, json};
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

pub(crate) const SITE_HOST: &str = "web.test";

/// A running nginx or Caddy server together with its backend.
pub(crate) struct Site {
    pub(crate) ca: TestCa,
    pub(crate) http_addr: SocketAddr,
    /// HTTPS listener that supports HTTP/2, and also HTTP/3 with Caddy.
    pub(crate) https_addr: SocketAddr,
    /// HTTPS listener without HTTP/2 (nginx only).
    pub(crate) http1_only_addr: SocketAddr,
    /// HTTPS listener that requires a client certificate (nginx only).
    pub(crate) mtls_addr: SocketAddr,
    _daemon: Daemon,
    _backend: Backend,
}

struct Backend(JoinHandle<()>);

impl Drop for Backend {
    fn drop(&mut self) {
        self.0.abort();
    }
}

fn reserve_address() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], reserved_port()))
}

impl Site {
    pub(crate) async fn nginx() -> Self {
        let (backend, upstream) = start_backend().await;
        let ca = TestCa::new();
        let dir = tempfile::tempdir().expect("a folder");
        ca.write_certificate(dir.path(), &[SITE_HOST, "127.0.0.1"]);
        std::fs::write(dir.path().join("ca.pem"), ca.pem()).expect("ca.pem");
        std::fs::write(dir.path().join("users"), "mo:{PLAIN}secret\n").expect("users");

        let [http_addr, https_addr, http1_only_addr, mtls_addr] =
            [reserve_address(), reserve_address(), reserve_address(), reserve_address()];
        let locations = format!(
            r#"
            location = / {{ return 200 "all is well\n"; }}
            location = /down {{ return 503 "down\n"; }}
            location = /gone {{ return 444; }}
            location = /moved {{ return 302 /; }}
            location = /private {{
                auth_basic "members"; auth_basic_user_file users;
                root .; try_files /text =404;
            }}
            location = /text {{
                gzip on; gzip_types *; gzip_min_length 1; root .; try_files /text =404;
            }}
            location = /agent {{ return 200 "$http_user_agent|$http_x_hyperverge_check|$host"; }}
            location / {{
                proxy_pass http://{upstream}; proxy_buffering off; proxy_read_timeout 60s;
            }}
            "#
        );
        let text = "all is well, over and over again\n".repeat(3_000);
        std::fs::write(dir.path().join("text"), text).expect("text");
        let tls = "ssl_certificate cert.pem; ssl_certificate_key key.pem;";
        let servers = format!(
            "server {{ listen {http_addr}; {locations} }}
            server {{ listen {https_addr} ssl http2; {tls} {locations} }}
            server {{ listen {http1_only_addr} ssl; {tls} {locations} }}
            server {{
                listen {mtls_addr} ssl http2; {tls}
                ssl_client_certificate ca.pem; ssl_verify_client on; {locations}
            }}"
        );

        let daemon =
            start_nginx(dir, &servers, &[http_addr, https_addr, http1_only_addr, mtls_addr]);
        Self {
            ca,
            http_addr,
            https_addr,
            http1_only_addr,
            mtls_addr,
            _daemon: daemon,
            _backend: backend,
        }
    }

    pub(crate) async fn caddy() -> Self {
        let (backend, upstream) = start_backend().await;
        let ca = TestCa::new();
        let dir = tempfile::tempdir().expect("a folder");
        ca.write_certificate(dir.path(), &[SITE_HOST, "127.0.0.1"]);

        let [http_addr, https_addr] = [reserve_address(), reserve_address()];
        let routes = format!(
            r#"
            handle / {{
                respond "all is well" 200
            }}
            handle /down {{
                respond "down" 503
            }}
            handle /gone {{
                abort
            }}
            handle /moved {{
                redir * / 302
            }}
            handle {{
                reverse_proxy {upstream} {{
                    flush_interval -1
                }}
            }}
            "#
        );
        let site_address =
            |scheme: &str, address: SocketAddr| format!("{scheme}://:{}", address.port());
        let sites = format!(
            "{} {{
                bind 127.0.0.1
                {routes}
            }}
            {} {{
                bind 127.0.0.1
                tls cert.pem key.pem
                {routes}
            }}",
            site_address("http", http_addr),
            site_address("https", https_addr),
        );

        let daemon = start_caddy(dir, &sites, &[http_addr, https_addr]);
        let http1_only_addr = https_addr;
        let mtls_addr = https_addr;
        Self {
            ca,
            http_addr,
            https_addr,
            http1_only_addr,
            mtls_addr,
            _daemon: daemon,
            _backend: backend,
        }
    }

    /// Runs a check of `path` at `address`, applying `overrides` to the monitor.
    pub(crate) async fn check(
        &self,
        scheme: &str,
        address: SocketAddr,
        path: &str,
        overrides: Value,
    ) -> Observation {
        let mut spec = json!({
            "name": "site",
            "target": format!("{scheme}://{SITE_HOST}:{}{path}", address.port()),
            "timeout": "20s",
            "network": { "addresses": ["127.0.0.1"] },
        });
        for (key, value) in overrides.as_object().expect("an object") {
            spec[key] = value.clone();
        }
        let spec = MonitorSpec::from_json(&serde_json::to_vec(&spec).expect("JSON"));
        probe::run(&self.context(), &spec.expect("a good monitor"), &check_id()).await
    }

    pub(crate) fn context(&self) -> ProbeContext {
        let settings = ProbeSettings {
            egress: EgressPolicy { allow: vec!["127.0.0.0/8".parse().expect("a network")] },
            roots: roots_with_pem(self.ca.pem().as_bytes()),
            ..ProbeSettings::default()
        };
        ProbeContext::new(settings).expect("a context")
    }
}

pub(crate) fn check_id() -> CheckId<'static> {
    CheckId { monitor_name: "site", region: "here", slot: 7, trace: None }
}

async fn start_backend() -> (Backend, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("its address");
    let task = tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(handle_request(stream));
        }
    });
    (Backend(task), address)
}

/// Handles a backend request according to its path:
///
/// - `/hung` never responds.
/// - `/half` sends part of a response and hangs.
/// - `/broken` sends part of a response and disconnects.
/// - `/endless` sends an infinite body.
async fn handle_request(mut stream: TcpStream) {
    let mut request = vec![0; 8_192];
    let len = stream.read(&mut request).await.unwrap_or(0);
    let request = String::from_utf8_lossy(&request[..len]).into_owned();
    let path = request.split(' ').nth(1).unwrap_or_default();

    let partial_response = b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\nthe first half";
    match path {
        "/half" => drop(stream.write_all(partial_response).await),
        "/broken" => return drop(stream.write_all(partial_response).await),
        "/endless" => {
            let head = b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n";
            if stream.write_all(head).await.is_ok() {
                while stream.write_all(&[b'x'; 8_192]).await.is_ok() {}
            }
            return;
        }
        _ => {}
    }
    std::future::pending::<()>().await;
}
