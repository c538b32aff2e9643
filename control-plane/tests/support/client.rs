//! A minimal blocking HTTP client that sends one request per connection and allows arbitrary
//! headers.

use crate::support::program::{ServerProcess, TestInstallation};
use serde_json::{Value, json};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};

pub(crate) const PASSWORD: &str = "correct horse battery";

/// An HTTP client for one server, with headers that are sent on every request.
#[derive(Debug, Clone)]
pub(crate) struct Client {
    address: SocketAddr,
    version: &'static str,
    headers: Vec<(&'static str, String)>,
}

#[derive(Debug)]
pub(crate) struct RawResponse {
    pub(crate) status: u16,
    /// The status line and headers, converted to lowercase.
    pub(crate) head: String,
    pub(crate) body: String,
}

impl Client {
    pub(crate) fn new(address: SocketAddr) -> Self {
        let client = Self { address, version: "HTTP/1.0", headers: Vec::new() };
        client.with_header("host", "test").with_header("content-type", "application/json")
    }

    /// Returns a client that the server can't mistake for a proxy. It can't read chunked responses.
    pub(crate) fn direct(&self) -> Self {
        let client = Self { version: "HTTP/1.1", ..self.clone() };
        client.with_header("host", "localhost").with_header("connection", "close")
    }

    /// Adds or replaces a header.
    pub(crate) fn with_header(&self, name: &'static str, value: &str) -> Self {
        let mut client = self.clone();
        client.headers.retain(|(other, _)| *other != name);
        client.headers.push((name, value.to_owned()));
        client
    }

    pub(crate) fn with_token(&self, token: &str) -> Self {
        self.with_header("authorization", &format!("Bearer {token}"))
    }

    /// Returns a client with the same headers that connects to `address`.
    pub(crate) fn with_address(&self, address: SocketAddr) -> Self {
        Self { address, ..self.clone() }
    }

    /// Sends a request, writing the entire body before reading the response, as simple clients do.
    pub(crate) fn send(&self, method: &str, path: &str, body: &[u8]) -> RawResponse {
        let mut head =
            format!("{method} {path} {}\r\ncontent-length: {}\r\n", self.version, body.len());
        head.extend(self.headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")));
        let mut stream = TcpStream::connect(self.address).unwrap();
        stream.write_all(format!("{head}\r\n").as_bytes()).unwrap();
        stream.write_all(body).unwrap();

        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").expect("an answer");
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        RawResponse { status, head: head.to_lowercase(), body: body.to_owned() }
    }

    pub(crate) fn get(&self, path: &str) -> RawResponse {
        self.send("GET", path, b"")
    }

    pub(crate) fn post(&self, path: &str, body: &Value) -> RawResponse {
        self.send("POST", path, body.to_string().as_bytes())
    }

    pub(crate) fn sign_in(&self, email: &str) -> Self {
        let tokens = self.post("/auth/login", &credentials(email)).json();
        self.with_token(tokens["access_token"].as_str().unwrap())
    }

    /// Creates a heartbeat monitor and returns the path of its ping URL.
    pub(crate) fn create_heartbeat_monitor(&self) -> String {
        let job = json!({ "name": "backup", "kind": "heartbeat", "target": "backup" });
        let job = self.post("/monitors", &job).json();
        let heartbeat = format!("/api/v1/monitors/{}/heartbeat", job["id"].as_str().unwrap());
        let url: url::Url = self.get(&heartbeat).json()["url"].as_str().unwrap().parse().unwrap();
        url.path().to_owned()
    }
}

impl RawResponse {
    /// Asserts that the request succeeded, and parses the body as JSON.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        assert!((200..300).contains(&self.status), "{self:?}");
        serde_json::from_str(&self.body).unwrap()
    }
}

pub(crate) fn credentials(email: &str) -> Value {
    json!({ "email": email, "password": PASSWORD })
}

/// A test installation that sends all email to a socket owned by the test.
pub(crate) struct TestSite {
    pub(crate) installation: TestInstallation,
    smtp_listener: TcpListener,
}

impl TestSite {
    pub(crate) fn new() -> Self {
        Self {
            installation: TestInstallation::new(),
            smtp_listener: TcpListener::bind("127.0.0.1:0").unwrap(),
        }
    }

    /// Builds the `serve` command with the given `key=value` settings.
    pub(crate) fn command(&self, settings: &[&str]) -> std::process::Command {
        let smtp_setting =
            format!("mail.smtp_url=smtp://{}", self.smtp_listener.local_addr().unwrap());
        let mut command = self.installation.command(&["serve", "--set", &smtp_setting]);
        command.args(settings.iter().flat_map(|setting| ["--set", setting]));
        command
    }

    pub(crate) fn serve(&self, settings: &[&str]) -> ServerProcess {
        ServerProcess::start(self.command(settings))
    }

    /// Creates an organisation and returns a client signed in as its owner.
    pub(crate) fn create_organisation(&self, server: &ServerProcess, name: &str) -> Client {
        let email = format!("owner@{name}.example");
        let create_args = ["organisation", "create", "--name", name, "--owner-email", &email];
        let output = self.installation.run(&create_args, &[], PASSWORD);
        assert_eq!(output.code, Some(0), "{output:?}");
        server.client().sign_in(&email)
    }
}
