//! The servers probed by both the agent and the blackbox exporter: Debian's nginx and Unbound, and
//! several deliberately broken listeners.

use super::blackbox::Blackbox;
use crate::conformance::network::Network;
use crate::conformance::servers::Daemon;
use crate::support::serving::roots_with_pem;
use futures_util::future::join_all;
use hyperverge_agent::probe::{self, CheckId, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd,
};
use serde_json::{Value, json};
use socket2::SockRef;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::path::Path;
use std::time::Duration;
use tempfile::TempDir;

/// Sets up a router that rejects some destinations, a host behind it, and a name server at
/// 127.0.0.1.
///
/// The router's ICMP rate limit is disabled, because Linux allows a burst of only six errors per
/// host by default, and the two tools together use all six.
const NETWORK: &str = r#"
    sysctl -qw 'net.ipv4.ping_group_range=0 0'
    host router; host far
    link near router r0 192.0.2.1/24 192.0.2.2/24 2001:db8:1::1/64 2001:db8:1::2/64
    join router f0 far f1 198.51.100.1/24 198.51.100.2/24 2001:db8:2::1/64 2001:db8:2::2/64
    on router sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.icmp_ratelimit=0 net.ipv4.icmp_ratemask=0 net.ipv6.icmp.ratelimit=0
    on router ip route add unreachable 203.0.113.1
    on router ip route add prohibit 203.0.113.2
    on router ip route add blackhole 203.0.113.3
    ip route add default via 192.0.2.2
    ip -6 route add default via 2001:db8:1::2
    on far ip route add default via 198.51.100.1
    on far ip -6 route add default via 2001:db8:2::1
    resolv=$(mktemp)
    echo 'nameserver 127.0.0.1' > "$resolv"
    mount --bind "$resolv" /etc/resolv.conf
    rm "$resolv"
"#;

/// Port of the healthy HTTP server. The following ports serve HTTPS with valid and invalid
/// certificates.
pub(super) const HTTP_PORT: u16 = 8080;
pub(super) const HTTPS_PORT: u16 = 8443;
pub(super) const EXPIRED_CERT_PORT: u16 = 8444;
pub(super) const WRONG_HOST_PORT: u16 = 8445;
pub(super) const UNKNOWN_ROOT_PORT: u16 = 8446;
pub(super) const SELF_SIGNED_PORT: u16 = 8447;
/// Port of a server that sends an SMTP greeting and replies to one command.
pub(super) const SMTP_PORT: u16 = 2525;
/// Port of a server that accepts connections but never responds.
pub(super) const SILENT_PORT: u16 = 7001;
/// Port of a server that sends part of a response and then hangs.
pub(super) const PARTIAL_RESPONSE_PORT: u16 = 7002;
/// Port of a server that resets each connection.
pub(super) const RESET_PORT: u16 = 7003;
/// Port of a server that closes each connection immediately.
pub(super) const DISCONNECT_PORT: u16 = 7004;
/// Port of a server that sends invalid data.
pub(super) const GARBAGE_PORT: u16 = 7005;
/// A port with no listener.
pub(super) const CLOSED_PORT: u16 = 7999;

/// The running servers, the exporter and the agent's probe context.
pub(super) struct Fixture {
    blackbox: Blackbox,
    context: ProbeContext,
    _exporter: Daemon,
    _nginx: Daemon,
    _unbound: Daemon,
}

/// Runs `cases` in an isolated network. `test_name` is the calling test's path.
pub(super) fn run_comparison(test_name: &str, cases: impl FnOnce() -> Vec<TestCase>) {
    Network::new(&[NETWORK]).run(test_name, || async {
        let fixture = Fixture::start();
        let cases = cases();
        let results = join_all(cases.iter().map(|case| fixture.compare(case))).await;
        let mismatches: Vec<String> = results.into_iter().flatten().collect();
        assert!(mismatches.is_empty(), "{}", mismatches.join("\n\n"));
    });
}

/// A target, its configuration for the agent and the blackbox exporter, and the expected result.
pub(super) struct TestCase {
    pub(super) module: &'static str,
    /// The target to pass to the exporter.
    pub(super) target: String,
    /// The agent's monitor, without its name and timeout.
    pub(super) monitor: Value,
    /// The failure reason that the agent should report, or `None` if the target is healthy.
    pub(super) expected_failure: Option<Reason>,
}

impl Fixture {
    fn start() -> Self {
        let dir = tempfile::tempdir().expect("a folder");
        let roots = write_certificates(dir.path());
        let ca = dir.path().join("root.pem");
        let (blackbox, exporter) = Blackbox::start(&ca);
        start_broken_servers();

        let settings = ProbeSettings {
            egress: EgressPolicy {
                allow: vec!["0.0.0.0/0".parse().expect("all"), "::/0".parse().expect("all")],
            },
            roots: roots_with_pem(roots.as_bytes()),
            ..ProbeSettings::default()
        };
        Self {
            blackbox,
            _exporter: exporter,
            _nginx: start_nginx(dir),
            _unbound: start_unbound(),
            context: ProbeContext::new(settings).expect("a context"),
        }
    }

    /// Runs `case` with the agent and the blackbox exporter, and describes any deviation from the
    /// expected result.
    async fn compare(&self, case: &TestCase) -> Option<String> {
        let blackbox = self.blackbox;
        let module = case.module;
        let target = case.target.clone();
        let exporter_task = tokio::task::spawn_blocking(move || blackbox.probe(module, &target));
        let (observation, exporter_result) = tokio::join!(self.check(case), exporter_task);
        let exporter_result = exporter_result.expect("an answer");

        let outcome = if case.expected_failure.is_some() { Outcome::Fail } else { Outcome::Ok };
        let agent_matches =
            (observation.outcome, observation.reason) == (outcome, case.expected_failure);
        let both_match =
            agent_matches && exporter_result.success == case.expected_failure.is_none();
        let TestCase { module, target, expected_failure, .. } = case;
        let exporter_log = &exporter_result.log;
        (!both_match).then(|| {
            format!(
                "{module} {target}: expected {expected_failure:?}\n{observation:?}\n{exporter_log}"
            )
        })
    }

    async fn check(&self, case: &TestCase) -> Observation {
        let mut spec = json!({ "name": "both", "timeout": "5s" });
        for (key, value) in case.monitor.as_object().expect("an object") {
            spec[key] = value.clone();
        }
        let spec = MonitorSpec::from_json(&serde_json::to_vec(&spec).expect("JSON"));
        let spec = spec.expect("a good monitor");
        let check = CheckId { monitor_name: "both", region: "here", slot: 1, trace: None };
        probe::run(&self.context, &spec, &check).await
    }
}

/// Writes a root CA and the test certificates and keys to `dir`. Returns the root in PEM format.
fn write_certificates(dir: &Path) -> String {
    let new_ca = |name: &str| {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("a root")
    };
    let root = new_ca("Root");
    let untrusted_root = new_ca("Unknown");
    let leaf = |name: &str| {
        let mut params = CertificateParams::new(vec![name.to_owned()]).expect("a name");
        params.distinguished_name.push(DnType::CommonName, name);
        params
    };
    let mut expired_params = leaf("good.test");
    expired_params.not_before = date_time_ymd(2020, 1, 1);
    expired_params.not_after = date_time_ymd(2021, 1, 1);

    let issue =
        |file: &str, params: CertificateParams, issuer: Option<&CertifiedIssuer<'_, KeyPair>>| {
            let key = KeyPair::generate().expect("a key");
            let certificate = match issuer {
                Some(issuer) => params.signed_by(&key, issuer),
                None => params.self_signed(&key),
            };
            let write = |extension: &str, pem: String| {
                std::fs::write(dir.join(format!("{file}.{extension}")), pem).expect("written");
            };
            write("pem", certificate.expect("a certificate").pem());
            write("key", key.serialize_pem());
        };

    issue("good", leaf("good.test"), Some(&root));
    issue("expired", expired_params, Some(&root));
    issue("wrong", leaf("other.test"), Some(&root));
    issue("unknown", leaf("good.test"), Some(&untrusted_root));
    issue("self", leaf("good.test"), None);

    // Append the untrusted root, so that the failure is an unknown issuer rather than an incomplete
    // chain.
    let chain = dir.join("unknown.pem");
    let leaf_pem = std::fs::read_to_string(&chain).expect("the leaf");
    std::fs::write(&chain, leaf_pem + &untrusted_root.pem()).expect("written");
    std::fs::write(dir.join("root.pem"), root.pem()).expect("written");
    root.pem()
}

fn start_nginx(dir: TempDir) -> Daemon {
    let tls_sites = [
        (HTTPS_PORT, "good"),
        (EXPIRED_CERT_PORT, "expired"),
        (WRONG_HOST_PORT, "wrong"),
        (UNKNOWN_ROOT_PORT, "unknown"),
        (SELF_SIGNED_PORT, "self"),
    ];
    let server_blocks = tls_sites.map(|(port, name)| {
        format!(
            "server {{ listen 127.0.0.1:{port} ssl; ssl_certificate {name}.pem; ssl_certificate_key {name}.key; location / {{ return 200 'well'; }} }}\n"
        )
    });

    // Run nginx as a single process, because the user namespace has no other user for workers to
    // switch to.
    let config = format!(
        "user root root; daemon off; master_process off; pid nginx.pid; error_log stderr;
events {{ }}
http {{
    access_log off; client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp;
    uwsgi_temp_path temp; scgi_temp_path temp; default_type text/plain;
    server {{
        listen 127.0.0.1:{HTTP_PORT};
        location / {{ add_header X-State fine; return 200 'well'; }}
        location /empty {{ return 204; }}
        location /missing {{ return 404 'gone'; }}
        location /broken {{ return 503 'sick'; }}
        location /moved {{ return 302 /there; }}
        location /round {{ return 302 /round; }}
        location /away {{ return 302 http://127.0.0.1:{CLOSED_PORT}/; }}
    }}
    {}
}}
",
        server_blocks.concat()
    );
    std::fs::write(dir.path().join("nginx.conf"), config).expect("written");
    let path = dir.path().to_str().expect("a path").to_owned();
    let listen_addrs = tls_sites.map(|(port, _)| SocketAddr::from(([127, 0, 0, 1], port)));
    Daemon::start("nginx", &["-p", &path, "-c", "nginx.conf", "-e", "stderr"], dir, &listen_addrs)
}

/// Starts Unbound. Like any real resolver, it answers queries for the root NS records.
fn start_unbound() -> Daemon {
    let dir = tempfile::tempdir().expect("a folder");
    let config = "server:
    interface: 127.0.0.1
    port: 53
    username: \"\"
    chroot: \"\"
    pidfile: \"\"
    directory: \".\"
    do-daemonize: no
    use-syslog: no
    module-config: \"iterator\"
    local-zone: \"test.\" static
    local-data: \"good.test. 300 A 127.0.0.1\"
    local-data: \"good.test. 300 MX 10 mail.good.test.\"
    local-data: \"far.test. 300 A 198.51.100.2\"
    local-zone: \"example.\" refuse
    local-zone: \".\" transparent
    local-data: \". 300 NS root.test.\"
remote-control:
    control-enable: no
";
    std::fs::write(dir.path().join("unbound.conf"), config).expect("written");
    let listen_addrs = [SocketAddr::from(([127, 0, 0, 1], 53))];
    Daemon::start("unbound", &["-d", "-c", "unbound.conf"], dir, &listen_addrs)
}

/// Starts the misbehaving listeners, which run until the process exits.
fn start_broken_servers() {
    let serve = |port: u16, serve: fn(std::net::TcpStream)| {
        let listener = TcpListener::bind(("127.0.0.1", port)).expect("a free port");
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                std::thread::spawn(move || serve(stream));
            }
        });
    };
    // Discards input until the client disconnects.
    fn wait_for_close(mut stream: std::net::TcpStream) {
        let _result = std::io::copy(&mut stream, &mut std::io::sink());
    }

    serve(SILENT_PORT, wait_for_close);
    serve(PARTIAL_RESPONSE_PORT, |mut stream| {
        let _result = stream.read(&mut [0; 4096]);
        let _result = stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nwell");
        wait_for_close(stream);
    });
    serve(RESET_PORT, |mut stream| {
        // Wait for the request, and then set a zero linger time so that closing sends a reset.
        let _result = stream.read(&mut [0; 1]);
        SockRef::from(&stream).set_linger(Some(Duration::ZERO)).expect("set");
    });
    serve(DISCONNECT_PORT, drop);
    serve(GARBAGE_PORT, |mut stream| {
        let _result = stream.write_all(b"\0\x01\x02 what is this\r\n\r\n");
        wait_for_close(stream);
    });
    serve(SMTP_PORT, |mut stream| {
        let _result = stream.write_all(b"220 mail.test ready\r\n");
        let mut line = [0; 64];
        if stream.read(&mut line).is_ok_and(|read| read > 0) {
            let _result = stream.write_all(b"250 mail.test\r\n");
        }
        wait_for_close(stream);
    });

    // A name server that receives queries but never responds.
    let silent_socket = UdpSocket::bind(("127.0.0.1", SILENT_PORT)).expect("a free port");
    std::thread::spawn(move || while silent_socket.recv(&mut [0; 512]).is_ok() {});
}
