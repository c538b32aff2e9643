//! Starts a server process, waits until it is ready, and kills it when the test ends.

use hyperverge_ports::ReservedPort;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};
use std::fs::File;
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tempfile::TempDir;

const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const LOG_FILE: &str = "output.log";

/// A server process and its directory. Dropping it kills the process and removes the directory.
pub(crate) struct Daemon {
    child: Child,
    dir: TempDir,
}

impl Daemon {
    /// Starts `program` in `dir` and waits until every address in `listen_addrs` accepts
    /// connections. The process must stay in the foreground.
    pub(crate) fn start(
        program: &str,
        args: &[&str],
        dir: TempDir,
        listen_addrs: &[SocketAddr],
    ) -> Self {
        let output = File::create(dir.path().join(LOG_FILE)).expect("a log");
        let child = Command::new(program)
            .args(args)
            .current_dir(dir.path())
            .env("PATH", "/usr/local/bin:/usr/bin:/bin:/usr/local/sbin:/usr/sbin:/sbin")
            .env("HOME", dir.path())
            .stdin(Stdio::null())
            .stdout(output.try_clone().expect("a handle"))
            .stderr(output)
            .spawn()
            .unwrap_or_else(|error| {
                panic!("{program} cannot be started ({error}); run scripts/set-up servers")
            });

        let mut daemon = Self { child, dir };
        for address in listen_addrs {
            let description = format!("{program} listening on {address}");
            daemon.wait_until(&description, |_| TcpStream::connect(address).is_ok());
        }
        daemon
    }

    /// Suspends the process with SIGSTOP, so that its sockets stay open but it stops responding.
    pub(crate) fn freeze(&self) {
        let pid = Pid::from_child(&self.child);
        kill_process(pid, Signal::STOP).expect("the signal is sent");
        // Signals are asynchronous, so the server can respond until its last thread has stopped.
        waitid(WaitId::Pid(pid), WaitIdOptions::STOPPED).expect("the process stops");
    }

    /// Waits until the process has logged a line that ends with `text`.
    pub(crate) fn wait_for_log(&mut self, text: &str) {
        self.wait_until(text, |log| log.lines().any(|line| line.ends_with(text)));
    }

    /// Waits until `is_ready`, which receives the process's output, returns `true`.
    #[expect(clippy::disallowed_methods, reason = "another program can only be polled")]
    fn wait_until(&mut self, description: &str, is_ready: impl Fn(&str) -> bool) {
        let started_at = Instant::now();
        loop {
            let log = std::fs::read_to_string(self.dir.path().join(LOG_FILE)).unwrap_or_default();
            if is_ready(&log) {
                return;
            }
            let exit_status = self.child.try_wait().expect("its state");
            assert!(exit_status.is_none(), "exited before {description}: {exit_status:?}\n{log}");
            assert!(started_at.elapsed() < STARTUP_TIMEOUT, "no sign of {description}\n{log}");
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        // Ignore errors, because the process may already have exited.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Reserves a TCP and UDP port on `127.0.0.1` until this process exits.
pub(crate) fn reserved_port() -> u16 {
    static RESERVED_PORTS: Mutex<Vec<ReservedPort>> = Mutex::new(Vec::new());
    let port = ReservedPort::reserve().expect("a free port");
    let number = port.number();
    RESERVED_PORTS.lock().expect("the ports").push(port);
    number
}
