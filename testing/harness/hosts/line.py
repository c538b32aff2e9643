"""Pastes the line of `hyperverge regions enrol` on new hosts."""

import subprocess
import tempfile
import time
from pathlib import Path

from harness.api import Api
from harness.clock import sleep_until, wait_for

from .host import DEADLINE, Host, new_host, require, run

GOAL_SECONDS = 30
FOLDER = "/usr/share/hyperverge/agent-packages"
PROXY_PORT = 18888
# rpm does not know Debian's packages. This one says that they are there.
AS_RPM_HOST = """
rm /etc/debian_version
provides=$(for file in /hyperverge/target/packages/one-host/*.rpm; do rpm -qpR "$file"; done | grep -v '^rpmlib\\|^hyperverge\\|^config' | sort -u)
printf '%s\\n' 'Name: base' 'Version: 1' 'Release: 1' 'Summary: base' 'License: none' "Provides: ${provides//$'\\n'/ }" %description %files >/tmp/base.spec
rpmbuild --quiet -bb /tmp/base.spec
rpm --install /root/rpmbuild/RPMS/*/base-*.rpm
"""


def new_line(api: Api, region: str, **more: object) -> str:
    return str(api.call("POST", "enrollment-tokens", {"region": region, **more})["install_line"])


def add_region(api: Api, host: Host, region: str, line: str, user: str = "root") -> None:
    began = time.monotonic()
    output = host.shell(line, user=user)
    seconds = time.monotonic() - began
    is_online = any(
        agent["region"] == region and agent["last_heartbeat_at"] for agent in api.items("agents")
    )
    require(
        f"one line adds {region} in {seconds:.1f} s", is_online and seconds < GOAL_SECONDS, output
    )


def refuse(host: Host, what: str, line: str, says: str) -> None:
    output = host.shell(line, code=1)
    require(
        f"{what} is refused, and leaves nothing: {output}",
        says in output and not host.traces(),
        host.traces(),
    )


def check_deb(api: Api, first: Host) -> None:
    expired, expires = new_line(api, "late", expires_in="1m"), time.time() + 61
    line = new_line(api, "second")
    with new_host("second") as host:
        host.shell(
            "useradd operator -g users; echo 'operator ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/operator"
        )
        add_region(api, host, "second", f"{line} --allow 10.7.0.1 192.168.7.0/24", user="operator")
        config = host.shell("cat /etc/hyperverge/agent.toml")
        require(
            "only the argument allows a network",
            '\nallow = ["192.168.7.0/24", "10.7.0.1"]\n' in config,
            config,
        )
        require(
            "no log has the token",
            not any("hvt1_" in one.shell("journalctl --no-pager") for one in (first, host)),
        )
        state = "cat /etc/hyperverge/*; systemctl show --property MainPID hyperverge-agent"
        before = host.shell(state)
        output = host.shell(f"{new_line(api, 'other')} --allow 10.0.0.0/8")
        require(
            "a second line changes nothing",
            host.shell(state) == before and "allow 10.0.0.0/8" in output,
            output,
        )
        for change, says in (
            ("systemctl stop", "is not running"),
            ("apt-get remove --yes", "has been removed"),
        ):
            output = host.shell(f"{change} hyperverge-agent\n{line}", code=1)
            require(f"the line fails after `{change}`", says in output, output)
    with new_host("third") as host:
        refuse(host, "a used token", line, "has already been used")
        good = new_line(api, "third")
        refuse(host, "a name as a network", f"{good} --allow db.internal", "db.internal")
        # The control plane does not notice a change that keeps size and time, like one on the way.
        first.shell(
            f'cd {FOLDER}; cp -a . /tmp/kept; for file in *; do printf x | dd of="$file" bs=1 seek=999 conv=notrunc; touch -r "/tmp/kept/$file" "$file"; done'
        )
        refuse(host, "a changed package", good, "Checksum mismatch")
        first.shell(f"rm {FOLDER}/*.deb")
        refuse(host, "a changed script", good, "did NOT match")
        refuse(host, "a host without a package", new_line(api, "third"), "has no deb agent package")
        first.shell(f"cp -a /tmp/kept/. {FOLDER}")
        sleep_until(expires)
        refuse(host, "an expired token", expired, "has expired")
        check_proxy(api, first, host, good)


def check_proxy(api: Api, first: Host, host: Host, line: str) -> None:
    """The host has no route to the control plane, and no terminal or environment, as under cloud-init."""
    gateway = host.gateway
    run(
        "nsenter",
        "--net",
        "--target",
        run("podman", "inspect", "--format", "{{.State.Pid}}", host.name),
        "ip",
        "route",
        "add",
        "prohibit",
        first.address,
    )
    with tempfile.TemporaryDirectory() as folder:
        config = Path(folder, "tinyproxy.conf")
        config.write_text(
            f"Listen {gateway}\nPort {PROXY_PORT}\nBasicAuth agent secret\nLogLevel Error\n"
        )
        proxy = subprocess.Popen(["tinyproxy", "-d", "-c", config])
        try:
            wait_for(
                "tinyproxy",
                lambda: host.call(f"echo >/dev/tcp/{gateway}/{PROXY_PORT}")[0] == 0,
                DEADLINE,
            )
            host.shell(
                f"cat >/tmp/runcmd <<'END'\nexport http_proxy=http://agent:secret@{gateway}:{PROXY_PORT}\n{line}\nEND"
            )
            add_region(
                api, host, "third", "systemd-run --wait --pipe --quiet sh /tmp/runcmd </dev/null"
            )
            status = host.shell("hyperverge-agent status")
            require("the service uses the proxy", "websocket" in status, status)
        finally:
            proxy.terminate()
            proxy.wait()


def check_rpm(api: Api) -> None:
    line = new_line(api, "rpm")
    with new_host("rpm") as host, new_host("rpm-again") as again:
        host.shell(AS_RPM_HOST)
        add_region(api, host, "rpm", line)
        host.shell("rpm --query hyperverge-agent")
        again.shell(AS_RPM_HOST)
        refuse(again, "with rpm, a used token", line, "has already been used")
        output = again.shell("rpm --install target/packages/one-host/*.rpm")
        require(
            "the rpm `hyperverge` prints an address",
            f"http://{again.address}:4000/#setup=" in output,
            output,
        )
