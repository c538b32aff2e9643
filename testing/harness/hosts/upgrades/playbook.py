"""Tests the Ansible playbook over SSH on three hosts, while a monitored service is down."""

import subprocess
from collections import Counter
from collections.abc import Mapping
from contextlib import ExitStack

from harness.clock import wait_for
from harness.hosts.host import REPO_ROOT, TIMEOUT_SECONDS, Host, new_host, require, run

from .packages import Package, Packages
from .site import (
    PackageSite,
    agent_pid,
    key_and_config_checksums,
    running_version,
    start_package_site,
)

REGIONS = ("east", "west", "south")
CANARY_OBSERVATION_SECONDS = 20
PLAYBOOK_TIMEOUT_SECONDS = 900


class Fleet:
    """Manages three agent hosts and their HTTP target. The first host is the canary."""

    def __init__(self, site: PackageSite, hosts: list[Host]) -> None:
        self.site = site
        self.hosts = hosts
        self.inventory = site.installation.directory / "inventory.ini"
        # The target records one `monitor/region/slot` string for each check request.
        self.checks: list[str] = []
        self.failing_monitors: set[str] = set()
        self.rejected_user_agent: str | None = None
        self.target = site.installation.servers.listen(hosts[0].gateway, self.handle_check)
        self.prepare_hosts()

    async def handle_check(self, headers: Mapping[str, str], _body: bytes) -> int:
        check = headers["x-hyperverge-check"]
        self.checks.append(check)
        if check.split("/")[0] in self.failing_monitors:
            return 503
        return 403 if headers["user-agent"] == self.rejected_user_agent else 200

    def prepare_hosts(self) -> None:
        key = self.inventory.with_name("ssh-key")
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
        lines = ["[hyperverge_agents]"]
        for region, host in zip(REGIONS, self.hosts, strict=True):
            host.add_operator()
            host.shell("mkdir /home/operator/.ssh")
            host.copy_in(key.with_suffix(".pub"), "/home/operator/.ssh/authorized_keys")
            lines.append(f"{region} ansible_host={host.address} hyperverge_region={region}")
        lines += [
            "[hyperverge_agents:vars]",
            "ansible_user=operator",
            f"ansible_ssh_private_key_file={key}",
            "ansible_ssh_common_args=-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null",
            f"hyperverge_allow={self.hosts[0].gateway}",
            f"hyperverge_canary_seconds={CANARY_OBSERVATION_SECONDS}",
        ]
        self.inventory.write_text("\n".join(lines))

    def run_playbook(self, *options: str, code: int = 0) -> str:
        playbook = REPO_ROOT / "deploy/ansible/agents.yaml"
        result = subprocess.run(
            ["ansible-playbook", "--verbose", "--inventory", self.inventory, playbook, *options],
            env=self.site.cli_environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=PLAYBOOK_TIMEOUT_SECONDS,
            check=False,
        )
        require(f"the playbook exits with {code}", result.returncode == code, result.stdout)
        return result.stdout

    def require_version(self, package: Package) -> None:
        versions = {running_version(host) for host in self.hosts}
        require(f"every agent runs {package.version}", versions == {package.version}, versions)

    def notification_types(self) -> list[str]:
        return [message.type for message in self.site.installation.notifications.values()]

    def install(self, package: Package) -> None:
        output = self.run_playbook(code=2)
        require("a failed installation shows its cause", "no agent packages" in output, output)
        self.site.serve(package)
        self.run_playbook("--check")
        output = self.run_playbook()
        self.require_version(package)
        logs = [output, *(host.shell("journalctl --no-pager") for host in self.hosts)]
        require("no log contains a token", not any("hvt1_" in log for log in logs))

    def start_outage(self) -> None:
        for name in ("shop", "blog"):
            monitor = {"name": name, "target": f"http://{self.target}/{name}", "interval": "3s"}
            self.site.api.create("monitors", monitor)
        wait_for("checks", lambda: len(self.checks) > 4 * len(REGIONS), TIMEOUT_SECONDS)
        self.failing_monitors.add("shop")
        wait_for("the alert", self.notification_types, TIMEOUT_SECONDS)

    def check_stops_at_canary(self, package: Package, expected_error: str) -> None:
        other_pids = [agent_pid(host) for host in self.hosts[1:]]
        self.site.serve(package)
        output = self.run_playbook(code=2)
        require(f"the canary rejects {package.version}", expected_error in output, output)
        for host, pid in zip(self.hosts[1:], other_pids, strict=True):
            was_installed = package.version in host.shell("grep hyperverge /var/log/dpkg.log")
            require(f"{host.name} is untouched", agent_pid(host) == pid and not was_installed)
        self.require_one_alert()

    def stored_checks(self) -> Counter[str]:
        return Counter(
            f"{monitor['name']}/{result['region']}/{result['slot']}"
            for monitor in self.site.api.items("monitors")
            for result in self.site.api.items(f"monitors/{monitor['id']}/results")
            if not result.get("burst_id")
        )

    def require_one_alert(self) -> None:
        notifications = list(self.site.installation.notifications.values())
        require("the outage has sent only one alert", len(notifications) == 1, notifications)

    def end_outage(self) -> None:
        self.require_one_alert()
        self.failing_monitors.clear()
        wait_for("the recovery", lambda: len(self.notification_types()) > 1, TIMEOUT_SECONDS)

        scheduled = {check for check in list(self.checks) if check.split("/")[2].isdigit()}
        wait_for("every result", lambda: scheduled <= set(self.stored_checks()))
        counts = set(self.stored_checks().values())
        require(f"each of the {len(scheduled)} checks is stored once", counts == {1}, counts)
        types = self.notification_types()
        require("one recovery follows", types == ["incident.opened", "incident.resolved"], types)


def check(packages: Packages) -> None:
    with ExitStack() as stack:
        hosts = [stack.enter_context(new_host(f"upgrade-{region}")) for region in REGIONS]
        site = stack.enter_context(start_package_site(hosts[0], "deb"))
        fleet = Fleet(site, hosts)
        fleet.install(packages.old)
        identities = list(map(key_and_config_checksums, hosts))
        fleet.start_outage()

        fleet.check_stops_at_canary(packages.crashing, "Rolled back to")
        fleet.require_version(packages.old)

        # Make the target reject only the new agent version. The upgraded canary is then healthy,
        # but fails a check that the old agents pass.
        fleet.rejected_user_agent = f"hyperverge-agent/{packages.new.version}"
        fleet.check_stops_at_canary(packages.new, "did not pass the comparison")
        fleet.rejected_user_agent = None
        fleet.require_version(packages.old)

        fleet.run_playbook("--check")
        fleet.require_version(packages.old)
        fleet.run_playbook()
        fleet.require_version(packages.new)
        require(
            "keys and settings are kept", list(map(key_and_config_checksums, hosts)) == identities
        )
        output = fleet.run_playbook()
        require("a second run changes nothing", output.count("changed=0") == len(hosts), output)
        fleet.end_outage()
