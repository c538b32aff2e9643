"""Tests installing, upgrading, rolling back and removing the agent on one host, with apt or rpm."""

from harness.clock import wait_for
from harness.hosts.host import TIMEOUT_SECONDS, Host, new_host, require
from harness.hosts.install_command import (
    assert_install_fails,
    create_install_command,
    imitate_rpm_host,
)

from .packages import Package, Packages
from .site import (
    PackageSite,
    agent_pid,
    key_and_config_checksums,
    running_version,
    start_package_site,
)

# Commands that list the installed packages, and report any modified agent files.
PACKAGE_STATE_COMMANDS = {
    "deb": "dpkg --list | sha256sum; dpkg --audit; dpkg --verify hyperverge-agent",
    "rpm": "rpm --query --all | sort; rpm --verify hyperverge-agent",
}
REMOVE_COMMANDS = {"deb": "apt-get purge --yes", "rpm": "rpm --erase"}


class UpgradeChecks:
    def __init__(self, site: PackageSite, host: Host, packages: Packages) -> None:
        self.site = site
        self.host = host
        self.packages = packages
        # Generate the upgrade command once and reuse it, like a user who saved it in a script.
        self.command = site.upgrade_command()

    def snapshot_host(self) -> list[str]:
        package_command = PACKAGE_STATE_COMMANDS[self.site.kind]
        return [
            running_version(self.host),
            key_and_config_checksums(self.host),
            self.host.shell(
                "systemctl is-enabled hyperverge-agent; systemctl cat hyperverge-agent"
            ),
            self.host.try_shell(f"({package_command}) | grep --invert-match agent.toml")[1],
        ]

    def require_state(self, description: str, expected: list[str]) -> None:
        actual = self.snapshot_host()
        require(f"{self.site.kind}: {description}", actual == expected, f"{expected}\n{actual}")

    def check_failed_upgrade(self, package: Package, expected_error: str) -> None:
        before = self.snapshot_host()
        self.site.serve(package)
        output = self.host.shell(self.command, code=1)
        require(output.splitlines()[-1], expected_error in output, output)
        self.require_state("the host is as it was", before)

    def interrupt_upgrade(self, signal: str) -> None:
        """Starts an upgrade, and interrupts it with `signal` once the agent has restarted."""
        old_pid = agent_pid(self.host)
        self.host.shell(
            f"cat >/tmp/upgrade <<'END'\n{self.command}\nEND\n"
            "setsid sh /tmp/upgrade >/tmp/upgrade.log 2>&1 </dev/null & echo $! >/tmp/upgrade.pid"
        )
        wait_for("the restart", lambda: agent_pid(self.host) not in (old_pid, "0"), TIMEOUT_SECONDS)
        output = self.host.shell(self.command, code=1)
        require("a concurrent upgrade is rejected", "Another upgrade" in output, output)
        self.host.shell(
            f"kill -{signal} -- -$(cat /tmp/upgrade.pid); "
            "flock /var/lib/hyperverge-agent-upgrade true"
        )

    def check_interruptions(self) -> None:
        before = self.snapshot_host()
        self.site.serve(self.packages.offline)
        self.interrupt_upgrade("HUP")
        self.require_state("closing the terminal rolls back", before)

        self.interrupt_upgrade("KILL")
        self.site.serve(self.packages.old)
        self.host.shell(self.command)
        self.require_state("the next run rolls back a killed upgrade", before)

    def check_upgrade(self) -> None:
        before = key_and_config_checksums(self.host)
        self.site.serve(self.packages.new)
        self.packages.crashing.build(self.site.kind, self.site.packages_dir)
        version = self.packages.new.version
        output = self.host.shell(f"{self.command} --version {version}", user="operator")
        require("an upgrade works through sudo", running_version(self.host) == version, output)
        require("the key and configuration are kept", key_and_config_checksums(self.host) == before)

        pid = agent_pid(self.host)
        for package in (self.packages.new, self.packages.old):
            self.site.serve(package)
            output = self.host.shell(self.command)
            require(f"{package.version} changes nothing", agent_pid(self.host) == pid, output)

    def check_manual_rollback(self) -> None:
        self.host.shell("echo 'newer_setting = 1' >>/etc/hyperverge/agent.toml")
        output = self.host.shell(f"{self.command} --rollback", code=1)
        require("an unknown setting prevents a rollback", "nothing was changed" in output, output)

        self.host.shell("sed -i 's/^newer_setting/#&/' /etc/hyperverge/agent.toml")
        before = key_and_config_checksums(self.host)
        output = self.host.shell(f"{self.command} --rollback")
        require(output, running_version(self.host) == self.packages.old.version)
        require("later edits are kept", key_and_config_checksums(self.host) == before)
        output = self.host.shell(f"{self.command} --rollback", code=1)
        require("a second rollback fails", "no saved version" in output, output)

    def check_removal(self) -> None:
        self.host.shell(f"{REMOVE_COMMANDS[self.site.kind]} hyperverge-agent")
        # rpm can't purge a package. It leaves the agent's data and edited configuration in place.
        kept = (
            {"/etc/hyperverge", "/var/lib/hyperverge-agent"} if self.site.kind == "rpm" else set()
        )
        files = set(self.host.installed_files().split())
        require("the package is removed", files == kept and agent_pid(self.host) == "0", files)


def install_old_agent(site: PackageSite, host: Host, packages: Packages) -> None:
    site.serve(packages.old)
    command = create_install_command(site.api, "east")
    if site.kind == "rpm":
        host.copy_in(site.packages_dir, "/tmp/packages")
        imitate_rpm_host(host, "/tmp/packages")
    site.serve(packages.needs_new_glibc)
    assert_install_fails(host, "an old glibc", command, "requires glibc 2.100 or newer")
    site.corrupt_package()
    assert_install_fails(host, "a modified package", command, "Checksum mismatch")
    site.serve(packages.old)
    host.shell(command)
    host.add_operator()


def check(kind: str, packages: Packages) -> None:
    with new_host(f"upgrade-{kind}") as host, start_package_site(host, kind) as site:
        install_old_agent(site, host, packages)
        checks = UpgradeChecks(site, host, packages)
        # Test a rollback with the default configuration file, and then with an edited file. Package
        # managers treat these two cases differently.
        checks.check_failed_upgrade(packages.crashing, "Rolled back")
        host.shell(f"hyperverge-agent allow {host.gateway}")
        # This agent version connects, and crashes 40 s later. There are no monitors yet to reveal a
        # problem. The upgrade must still keep watching the agent, and notice the crash.
        checks.check_failed_upgrade(packages.crashing_later, "the agent exited. Rolled back")
        target = f"http://{site.installation.address}/ready"
        site.api.create("monitors", {"name": "ready", "target": target, "interval": "5s"})

        checks.check_failed_upgrade(packages.failing_script, "Rolled back")
        checks.check_failed_upgrade(packages.offline, "not online and healthy")
        checks.check_failed_upgrade(packages.needs_new_glibc, "requires glibc")
        checks.check_interruptions()
        checks.check_upgrade()
        checks.check_failed_upgrade(packages.crashing, f"Rolled back to {packages.new.version}")
        checks.check_manual_rollback()
        checks.check_upgrade()
        checks.check_removal()
