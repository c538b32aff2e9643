//! Runs Debian's builds of servers that require a login: Postfix, Dovecot, OpenSSH, PostgreSQL,
//! MariaDB and Redis.
//!
//! The servers run as the current user. Only Postfix needs root, and PostgreSQL refuses to run as
//! root.

use super::{Daemon, reserved_port};
use crate::conformance::http_site::SITE_HOST;
use crate::support::certificates::TestCa;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use tempfile::TempDir;

pub(crate) const USER: &str = "monitor";
pub(crate) const PASSWORD: &str = "s3cret-pass";

fn loopback_addr(port: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], port))
}

fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Returns the current user's name (`-un`) or group name (`-gn`).
fn current_identity(option: &str) -> String {
    run(Command::new("id").arg(option))
}

/// Creates a directory that contains a certificate and is accessible to unprivileged servers.
fn create_server_dir(ca: &TestCa) -> TempDir {
    let dir = tempfile::tempdir().expect("a folder");
    ca.write_certificate(dir.path(), &[SITE_HOST]);
    run(Command::new("chmod").arg("755").arg(dir.path()));
    dir
}

/// Runs a command that must succeed, and returns its output.
fn run(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| {
        panic!("{command:?} cannot be started ({error}); run scripts/set-up servers")
    });
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {stderr}");
    String::from_utf8_lossy(&output.stdout).trim().to_owned()
}

/// Starts Dovecot and returns its IMAP, IMAPS and SASL authentication ports.
pub(crate) fn start_dovecot(ca: &TestCa) -> (Daemon, [u16; 3]) {
    let dir = create_server_dir(ca);
    let ports = [reserved_port(), reserved_port(), reserved_port()];
    let root = dir.path().display().to_string();
    let home = dir.path().join("home");
    std::fs::create_dir(&home).expect("a home");
    run(Command::new("chmod").arg("777").arg(&home));

    let [imap_port, imaps_port, auth_port] = ports;
    let (user, group) = if is_root() {
        ("nobody".to_owned(), "nogroup".to_owned())
    } else {
        (current_identity("-un"), current_identity("-gn"))
    };
    let version_settings = versioned_dovecot_settings(&root, &user, &group);
    let config = format!(
        "{version_settings}\
        default_login_user = {user}\ndefault_internal_user = {user}\ndefault_internal_group = {group}\n\
        base_dir = {root}/run\nstate_dir = {root}/run\nprotocols = imap\nlisten = 127.0.0.1\n\
        log_path = /dev/stderr\nssl = yes\nauth_mechanisms = plain login\nfirst_valid_uid = 1\n\
        auth_failure_delay = 0\n\
        service imap-login {{\n chroot =\n inet_listener imap {{\n  port = {imap_port}\n }}\n \
        inet_listener imaps {{\n  port = {imaps_port}\n  ssl = yes\n }}\n}}\n\
        service anvil {{\n chroot =\n unix_listener anvil-auth-penalty {{\n  mode = 0\n }}\n}}\n\
        service auth {{\n inet_listener sasl {{\n  port = {auth_port}\n }}\n}}\n"
    );

    std::fs::write(dir.path().join("dovecot.conf"), config).expect("a configuration");
    let args = ["-F", "-c", &format!("{root}/dovecot.conf")];
    (Daemon::start("dovecot", &args, dir, &ports.map(loopback_addr)), ports)
}

/// The settings that differ between Dovecot 2.3 and 2.4. They must come first in the file, because
/// 2.4 rejects a configuration that doesn't start with `dovecot_config_version`.
fn versioned_dovecot_settings(root: &str, user: &str, group: &str) -> String {
    let version = run(Command::new("dovecot").arg("--version"));
    if version.starts_with("2.3.") {
        format!(
            "ssl_cert = <{root}/cert.pem\nssl_key = <{root}/key.pem\nmail_location = maildir:~/mail\n\
            passdb {{\n driver = static\n args = password={PASSWORD}\n}}\n\
            userdb {{\n driver = static\n args = uid={user} gid={group} home={root}/home\n}}\n"
        )
    } else {
        format!(
            "dovecot_config_version = 2.4.0\ndovecot_storage_version = 2.4.0\n\
            ssl_server_cert_file = {root}/cert.pem\nssl_server_key_file = {root}/key.pem\n\
            mail_driver = maildir\nmail_path = ~/mail\n\
            passdb static {{\n password = {PASSWORD}\n}}\n\
            userdb static {{\n fields {{\n  uid = {user}\n  gid = {group}\n  home = {root}/home\n }}\n}}\n"
        )
    }
}

/// A Postfix server that authenticates users through Dovecot. It is stopped when dropped.
pub(crate) struct Postfix {
    pub(crate) port: u16,
    config_dir: String,
    _daemon: Daemon,
}

impl Postfix {
    pub(crate) fn start(ca: &TestCa, auth_port: u16) -> Self {
        let dir = create_server_dir(ca);
        let port = reserved_port();
        let root = dir.path().display().to_string();
        for name in ["etc", "spool", "lib"] {
            std::fs::create_dir(dir.path().join(name)).expect("a folder");
        }
        run(Command::new("chown").arg("postfix").arg(dir.path().join("lib")));

        let main_cf = format!(
            "compatibility_level = 3.6\nqueue_directory = {root}/spool\ndata_directory = {root}/lib\n\
            myhostname = {SITE_HOST}\ninet_interfaces = 127.0.0.1\ninet_protocols = ipv4\n\
            maillog_file = {root}/mail.log\nmaillog_file_prefixes = {root}\n\
            smtpd_tls_cert_file = {root}/cert.pem\nsmtpd_tls_key_file = {root}/key.pem\n\
            smtpd_tls_security_level = may\nsmtpd_tls_auth_only = yes\nsmtpd_sasl_auth_enable = yes\n\
            smtpd_sasl_type = dovecot\nsmtpd_sasl_path = inet:127.0.0.1:{auth_port}\nalias_maps =\n\
            smtpd_error_sleep_time = 0\n"
        );
        let master_cf = format!(
            "127.0.0.1:{port} inet n - n - - smtpd\npostlog unix-dgram n - n - 1 postlogd\n\
            anvil unix - - n - 1 anvil\nrewrite unix - - n - - trivial-rewrite\n\
            tlsmgr unix - - n 1000? 1 tlsmgr\nproxymap unix - - n - - proxymap\n"
        );
        std::fs::write(dir.path().join("etc/main.cf"), main_cf).expect("a configuration");
        std::fs::write(dir.path().join("etc/master.cf"), master_cf).expect("a configuration");

        let config_dir = format!("{root}/etc");
        let args = ["-c", &config_dir, "start-fg"];
        let daemon = Daemon::start("postfix", &args, dir, &[loopback_addr(port)]);
        Self { port, config_dir, _daemon: daemon }
    }
}

impl Drop for Postfix {
    fn drop(&mut self) {
        // Use `postfix stop`, because killing the parent process would leave its children running.
        drop(Command::new("/usr/sbin/postfix").args(["-c", &self.config_dir, "stop"]).output());
    }
}

/// Starts OpenSSH with a single key exchange algorithm, and returns its port and host key
/// fingerprints. `key_types` are arguments to `ssh-keygen -t`.
pub(crate) fn start_sshd(key_types: &[&str], kex_algorithm: &str) -> (Daemon, u16, Vec<String>) {
    let dir = tempfile::tempdir().expect("a folder");
    let port = reserved_port();
    let mut options = vec![
        format!("ListenAddress=127.0.0.1:{port}"),
        format!("KexAlgorithms={kex_algorithm}"),
        "PidFile=none".to_owned(),
    ];

    let mut fingerprints = Vec::new();
    for key_type in key_types {
        let key = dir.path().join(fingerprints.len().to_string());
        run(Command::new("ssh-keygen")
            .args(["-q", "-N", "", "-t"])
            .args(key_type.split(' '))
            .arg("-f")
            .arg(&key));
        let output = run(Command::new("ssh-keygen").arg("-lf").arg(&key));
        fingerprints.push(output.split_whitespace().nth(1).expect("a fingerprint").to_owned());
        options.push(format!("HostKey={}", key.display()));
    }

    if is_root() {
        std::fs::create_dir_all("/run/sshd").expect("where it gives up its rights");
    }
    let mut args = vec!["-D", "-e", "-f", "/dev/null"];
    args.extend(options.iter().flat_map(|option| ["-o", option]));
    (Daemon::start("/usr/sbin/sshd", &args, dir, &[loopback_addr(port)]), port, fingerprints)
}

/// Starts MariaDB with a user that can read the `shop` database.
pub(crate) fn start_mariadb(ca: &TestCa) -> (Daemon, u16) {
    let dir = create_server_dir(ca);
    let port = reserved_port();
    let root = dir.path().display().to_string();
    let user = current_identity("-un");
    run(Command::new("mariadb-install-db").args([
        "--no-defaults",
        "--auth-root-authentication-method=normal",
        "--skip-test-db",
        &format!("--user={user}"),
        &format!("--datadir={root}/data"),
    ]));

    let init_sql = format!(
        "CREATE DATABASE shop;\nCREATE USER {USER}@'%' IDENTIFIED BY '{PASSWORD}';\n\
        GRANT SELECT ON shop.* TO {USER}@'%';\n"
    );
    std::fs::write(dir.path().join("first.sql"), init_sql).expect("its first statements");

    let options = [
        format!("--datadir={root}/data"),
        format!("--port={port}"),
        format!("--socket={root}/socket"),
        format!("--init-file={root}/first.sql"),
        format!("--ssl-cert={root}/cert.pem"),
        format!("--ssl-key={root}/key.pem"),
        format!("--user={user}"),
    ];
    let mut args = vec![
        "--no-defaults",
        "--bind-address=127.0.0.1",
        "--max-connect-errors=20",
        "--skip-name-resolve",
    ];
    args.extend(options.iter().map(String::as_str));
    (Daemon::start("mariadbd", &args, dir, &[loopback_addr(port)]), port)
}

/// Starts Redis and returns its plaintext and TLS ports.
pub(crate) fn start_redis(ca: &TestCa) -> (Daemon, [u16; 2]) {
    let dir = create_server_dir(ca);
    let ports = [reserved_port(), reserved_port()];
    let [plaintext_port, tls_port] = ports.map(|port| port.to_string());
    let args = [
        "--bind",
        "127.0.0.1",
        "--port",
        &plaintext_port,
        "--tls-port",
        &tls_port,
        "--tls-cert-file",
        "cert.pem",
        "--tls-key-file",
        "key.pem",
        "--tls-auth-clients",
        "no",
        "--requirepass",
        PASSWORD,
        "--save",
        "",
    ];
    (Daemon::start("redis-server", &args, dir, &ports.map(loopback_addr)), ports)
}

/// Starts PostgreSQL as a non-root user, with TLS and the roles [`USER`], `md5`, `plain` and
/// `unicode`.
pub(crate) fn start_postgres(ca: &TestCa) -> (Daemon, u16) {
    let dir = create_server_dir(ca);
    let port = reserved_port();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/with-postgres");
    let bin_dir = PathBuf::from(run(Command::new(script).arg("--find")));
    let data = dir.path().join("data");
    std::fs::write(dir.path().join("password"), PASSWORD).expect("a password");

    let mut setpriv_args = Vec::new();
    if is_root() {
        run(Command::new("chown").arg("-R").arg("postgres").arg(dir.path()));
        setpriv_args
            .extend(["--reuid=postgres", "--regid=postgres", "--clear-groups"].map(str::to_owned));
    }
    run(Command::new("chmod").arg("600").arg(dir.path().join("key.pem")));

    let initdb = bin_dir.join("initdb").display().to_string();
    let unprivileged_args = |program: &str| [&setpriv_args[..], &[program.to_owned()]].concat();
    let options = [
        "--username=monitor",
        "--pwfile=password",
        "--encoding=UTF8",
        "--locale=C",
        "--auth=scram-sha-256",
        "--no-sync",
    ];
    run(Command::new("setpriv")
        .args(unprivileged_args(&initdb))
        .args(options)
        .arg(format!("--pgdata={}", data.display()))
        .current_dir(dir.path()));

    let root = dir.path().display().to_string();
    let rules =
        "host all md5 all md5\nhost all plain all password\nhost all all all scram-sha-256\n";
    std::fs::write(data.join("pg_hba.conf"), rules).expect("its rules");
    let users = format!(
        "CREATE USER unicode PASSWORD 'pä²ss'\nSET password_encryption = md5\n\
        CREATE USER md5 PASSWORD '{PASSWORD}'\nCREATE USER plain PASSWORD '{PASSWORD}'\n"
    );
    std::fs::write(dir.path().join("users.sql"), users).expect("its users");
    let users = std::fs::File::open(dir.path().join("users.sql")).expect("its users");
    let mut args = unprivileged_args(&bin_dir.join("postgres").display().to_string());
    run(Command::new("setpriv")
        .args(&args)
        .args(["--single", "-D"])
        .arg(&data)
        .arg("postgres")
        .stdin(users)
        .current_dir(dir.path()));

    args.extend(["-D".to_owned(), data.display().to_string(), "-p".to_owned(), port.to_string()]);
    args.extend(["-k".to_owned(), root.clone()]);
    for setting in [
        "listen_addresses=127.0.0.1".to_owned(),
        "fsync=off".to_owned(),
        "ssl=on".to_owned(),
        format!("ssl_cert_file={root}/cert.pem"),
        format!("ssl_key_file={root}/key.pem"),
    ] {
        args.extend(["-c".to_owned(), setting]);
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    (Daemon::start("setpriv", &args, dir, &[loopback_addr(port)]), port)
}

/// Starts a server that sends `greeting` on each connection and then hangs. Returns its port.
pub(crate) fn start_hanging_server(greeting: &'static [u8]) -> u16 {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let port = listener.local_addr().expect("its address").port();
    listener.set_nonblocking(true).expect("for the runtime");
    let listener = tokio::net::TcpListener::from_std(listener).expect("within a runtime");
    tokio::spawn(async move {
        let mut open_streams = Vec::new();
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::io::AsyncWriteExt::write_all(&mut stream, greeting).await.ok();
            open_streams.push(stream);
        }
    });
    port
}
