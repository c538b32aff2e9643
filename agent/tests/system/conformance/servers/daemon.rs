//! Starts a server process, waits until it is ready, and kills it when the test ends.

use hyperverge_ports::ReservedPort;
use std::fs::File;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tempfile::TempDir;

const STARTUP_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A server process and its directory. Dropping it kills the process and removes the directory.
pub(crate) struct Daemon {
    child: Child,
    _dir: TempDir,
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
        let log = dir.path().join("output.log");
        let output = File::create(&log).expect("a log");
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

        let mut daemon = Self { child, _dir: dir };
        daemon.wait_until_listening(program, &log, listen_addrs);
        daemon
    }

    /// Suspends the process with SIGSTOP, so that its sockets stay open but it stops responding.
    pub(crate) fn freeze(&self) {
        let pid = i32::try_from(self.child.id()).expect("a process id");
        let pid = rustix::process::Pid::from_raw(pid).expect("a process id");
        rustix::process::kill_process(pid, rustix::process::Signal::STOP).expect("stopped");
    }

    #[expect(clippy::disallowed_methods, reason = "a process of somebody else's gives no sign")]
    fn wait_until_listening(&mut self, program: &str, log: &Path, listen_addrs: &[SocketAddr]) {
        let started_at = Instant::now();
        for address in listen_addrs {
            while TcpStream::connect(address).is_err() {
                let exit_status = self.child.try_wait().expect("its state");
                let read_log = || std::fs::read_to_string(log).unwrap_or_default();
                assert!(exit_status.is_none(), "{program} ended: {exit_status:?}\n{}", read_log());
                assert!(
                    started_at.elapsed() < STARTUP_TIMEOUT,
                    "{program} does not listen\n{}",
                    read_log()
                );
                std::thread::sleep(POLL_INTERVAL);
            }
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
