//! Tests the documented nginx and Caddy configurations against the real proxies.

use crate::support::client::{Client, TestSite};
use hyperverge_ports::ReservedPort;
use serde_json::json;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};

const MANUAL: &str = include_str!("../../../docs/operations/configure.md");

/// A reverse proxy process, which is killed on drop.
struct Proxy(Child);

impl Drop for Proxy {
    fn drop(&mut self) {
        self.0.kill().ok();
        self.0.wait().ok();
    }
}

/// Returns the documented example that contains `keyword`, rewritten to forward to `upstream`.
fn example_config(keyword: &str, upstream: SocketAddr) -> String {
    let mut blocks = MANUAL.split("```text\n").skip(1).filter_map(|rest| rest.split("```").next());
    let block = blocks.find(|block| block.contains(keyword)).expect("an example");
    block.replace("127.0.0.1:4000", &upstream.to_string())
}

/// Asserts that a proxy doesn't expose `/metrics` and forwards large bodies. `configure` builds the proxy's
/// command from a directory, a listen address and the upstream address.
fn assert_proxy_behaviour(configure: fn(&Path, SocketAddr, SocketAddr) -> Command) {
    let site = TestSite::new();
    let server = site.serve(&[]);

    let port = ReservedPort::reserve().unwrap();
    let address = port.address().parse().unwrap();
    let mut command = configure(site.installation.path(), address, server.address);
    let path = format!("{}:/usr/sbin", std::env::var("PATH").unwrap());
    let mut proxy = Proxy(command.env("PATH", path).stderr(Stdio::null()).spawn().unwrap());
    let owner = site.create_organisation(&server, "first").with_address(address);
    while TcpStream::connect(address).is_err() {
        assert_eq!(proxy.0.try_wait().unwrap(), None, "the proxy has ended");
    }

    for path in ["/metrics", "/metrics/", "/metrics//", "//metrics", "/metrics/?a"] {
        let stranger = Client::new(address).with_header("host", "localhost");
        assert!(matches!(stranger.get(path).status, 401 | 404), "{path}");
    }
    assert_eq!(owner.get("/metrics").status, 200);
    assert_eq!(owner.get("/api/v1/metrics/probes").status, 200);

    // A maximum-size body must reach the control plane, which rejects its first byte as invalid
    // JSON.
    let body = format!("x{}", " ".repeat((32 << 20) - 1));
    let response = owner.send("POST", "/api/v1/apply", body.as_bytes());
    assert!(response.body.contains("body must be valid JSON"), "{response:?}");

    let monitor = json!({ "kind": "Monitor", "name": "shop", "target": "https://shop.example" });
    let body = json!({ "source": "files", "resources": [monitor] });
    let body = format!("{body}{}", " ".repeat(2 << 20));
    assert_eq!(owner.send("POST", "/api/v1/apply", body.as_bytes()).json()["applied"], true);
}

#[test]
fn nginx_example_hides_metrics_and_allows_large_bodies() {
    assert_proxy_behaviour(|dir, address, upstream| {
        let temp_paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path {kind};"))
            .concat();
        let config = format!(
            "daemon off; master_process off; pid nginx.pid; events {{}}
            http {{ access_log off; {temp_paths} server {{ listen {address}; {} }} }}",
            example_config("proxy_pass", upstream)
        );
        std::fs::write(dir.join("nginx.conf"), config).unwrap();
        let mut nginx = Command::new("nginx");
        nginx.arg("-p").arg(dir).args(["-c", "nginx.conf", "-e", "stderr"]);
        nginx
    });
}

#[test]
fn caddy_example_hides_metrics_and_allows_large_bodies() {
    assert_proxy_behaviour(|dir, address, upstream| {
        let site = format!("http://:{}", address.port());
        let site =
            example_config("reverse_proxy", upstream).replace("hyperverge.example.com", &site);
        let config = format!("{{\nadmin off\nauto_https off\ndefault_bind 127.0.0.1\n}}\n{site}");
        std::fs::write(dir.join("Caddyfile"), config).unwrap();
        let mut caddy = Command::new("caddy");
        caddy.arg("run").current_dir(dir).env_clear().env("HOME", dir);
        caddy
    });
}
