//! Runs the control plane binary in a temporary directory.

use crate::support::client::Client;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::process::{Child, ChildStderr, Command, Stdio};
use tempfile::TempDir;

const BINARY: &str = env!("CARGO_BIN_EXE_hyperverge-control-plane");

/// A temporary directory holding the database and keys for commands run by a test.
pub(crate) struct TestInstallation {
    pub(crate) dir: TempDir,
}

/// The exit code and output of a finished command.
#[derive(Debug)]
pub(crate) struct Output {
    pub(crate) code: Option<i32>,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl TestInstallation {
    pub(crate) fn new() -> Self {
        Self { dir: tempfile::tempdir().unwrap() }
    }

    pub(crate) fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Spawns a command without waiting for it to finish.
    pub(crate) fn spawn(&self, args: &[&str], environment: &[(&str, &str)]) -> Child {
        let mut command = self.command(args);
        command.envs(environment.iter().copied()).stdin(Stdio::null()).spawn().unwrap()
    }

    /// Returns the path of `name` within the installation's directory, as a string.
    pub(crate) fn path_to(&self, name: &str) -> String {
        self.path().join(name).display().to_string()
    }

    pub(crate) fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(BINARY);
        let database = format!("sqlite://{}", self.path().join("cp.db").display());
        command
            .args(args)
            .env_clear()
            .env("HYPERVERGE_DATABASE__URL", database)
            .env("HYPERVERGE_SERVER__LISTEN", "127.0.0.1:0")
            .env("HYPERVERGE_LINK__LISTEN", "127.0.0.1:0")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
    }

    /// Runs a command to completion, with `input` on standard input.
    pub(crate) fn run(&self, args: &[&str], environment: &[(&str, &str)], input: &str) -> Output {
        let mut child = self.command(args).envs(environment.iter().copied()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).ok();
        let output = child.wait_with_output().unwrap();
        Output {
            code: output.status.code(),
            stdout: String::from_utf8(output.stdout).unwrap(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }

    /// Starts `serve` and waits until it is listening.
    pub(crate) fn serve(&self, args: &[&str]) -> ServerProcess {
        let mut serve_args = vec!["serve"];
        serve_args.extend_from_slice(args);
        ServerProcess::start(self.command(&serve_args))
    }
}

/// A running `serve` process, which is killed on drop.
pub(crate) struct ServerProcess {
    child: Child,
    log: Option<BufReader<ChildStderr>>,
    pub(crate) address: SocketAddr,
}

impl ServerProcess {
    /// Spawns the server and waits until it is listening.
    pub(crate) fn start(command: Command) -> Self {
        Self::spawn(command).wait_until_listening()
    }

    /// Spawns the server without waiting for it to start listening.
    pub(crate) fn spawn(mut command: Command) -> Self {
        let mut child = command.spawn().unwrap();
        let log = child.stderr.take().map(BufReader::new);
        Self { child, log, address: (Ipv4Addr::LOCALHOST, 0).into() }
    }

    pub(crate) fn wait_until_listening(mut self) -> Self {
        let line = self.wait_for_log("listening");
        self.address = line["address"].as_str().unwrap().parse().unwrap();
        self
    }

    /// Returns `true` once the process has installed its SIGHUP handler. Until then, SIGHUP would
    /// terminate it.
    pub(crate) fn has_sighup_handler(&self) -> bool {
        u64::from_str_radix(&self.proc_status_field("SigCgt:"), 16).unwrap() & 1 == 1
    }

    /// Returns the process's peak resident memory, in KiB.
    pub(crate) fn peak_memory_kib(&self) -> u64 {
        self.proc_status_field("VmHWM:").parse().unwrap()
    }

    /// Reads a field from `/proc/<pid>/status`.
    fn proc_status_field(&self, name: &str) -> String {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let value = status.lines().find_map(|line| line.strip_prefix(name)).unwrap();
        value.split_whitespace().next().unwrap().to_owned()
    }

    /// Reads the log until a line has the given message, and returns that line.
    pub(crate) fn wait_for_log(&mut self, message: &str) -> Value {
        let log = self.log.as_mut().unwrap();
        let mut output = String::new();
        loop {
            let line_start = output.len();
            let len = log.read_line(&mut output).unwrap();
            assert!(len > 0, "it ended without `{message}`: {output}");
            let line: Value = serde_json::from_str(&output[line_start..]).unwrap();
            if line["message"] == message {
                return line;
            }
        }
    }

    /// Closes the read end of the process's log pipe.
    pub(crate) fn close_log(&mut self) {
        self.log = None;
    }

    /// Waits for the process to exit, without reading its log.
    pub(crate) fn wait_without_reading_log(mut self) -> Option<i32> {
        self.child.wait().unwrap().code()
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Waits for the process to exit, and returns its exit code and remaining log output.
    pub(crate) fn wait_for_exit(mut self) -> (Option<i32>, String) {
        let mut rest = String::new();
        self.log.take().unwrap().read_to_string(&mut rest).unwrap();
        (self.child.wait().unwrap().code(), rest)
    }

    pub(crate) fn client(&self) -> Client {
        Client::new(self.address)
    }

    /// Sends a GET request and returns the status code and body.
    pub(crate) fn get(&self, path: &str) -> (u16, String) {
        let client =
            if path.starts_with("/metrics") { self.client().direct() } else { self.client() };
        let response = client.get(path);
        (response.status, response.body)
    }

    /// Posts JSON with the given bearer token, asserts success, and returns the response body.
    pub(crate) fn post(&self, path: &str, token: &str, body: &Value) -> Value {
        self.client().with_token(token).post(path, body).json()
    }
}

/// Wraps `command` in a shell that applies a `ulimit` option, such as `-n 256`.
pub(crate) fn with_ulimit(command: &Command, limit: &str) -> Command {
    let mut wrapper = Command::new("sh");
    wrapper.args(["-c", &format!("ulimit {limit} && exec \"$0\" \"$@\"")]);
    wrapper.arg(command.get_program()).args(command.get_args()).env_clear();
    wrapper.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
    wrapper.stdin(Stdio::null()).stderr(Stdio::piped());
    wrapper
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}
