//! Tests for checks that use HTTP and SOCKS5 proxies, including misbehaving proxies.

use crate::probe::tls::accept_tls;
use crate::support::certificates::TestCa;
use crate::support::denied::{DENIED_IP, DENIED_MAPPED_IP, DeniedListener};
use crate::support::serving::{
    FakeResolver, Server, assert_failed, assert_outcome, check, check_id, context_with,
    egress_policy, header, http_response, loopback_settings, monitor, ok_response, read_request,
    redirect, roots_with_pem,
};
use hyperverge_agent::probe::{self, ProbeContext, ProbeSettings};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpSocket, TcpStream};

type RequestLog = Arc<Mutex<Vec<String>>>;

fn via_proxy(scheme: &str, proxy: &Server, overrides: Value) -> Value {
    let mut http = json!({ "proxy": format!("{scheme}://mo:s%3Acret@{}", proxy.address) });
    for (key, value) in overrides.as_object().expect("an object") {
        http[key] = value.clone();
    }
    json!({ "http": http })
}

/// Starts an HTTPS server that responds with "safe" and then closes the connection.
async fn start_https_target(ca: &TestCa) -> Server {
    let acceptor = ca.acceptor(&["good.test", "127.0.0.1"]);
    Server::spawn(move |stream| {
        let acceptor = acceptor.clone();
        async move {
            let mut stream = accept_tls(&acceptor, stream).await;
            let mut request = [0; 4_096];
            if stream.read(&mut request).await.is_ok() {
                drop(stream.write_all(&ok_response("safe")).await);
                drop(stream.shutdown().await);
            }
        }
    })
    .await
}

/// Reads the request headers without consuming any data after them.
async fn read_head(stream: &mut (impl AsyncRead + Unpin)) -> String {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        match stream.read_u8().await {
            Ok(byte) => head.push(byte),
            Err(_) => break,
        }
    }
    String::from_utf8_lossy(&head).into_owned()
}

/// Logs a CONNECT request and tunnels to `upstream`, ignoring the requested host.
async fn tunnel(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    upstream: SocketAddr,
    log: RequestLog,
) {
    let head = read_head(&mut stream).await;
    log.lock().expect("the log").push(head);
    let mut target = TcpStream::connect(upstream).await.expect("the target");
    stream.write_all(b"HTTP/1.1 200 Connected\r\n\r\n").await.expect("a client");
    drop(copy_bidirectional(&mut stream, &mut target).await);
}

async fn start_connect_proxy(upstream: SocketAddr) -> (Server, RequestLog) {
    let log = RequestLog::default();
    let server_log = Arc::clone(&log);
    let server =
        Server::spawn(move |stream| tunnel(stream, upstream, Arc::clone(&server_log))).await;
    (server, log)
}

/// Starts a SOCKS5 proxy that requires a username and password. Also returns its request log.
async fn start_socks_proxy(upstream: SocketAddr) -> (Server, RequestLog) {
    let log = RequestLog::default();
    let server_log = Arc::clone(&log);
    let server = Server::spawn(move |mut stream| {
        let log = Arc::clone(&server_log);
        async move {
            assert_eq!(read_array::<4>(&mut stream).await, [5, 2, 0, 2]);
            stream.write_all(&[5, 2]).await.expect("a client");
            assert_eq!(&read_array::<11>(&mut stream).await, b"\x01\x02mo\x06s:cret");
            stream.write_all(&[1, 0]).await.expect("a client");

            let [_, _, _, address_type] = read_array::<4>(&mut stream).await;
            let mut address = vec![
                0;
                if address_type == 3 {
                    stream.read_u8().await.expect("a length").into()
                } else {
                    4
                }
            ];
            stream.read_exact(&mut address).await.expect("an address");
            let port = stream.read_u16().await.expect("a port");
            let address = String::from_utf8_lossy(&address).into_owned();
            log.lock().expect("the log").push(format!("{address_type} {address} {port}"));

            let mut target = TcpStream::connect(upstream).await.expect("the target");
            let reply = [&[5, 0, 0, 3, 4][..], b"host", &[0, 80]].concat();
            stream.write_all(&reply).await.expect("a client");
            drop(copy_bidirectional(&mut stream, &mut target).await);
        }
    })
    .await;
    (server, log)
}

async fn read_array<const N: usize>(stream: &mut TcpStream) -> [u8; N] {
    let mut bytes = [0; N];
    stream.read_exact(&mut bytes).await.expect("bytes");
    bytes
}

fn context_with_ca(ca: &TestCa) -> ProbeContext {
    context_with(ProbeSettings {
        roots: roots_with_pem(ca.pem().as_bytes()),
        resolver: Some(FakeResolver::from_entries(&[])),
        ..loopback_settings()
    })
}

async fn check_with_context(context: &ProbeContext, target: &str, overrides: Value) -> Observation {
    probe::run(context, &monitor(target, overrides), &check_id()).await
}

#[tokio::test]
async fn proxied_http_request_uses_absolute_url() {
    let log = RequestLog::default();
    let server_log = Arc::clone(&log);
    let proxy = Server::with_handler(move |request| {
        server_log.lock().expect("the log").push(request.to_owned());
        if request.contains("/moved") {
            redirect(302, "/next?q=1")
        } else {
            ok_response("from afar")
        }
    })
    .await;

    // The agent can't resolve this name, so it must leave resolution to the proxy.
    let observation = check("http://far.test:81/moved", via_proxy("http", &proxy, json!({}))).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert_eq!((observation.address, observation.redirects), (Some(proxy.address), 1));

    let requests = log.lock().expect("the log").clone();
    assert!(requests[0].starts_with("GET http://far.test:81/moved HTTP/1.1\r\n"), "{requests:?}");
    assert!(
        requests[1].starts_with("GET http://far.test:81/next?q=1 HTTP/1.1\r\n"),
        "{requests:?}"
    );
    for request in &requests {
        assert_eq!(header(request, "host").as_deref(), Some("far.test:81"));
        let value = header(request, "proxy-authorization");
        assert_eq!(value.as_deref(), Some("Basic bW86czpjcmV0"));
    }
}

#[tokio::test]
async fn connect_request_reveals_only_target_host() {
    let ca = TestCa::new();
    let target = start_https_target(&ca).await;
    let (proxy, log) = start_connect_proxy(target.address).await;
    let context = context_with_ca(&ca);
    let mut overrides = via_proxy("http", &proxy, json!({ "headers": { "X-Key": "hunter2" } }));
    overrides["expect"] = json!({ "body": "safe" });
    let observation =
        check_with_context(&context, "https://good.test/path?token=1", overrides.clone()).await;
    assert_outcome(&observation, Outcome::Ok, None);
    assert!(
        observation.phases.tls.is_some() && observation.certificate_expires_s.is_some(),
        "{observation:?}"
    );

    let request = log.lock().expect("the log").pop().expect("a request");
    assert_eq!(
        request,
        "CONNECT good.test:443 HTTP/1.1\r\nHost: good.test:443\r\nUser-Agent: hyperverge-agent/1.2.3\r\n\
         Proxy-Authorization: Basic bW86czpjcmV0\r\n\r\n"
    );

    // The target's certificate is still verified through the tunnel.
    let observation = check_with_context(&context, "https://other.test/", overrides).await;
    assert_failed(&observation, Reason::TlsWrongHost);
}

#[tokio::test]
async fn https_proxy_is_supported_and_verified() {
    let ca = TestCa::new();
    let target = start_https_target(&ca).await;
    let log = RequestLog::default();
    let server_log = Arc::clone(&log);
    let upstream = target.address;
    let acceptor = ca.acceptor(&["127.0.0.1"]);
    let proxy = Server::spawn(move |stream| {
        let acceptor = acceptor.clone();
        let log = Arc::clone(&server_log);
        async move {
            if let Ok(stream) = acceptor.accept(stream).await {
                tunnel(stream, upstream, log).await;
            }
        }
    })
    .await;

    let mut overrides = via_proxy("https", &proxy, json!({}));
    overrides["expect"] = json!({ "body": "safe" });
    let observation =
        check_with_context(&context_with_ca(&ca), "https://good.test/", overrides.clone()).await;
    assert_outcome(&observation, Outcome::Ok, None);

    let other_ca = TestCa::new();
    let observation =
        check_with_context(&context_with_ca(&other_ca), "https://good.test/", overrides).await;
    assert_failed(&observation, Reason::Proxy);
    assert!(observation.message.contains("certificate"), "{}", observation.message);
    assert_eq!(
        observation.certificate_expires_s, None,
        "the proxy's certificate is not the target's"
    );
}

#[tokio::test]
async fn socks5_proxy_supports_http_and_https() {
    let ca = TestCa::new();
    let tls_server = start_https_target(&ca).await;
    let http_server = Server::with_response(ok_response("safe")).await;
    let context = context_with_ca(&ca);
    for (target, upstream, expected_request) in [
        ("http://far.test/", http_server.address, "3 far.test 80"),
        ("https://good.test:8443/", tls_server.address, "3 good.test 8443"),
        ("https://127.0.0.1/", tls_server.address, "1 \u{7f}\0\0\u{1} 443"),
    ] {
        let (proxy, log) = start_socks_proxy(upstream).await;
        let mut overrides = via_proxy("socks5", &proxy, json!({}));
        overrides["expect"] = json!({ "body": "safe" });
        assert_outcome(&check_with_context(&context, target, overrides).await, Outcome::Ok, None);
        assert_eq!(log.lock().expect("the log").as_slice(), [expected_request]);
    }
}

#[tokio::test]
async fn http_proxy_errors_are_attributed_to_proxy() {
    let ca = TestCa::new();
    let context = context_with_ca(&ca);
    let oversized_response = format!("HTTP/1.1 200 OK\r\nX: {}", "x".repeat(20_000));
    for (response, expected) in [
        (http_response("407 Authenticate", "", ""), "requires valid credentials (HTTP 407)"),
        (http_response("401 Unauthorized", "", ""), "requires valid credentials (HTTP 401)"),
        (http_response("403 Forbidden", "", "no"), "returned HTTP 403 for the CONNECT request"),
        (http_response("502 Bad Gateway", "", ""), "returned HTTP 502 for the CONNECT request"),
        (b"HTTP/1.1 200 OK\r\n\r\nand more".to_vec(), "sent an invalid response"),
        (b"SSH-2.0-OpenSSH\r\n\r\n".to_vec(), "sent an invalid response"),
        (b"HTTP/1.1 2".to_vec(), "closed the connection"),
        (Vec::new(), "closed the connection"),
        (oversized_response.into_bytes(), "sent an invalid response"),
    ] {
        let proxy = Server::with_response(response).await;
        let overrides = via_proxy("http", &proxy, json!({}));
        let observation = check_with_context(&context, "https://good.test/", overrides).await;
        assert_failed(&observation, Reason::Proxy);
        assert_eq!(observation.message, format!("the proxy {} {expected}", proxy.address));
    }

    // A 407 response to a forwarded plaintext request is also a proxy failure.
    let proxy = Server::with_response(http_response("407 Authenticate", "", "")).await;
    let observation = check("http://far.test/", via_proxy("http", &proxy, json!({}))).await;
    assert_failed(&observation, Reason::Proxy);
}

#[tokio::test]
async fn forwarded_401_is_a_proxy_failure_only_with_a_proxy_challenge() {
    for (header, realm, is_proxy_failure) in [
        ("Proxy-Authenticate", "a", true),
        ("WWW-Authenticate", "a", false),
        ("WWW-Authenticate", "Tinyproxy", true),
    ] {
        let headers = format!("{header}: Basic realm=\"{realm}\"\r\n");
        let proxy = Server::with_response(http_response("401 Unauthorized", &headers, "")).await;
        let observation = check("http://far.test/", via_proxy("http", &proxy, json!({}))).await;
        assert_eq!(observation.reason == Some(Reason::Proxy), is_proxy_failure, "{header}");
    }
}

#[tokio::test]
async fn socks5_errors_are_attributed_to_proxy() {
    for (script, expected) in [
        (vec![vec![5, 0xff]], "requires valid credentials"),
        (vec![vec![4, 0]], "sent an invalid response"),
        (vec![b"HTTP".to_vec()], "sent an invalid response"),
        (vec![vec![5, 2], vec![1, 1]], "rejected the username or password"),
        (
            vec![vec![5, 0], vec![5, 5, 0, 1]],
            "could not connect to the target: the connection was refused",
        ),
        (
            vec![vec![5, 0], vec![5, 4, 0, 1]],
            "could not connect to the target: the host is unreachable",
        ),
        (
            vec![vec![5, 0], vec![5, 99, 0, 1]],
            "could not connect to the target: general SOCKS server failure",
        ),
        (vec![vec![5, 0], vec![5, 0, 0, 9]], "sent an invalid response"),
        (vec![vec![5, 0], vec![5, 0, 0, 1, 0]], "closed the connection"),
        (vec![], "closed the connection"),
    ] {
        let steps = Arc::new(script);
        let proxy = Server::spawn(move |mut stream| {
            let steps = Arc::clone(&steps);
            async move {
                let mut request = [0; 512];
                for step in steps.iter() {
                    if stream.read(&mut request).await.unwrap_or(0) == 0 {
                        return;
                    }
                    drop(stream.write_all(step).await);
                }
                drop(stream.shutdown().await);
                while stream.read(&mut request).await.is_ok_and(|read| read > 0) {}
            }
        })
        .await;
        let observation = check("http://far.test/", via_proxy("socks5", &proxy, json!({}))).await;
        assert_failed(&observation, Reason::Proxy);
        assert_eq!(observation.message, format!("the proxy {} {expected}", proxy.address));
    }
}

#[tokio::test]
async fn unresponsive_proxy_fails_check_even_when_failure_is_expected() {
    let ca = TestCa::new();
    for scheme in ["http", "socks5"] {
        let proxy = Server::spawn(|mut stream| async move {
            read_request(&mut stream).await;
            std::future::pending::<()>().await;
        })
        .await;
        let mut overrides = via_proxy(scheme, &proxy, json!({}));
        overrides["timeout"] = json!("300ms");
        let observation =
            check_with_context(&context_with_ca(&ca), "https://good.test/", overrides.clone())
                .await;
        assert_failed(&observation, Reason::TimeoutConnect);

        // A check that expects failure (`invert`) fails too, because a proxy timeout doesn't show
        // that the target is down.
        overrides["invert"] = json!(true);
        let observation =
            check_with_context(&context_with_ca(&ca), "https://good.test/", overrides).await;
        assert_failed(&observation, Reason::TimeoutConnect);
    }

    // An HTTPS proxy that never completes the TLS handshake.
    let proxy = Server::spawn(|stream| async move {
        let _stream = stream;
        std::future::pending::<()>().await;
    })
    .await;
    let mut overrides = via_proxy("https", &proxy, json!({}));
    overrides["timeout"] = json!("300ms");
    overrides["invert"] = json!(true);
    let observation =
        check_with_context(&context_with_ca(&ca), "https://good.test/", overrides).await;
    assert_failed(&observation, Reason::TimeoutTls);

    // Bind without listening, so that the port is reserved but refuses connections.
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
    let address = socket.local_addr().expect("its address");
    let mut overrides = json!({ "http": { "proxy": format!("http://{address}") } });
    let observation = check("http://far.test/", overrides.clone()).await;
    assert_failed(&observation, Reason::Proxy);
    overrides["invert"] = json!(true);
    assert_failed(&check("http://far.test/", overrides).await, Reason::Proxy);
    assert_eq!(
        observation.message,
        format!("cannot reach the proxy: {address} refused the connection")
    );
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn egress_policy_applies_to_proxy_and_target() {
    let listener = DeniedListener::bind(DENIED_IP);
    let port = listener.address.port();
    let log = RequestLog::default();
    let server_log = Arc::clone(&log);
    let proxy = Server::with_handler(move |request| {
        server_log.lock().expect("the log").push(request.to_owned());
        redirect(302, &format!("http://{DENIED_IP}:{port}/"))
    })
    .await;

    let assert_denied = |observation: &Observation| {
        assert_outcome(observation, Outcome::Policy, Some(Reason::PolicyAddress))
    };
    for target in &[
        format!("http://{DENIED_IP}:{port}/"),
        format!("http://[{DENIED_MAPPED_IP}]:{port}/"),
        format!("https://{DENIED_IP}:{port}/"),
    ] {
        for scheme in ["http", "socks5"] {
            assert_denied(&check(target, via_proxy(scheme, &proxy, json!({}))).await);
        }
    }
    assert!(log.lock().expect("the log").is_empty());

    // The policy also applies to redirect targets.
    assert_denied(&check("http://far.test/", via_proxy("http", &proxy, json!({}))).await);
    assert_eq!(log.lock().expect("the log").len(), 1);

    let strict_context =
        context_with(ProbeSettings { egress: egress_policy(&[]), ..loopback_settings() });
    assert_denied(
        &check_with_context(
            &strict_context,
            "http://far.test/",
            via_proxy("http", &proxy, json!({})),
        )
        .await,
    );

    let proxy_by_name =
        json!({ "http": { "proxy": format!("http://inside.test:{}", proxy.address.port()) } });
    let resolver = FakeResolver::from_entries(&[("inside.test", &[&["127.0.0.1", DENIED_IP]])]);
    let context = context_with(ProbeSettings { resolver: Some(resolver), ..loopback_settings() });
    assert_denied(&check_with_context(&context, "http://far.test/", proxy_by_name).await);
    listener.assert_not_contacted();
    assert_eq!(log.lock().expect("the log").len(), 1);
}
