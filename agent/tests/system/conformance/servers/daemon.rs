//! Starts a server process, waits until it is ready, and kills it when the test ends.

use hyperverge_ports::ReservedPort;
use std::fs::File;
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tempfile::TempDir;

const START_WITHIN: Duration = Duration::from_secs(30);
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// A server process and its directory. Dropping it kills the process and removes the directory.
pub(crate) struct Daemon {
    child: Child,
    _dir: TempDir,
}

impl Daemon {
    /// Starts `program` in `dir` and waits until every address in `listen_addrs` accepts
    /// connections. The process must stay in the foreground.
    pub(crate) fn start(program: &str, args: &[&str], dir: TempDir, ready: &[SocketAddr]) -> Self {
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
        daemon.wait(program, &log, ready);
        daemon
    }

    /// Suspends the process with SIGSTOP, so that its sockets stay open but it stops responding.
    pub(crate) fn freeze(&self) {
        let id = i32::try_from(self.child.id()).expect("a process id");
        let id = rustix::process::Pid::from_raw(id).expect("a process id");
        rustix::process::kill_process(id, rustix::process::Signal::STOP).expect("stopped");
    }

    #[expect(clippy::disallowed_methods, reason = "a process of somebody else's gives no sign")]
    fn wait(&mut self, program: &str, log: &Path, ready: &[SocketAddr]) {
        let began = Instant::now();
        for address in ready {
            while TcpStream::connect(address).is_err() {
                let ended = self.child.try_wait().expect("its state");
                let says = || std::fs::read_to_string(log).unwrap_or_default();
                assert!(ended.is_none(), "{program} ended: {ended:?}\n{}", says());
                assert!(began.elapsed() < START_WITHIN, "{program} does not listen\n{}", says());
                std::thread::sleep(LOOK_EVERY);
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
    static RESERVED: Mutex<Vec<ReservedPort>> = Mutex::new(Vec::new());
    let port = ReservedPort::reserve().expect("a free port");
    let number = port.number();
    RESERVED.lock().expect("the ports").push(port);
    number
}
