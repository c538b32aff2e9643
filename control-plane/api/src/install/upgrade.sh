#!/bin/sh
# Upgrades the HyperVerge agent, and restores the previous version unless the new one is healthy.
#
#   sh upgrade.sh [--version VERSION | --rollback]
#
# --version selects a package other than the latest. --rollback undoes the last successful upgrade.
# deploy/ansible reads the last line of the output.
# shellcheck source-path=SCRIPTDIR
set -euf

. ./common.sh
. ./snapshot.sh

UPGRADE_DIR=/var/lib/hyperverge-agent-upgrade
TEMP_DIR=$UPGRADE_DIR/temp
# The snapshot of an unfinished upgrade. After a crash or reboot, the next run restores it.
PENDING_SNAPSHOT=$UPGRADE_DIR/pending
# The snapshot from before the last successful upgrade.
PREVIOUS_SNAPSHOT=$UPGRADE_DIR/previous

# After this long, a new agent must be online and report no problems.
UNHEALTHY_SECONDS=60
# A new agent passes if it still delivers batches this long after its first check. Idle agents deliver empty batches.
SETTLE_SECONDS=15
METRICS_URL=http://127.0.0.1:4001/metrics
METRICS_SECONDS=5
# An agent that runs no checks, or serves its metrics elsewhere, passes after being healthy for this long.
# That covers getting its monitors back from another agent, and the default interval.
IDLE_SECONDS=100

read_arguments() {
    action=upgrade requested_version=
    case $#:${1:-} in
        0:) ;;
        1:--rollback) action=undo_last_upgrade ;;
        1:--version=?*) requested_version=${1#*=} ;;
        2:--version) requested_version=$2 ;;
        *) fail "Invalid arguments: $*. Use either --version VERSION or --rollback." ;;
    esac
}

# Runs the whole script as root, so that a rollback never waits for a sudo password.
# The download settings are passed on standard input, because sudo would log a proxy's password.
rerun_as_root() {
    sudo true || fail "Run this command as root, or as a user with sudo access."
    export -p | grep -iE '^export ([a-z]+_proxy|BOOTSTRAP_URL|CURL_CA_BUNDLE|SSL_CERT_FILE)=' |
        sudo sh -c 'eval "$(cat)"; exec sh "$0" "$@"' "$0" "$@"
}

# run_step COMMAND...: sets `step_status`, and prints the output only on failure.
# Don't call this in a condition, where the shell would ignore `set -e` in the step.
run_step() {
    set +e
    step_output=$(set -e; "$@" 2>&1 </dev/null 9<&-)
    step_status=$?
    [ $step_status = 0 ] || printf '%s\n' "$step_output" >&2
    set -e
}

installed_version() {
    case $kind in
        deb) dpkg-query --show --showformat '${Version}' hyperverge-agent ;;
        rpm) rpm --query --queryformat '%{VERSION}-%{RELEASE}' hyperverge-agent ;;
    esac
}

downloaded_version() {
    case $kind in
        deb) dpkg-deb --field "$package_file" Version ;;
        rpm) rpm --query --nosignature --queryformat '%{VERSION}-%{RELEASE}' --package "$package_file" ;;
    esac
}

service_property() { systemctl show --value --property "$1" hyperverge-agent; }

has_run_checks() {
    curl --silent --noproxy '*' --max-time $METRICS_SECONDS $METRICS_URL | grep -q '^monitor_checks_executed_total{.*} [1-9]'
}

# wait_until_healthy SECONDS: waits until the agent delivers new results, or has been healthy for SECONDS.
# On failure, sets `problem`.
wait_until_healthy() {
    pid=$(service_property MainPID)
    started_at=$(uptime_seconds)
    healthy_since='' first_check_at=
    while [ "$pid" != 0 ] && [ "$(service_property MainPID)" = "$pid" ]; do
        now=$(uptime_seconds)
        if report=$(agent status --json 2>&1); then
            healthy_since=${healthy_since:-$now}
            [ $((now - healthy_since)) -lt "$1" ] || return 0
            delivery_age=$(printf '%s\n' "$report" | sed -n 's/.*"acknowledged_seconds_ago": *\([0-9]*\).*/\1/p')
            if [ -n "$delivery_age" ] && has_run_checks; then
                first_check_at=${first_check_at:-$now}
                [ $((now - delivery_age - first_check_at)) -lt $SETTLE_SECONDS ] || return 0
            fi
        elif [ $(($(uptime_seconds) - started_at)) -ge $UNHEALTHY_SECONDS ]; then
            problem="the agent was not online and healthy after ${UNHEALTHY_SECONDS}s"
            printf '%s\n' "$report" >&2
            return 1
        else
            healthy_since=
        fi
        sleep 1
    done
    problem="the agent exited"
    return 1
}

save_snapshot() {
    mkdir "$TEMP_DIR/snapshot"
    "save_$kind" "$TEMP_DIR/snapshot"
    cp --archive "$CONFIG" "$TEMP_DIR/snapshot/agent.toml"
    sync --file-system "$TEMP_DIR"
    mv "$TEMP_DIR/snapshot" "$PENDING_SNAPSHOT"
}

restore_snapshot() {
    systemctl stop hyperverge-agent || true
    "restore_$kind" "$PENDING_SNAPSHOT"
    cp --archive --remove-destination "$PENDING_SNAPSHOT/agent.toml" "$CONFIG"
    systemctl daemon-reload
    systemctl reset-failed hyperverge-agent || true
    systemctl restart hyperverge-agent
    # This comes last, so that the agent runs even if rpm stays locked.
    [ "$kind" = deb ] || restore_rpm_database "$PENDING_SNAPSHOT"
    rm -r "$PENDING_SNAPSHOT"
}

# Restores the pending snapshot, even if the terminal is closed meanwhile.
roll_back() {
    trap '' HUP INT TERM PIPE
    run_step restore_snapshot
    [ $step_status = 0 ] || fail "Could not restore the previous version. Fix the error above, and run this command again."
    trap 'exit 1' HUP INT TERM PIPE
}

require_healthy() {
    wait_until_healthy 0 ||
        fail "Version $(installed_version) is installed, but $problem. Run \`journalctl --unit hyperverge-agent\` to find the cause."
}

# The exit handler of an upgrade that has not succeeded.
abort_upgrade() {
    trap '' HUP INT TERM PIPE
    rm -rf "$TEMP_DIR"
    if [ "$(installed_version)" = "$old_version" ] && [ "$(service_property MainPID)" = "$old_pid" ]; then
        rm -r "$PENDING_SNAPSHOT"
        fail "The upgrade to $new_version failed, because $problem. The agent still runs $old_version."
    fi

    journalctl --unit hyperverge-agent --output cat --no-pager --lines 15 >&2 || true
    roll_back
    echo "The upgrade to $new_version failed, because $problem. Rolled back to $old_version." >&2
    require_healthy
    exit 1
}

install_and_restart() {
    # An interrupted package manager would leave its database inconsistent.
    trap '' HUP INT TERM
    install_package
    sha256sum "$CONFIG" >"$PENDING_SNAPSHOT/upgraded-config.sha256"
    # The package restarts the service, unless the service has failed or the host's policy forbids it.
    case $(service_property MainPID) in
        0 | "$old_pid") systemctl restart hyperverge-agent ;;
    esac
}

upgrade() {
    [ "$(service_property ActiveState)" != inactive ] ||
        fail "The agent is stopped, so an upgrade can't be verified. Start it with \`sudo systemctl start hyperverge-agent\`, and try again."
    choose_package "$requested_version"
    download "$TEMP_DIR"
    new_version=$(downloaded_version) || fail "$name is not a valid package. Nothing was installed."
    if ! is_older "$old_version" "$new_version"; then
        [ -z "$requested_version" ] || [ "$old_version" = "$new_version" ] ||
            fail "The installed version, $old_version, is newer than $new_version. To undo an upgrade, use --rollback. Otherwise, install the older package yourself."
        require_healthy
        [ -n "$requested_version" ] || echo "The control plane's server.agent_packages directory has no newer package."
        echo "The agent is up to date at version $old_version."
        return
    fi

    echo "Upgrading the agent from $old_version to $new_version..."
    run_step save_snapshot
    [ $step_status = 0 ] || fail "Could not save the current version in $UPGRADE_DIR, so nothing was installed."
    old_pid=$(service_property MainPID)
    problem="it was interrupted"
    trap abort_upgrade EXIT
    run_step install_and_restart
    if [ $step_status != 0 ]; then
        problem="the package could not be installed and started"
        exit 1
    fi
    wait_until_healthy $IDLE_SECONDS || exit 1

    trap 'rm -rf "$TEMP_DIR"' EXIT
    rm -rf "$PREVIOUS_SNAPSHOT"
    mv "$PENDING_SNAPSHOT" "$PREVIOUS_SNAPSHOT"
    echo "Upgraded the agent to version $new_version."
}

has_config_edits() { [ -e "$CONFIG" ] && ! sha256sum -c "$1/upgraded-config.sha256" >/dev/null 2>&1; }

# keep_config_edits SNAPSHOT: a rollback undoes the package's changes to the configuration, but not the user's.
keep_config_edits() {
    if has_config_edits "$1"; then
        cp --archive --remove-destination "$CONFIG" "$1/agent.toml"
    fi
}

# An older agent won't start with settings that it doesn't know. This can't be checked if /var is mounted with noexec.
check_previous_config() {
    previous_agent=$PREVIOUS_SNAPSHOT/files/usr/bin/hyperverge-agent
    [ -x "$previous_agent" ] || return 0
    previous_config=$PREVIOUS_SNAPSHOT/agent.toml
    ! has_config_edits "$PREVIOUS_SNAPSHOT" || previous_config=$CONFIG
    output=$(env -i "$previous_agent" check-config --config "$previous_config" 2>&1) ||
        fail "The previous version rejects the configuration, so nothing was changed. Remove any newer settings, and try again: ${output#error: }"
}

undo_last_upgrade() {
    if [ -z "$was_interrupted" ]; then
        [ -d "$PREVIOUS_SNAPSHOT" ] || fail "This host has no saved version to roll back to. Nothing was changed."
        check_previous_config
        keep_config_edits "$PREVIOUS_SNAPSHOT"
        mv "$PREVIOUS_SNAPSHOT" "$PENDING_SNAPSHOT"
        roll_back
    fi
    require_healthy
    echo "Rolled back the agent to version $(installed_version)."
}

main() {
    read_arguments "$@"
    if [ "$(id -u)" != 0 ]; then
        rerun_as_root "$@"
        return
    fi
    cd /
    umask 022
    detect_platform
    [ -d "$PENDING_SNAPSHOT" ] || { [ -x /usr/bin/hyperverge-agent ] && installed_version >/dev/null 2>&1; } ||
        fail "The hyperverge-agent package is not installed. Run an install command instead."

    install -d -m 0700 "$UPGRADE_DIR"
    exec 9<"$UPGRADE_DIR"
    flock --nonblock 9 || fail "Another upgrade is running on this host. Wait for it to finish."
    trap 'rm -rf "$TEMP_DIR"' EXIT
    trap 'exit 1' HUP INT TERM PIPE
    rm -rf "$TEMP_DIR"
    mkdir "$TEMP_DIR"

    was_interrupted=
    if [ -d "$PENDING_SNAPSHOT" ]; then
        echo "Rolling back an interrupted upgrade..."
        was_interrupted=yes
        keep_config_edits "$PENDING_SNAPSHOT"
        roll_back
    fi
    old_version=$(installed_version)
    "$action"
}

main "$@"
