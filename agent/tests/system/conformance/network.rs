//! Isolated test networks made of network namespaces and veth pairs. They live in a user namespace,
//! so tests don't need root and can't affect the machine's network.
//!
//! A test re-executes itself inside the namespace, and its body runs there. Setup scripts can use
//! these shell functions:
//!
//! - `host NAME` creates a host.
//! - `link LOCAL-DEV HOST REMOTE-DEV ADDRESSES…` connects the local host to `HOST`.
//! - `join HOST DEV HOST DEV ADDRESSES…` connects two other hosts.
//! - `on HOST COMMAND…` runs a command on `HOST`.
//!
//! `ADDRESSES` lists the IPv4 address of each side, followed by the IPv6 address of each side.

use std::future::Future;
use std::process::Command;

const IN_NAMESPACE_ENV: &str = "HYPERVERGE_TEST_INSIDE_NETWORK";

const SHELL_FUNCTIONS: &str = r#"
host() {
    unshare -n setpriv --pdeathsig KILL sleep infinity &
    eval "pid_$1=$!"
    hosts="${hosts:-} $!"
    while [ "$(readlink "/proc/$!/ns/net")" = "$(readlink /proc/self/ns/net)" ]; do sleep 0.01; done
    settled "on $1"
}
settled() { # IPv6 addresses hold at once, instead of after a second
    $1 sysctl -qw net.ipv6.conf.all.accept_dad=0 net.ipv6.conf.default.accept_dad=0
    $1 ip link set lo up
}
on() {
    eval "pid=\$pid_$1"
    shift
    nsenter -t "$pid" -n "$@"
}
addressed() { # WITH NAME IPv4 IPv6, where WITH is a command or nothing
    $1 ip address add "$3" dev "$2"
    $1 ip address add "$4" dev "$2" nodad
    $1 ip link set "$2" up
}
lit() { # WITH NAME: waits until the kernel has noticed that the cable carries
    while ! $1 ip -o link show dev "$2" | grep -q 'state UP'; do sleep 0.01; done
}
link() {
    eval "pid=\$pid_$2"
    ip link add "$1" type veth peer name "$3" netns "$pid"
    addressed "" "$1" "$4" "$6"
    addressed "on $2" "$3" "$5" "$7"
    lit "" "$1"
    lit "on $2" "$3"
}
join() {
    eval "pid=\$pid_$3"
    on "$1" ip link add "$2" type veth peer name "$4" netns "$pid"
    addressed "on $1" "$2" "$5" "$7"
    addressed "on $3" "$4" "$6" "$8"
    lit "on $1" "$2"
    lit "on $3" "$4"
}
trap 'kill ${hosts:-} 2>/dev/null || true' EXIT
settled ""
"#;

/// The isolated network in which a test runs.
pub(crate) struct Network {
    script: String,
    setpriv_prefix: String,
}

impl Network {
    /// Creates a network that is configured by running each script in `setups` in order.
    pub(crate) fn new(setups: &[&str]) -> Self {
        Self { script: setups.concat(), setpriv_prefix: String::new() }
    }

    /// Drops the named capability before running the test. Pass `all` to drop every capability.
    pub(crate) fn without_capability(mut self, name: &str) -> Self {
        self.setpriv_prefix = format!("setpriv --bounding-set=-{name} --inh-caps=-all");
        self
    }

    /// Runs `body` inside the network. `test_name` is the calling test's path relative to
    /// `conformance`.
    pub(crate) fn run<F: Future<Output = ()>>(self, test_name: &str, body: impl FnOnce() -> F) {
        run_in_each([self], test_name, body);
    }

    /// Re-executes the test inside new namespaces, and asserts that it passes.
    fn reexec_in_namespace(self, test_name: &str) {
        let exe = std::env::current_exe().expect("this program");
        let exe = exe.to_str().expect("a path");
        let Self { script, setpriv_prefix } = self;
        let command = format!(
            "{setpriv_prefix} '{exe}' --exact 'conformance::{test_name}' --nocapture --test-threads 1"
        );

        let output = Command::new("unshare")
            .args(["--user", "--map-root-user", "--net", "--mount", "sh", "-euc"])
            .arg(format!("{SHELL_FUNCTIONS}{script}\n{command}"))
            .env(IN_NAMESPACE_ENV, "1")
            .output()
            .expect("unshare, of util-linux");

        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        let passed = output.status.success() && stdout.contains("1 passed");
        assert!(passed, "inside: {:?}\n{stdout}\n{stderr}", output.status);
    }
}

/// Runs `body` inside each of the networks, one after another.
pub(crate) fn run_in_each<F: Future<Output = ()>>(
    networks: impl IntoIterator<Item = Network>,
    test_name: &str,
    body: impl FnOnce() -> F,
) {
    if std::env::var_os(IN_NAMESPACE_ENV).is_some() {
        return tokio::runtime::Runtime::new().expect("a runtime").block_on(body());
    }
    for network in networks {
        network.reexec_in_namespace(test_name);
    }
}
