#!/bin/sh
# Installs the HyperVerge agent, enrols it, starts it, and waits until it is online.
#
#   echo TOKEN | sh agent.sh [--version VERSION] [--allow NETWORK...]
#
# --allow lets checks reach a private address or network, such as 10.0.0.0/8.
# An enrolled host is left unchanged. If enrolment fails, the installation is rolled back.
# shellcheck source-path=SCRIPTDIR
set -euf

. ./common.sh

ONLINE_SECONDS=30

read_arguments() {
    networks='' requested_version=''
    while [ $# -gt 0 ]; do
        case $1 in
            --allow=?*) networks="$networks ${1#*=}" ;;
            --allow)
                [ -n "${2:-}" ] || fail "--allow requires an IP address or network, such as 10.0.0.0/8."
                networks="$networks $2"
                shift
                ;;
            --version=?*) requested_version=${1#*=} ;;
            --version)
                [ -n "${2:-}" ] || fail "--version requires a version, such as 0.6.0."
                requested_version=$2
                shift
                ;;
            -*) fail "Unknown argument: $1. The options are --allow NETWORK and --version VERSION." ;;
            *)
                [ -n "$networks" ] || fail "Unknown argument: $1. To allow a network, put --allow before it."
                networks="$networks $1"
                ;;
        esac
        shift
    done
    IFS= read -r token || [ -n "$token" ] || fail "No enrolment token was provided on standard input."
}

is_enrolled() {
    as_root test -e /var/lib/hyperverge-agent/enrollment.json && return
    # The configuration may specify a different state directory, so ask the agent too.
    [ -x /usr/bin/hyperverge-agent ] && agent enroll --once - </dev/null >/dev/null 2>&1
}

roll_back() {
    if [ -z "$was_installed" ]; then
        case $kind in
            deb) apt purge hyperverge-agent ;;
            rpm) when_unlocked rpm --erase hyperverge-agent ;;
        esac || true
        as_root rm -rf /var/lib/hyperverge-agent "$CONFIG.rpmsave"
    fi
    as_root rm -f "$PROXY_FILE"
    as_root mkdir -p /etc/hyperverge
    for file in "$CONFIG" "$PROXY_FILE"; do
        [ ! -e "$temp_dir/${file##*/}" ] || as_root cp -p "$temp_dir/${file##*/}" "$file"
    done
    as_root rmdir --ignore-fail-on-non-empty /etc/hyperverge
}

# Passes this shell's proxy settings to the service. The agent uses https_proxy for both HTTP and HTTPS.
save_proxy_settings() {
    proxy=${https_proxy:-${HTTPS_PROXY:-}}
    case $url in http:*) proxy=${http_proxy:-$proxy} ;; esac
    [ -n "$proxy" ] || return 0
    as_root install -m 0640 -g hyperverge-agent /dev/null "$PROXY_FILE"
    printf '%s\n' "https_proxy=$proxy" "no_proxy=${no_proxy:-${NO_PROXY:-}}" | sed "s/'/%27/g; s/=\(.*\)/='\1'/" |
        as_root tee "$PROXY_FILE" >/dev/null
}

enrol() {
    output=$(printf '%s\n' "$token" | agent enroll - 2>&1) && return
    case $output in
        *TOKEN_EXPIRED*) fail "The enrolment token has expired or was revoked, so nothing was installed. Generate a new install command." ;;
        *TOKEN_USED*) fail "The enrolment token has already been used, so nothing was installed. Generate a new install command." ;;
        *TOKEN_UNKNOWN*) fail "The enrolment token was deleted, so nothing was installed. Generate a new install command." ;;
        *) fail "Nothing was installed, because enrolment failed: ${output##*error: }" ;;
    esac
}

wait_until_online() {
    waited=0
    until agent status >/dev/null 2>&1; do
        if [ $((waited += 1)) -gt $ONLINE_SECONDS ]; then
            agent status || true
            agent doctor || true
            fail "The agent is enrolled, but did not come online within ${ONLINE_SECONDS}s. See the output above, or run \`journalctl --unit hyperverge-agent\`."
        fi
        sleep 1
    done
}

# Prints the status of an existing agent, and fails unless it is online.
report_enrolled() {
    echo "This host is already enrolled, so nothing was changed."
    reenrol_hint="To re-enrol this host, stop hyperverge-agent, empty /var/lib/hyperverge-agent, and run a new install command."
    [ -x /usr/bin/hyperverge-agent ] || fail "The agent package has been removed. Reinstall it to keep this agent. $reenrol_hint"
    systemctl --quiet is-active hyperverge-agent ||
        fail "The agent is not running. Start it with \`sudo systemctl enable --now hyperverge-agent\`."
    (wait_until_online) ||
        fail "If the control plane has moved to a new address, pass a new enrolment token to \`runuser -u hyperverge-agent -- hyperverge-agent enroll\`, and restart the agent."
    agent status
    echo "To upgrade the agent, run the command from \`hyperverge agents upgrade-command\`."
    echo "$reenrol_hint"
    [ -z "$networks" ] || echo "To allow the networks, run: sudo hyperverge-agent allow$networks && sudo systemctl restart hyperverge-agent"
}

main() {
    read_arguments "$@"
    cd /
    detect_platform
    as_root true || fail "Run this command as root, or as a user with sudo access."
    if is_enrolled; then
        report_enrolled
        return
    fi
    choose_package "$requested_version"
    temp_dir=$(mktemp -d)
    trap 'as_root rm -rf "$temp_dir"' EXIT
    trap 'exit 1' HUP INT TERM
    download "$temp_dir"
    was_installed=
    [ ! -x /usr/bin/hyperverge-agent ] || was_installed=yes
    for file in "$CONFIG" "$PROXY_FILE"; do
        [ ! -e "$file" ] || as_root cp -p "$file" "$temp_dir/"
    done
    trap 'roll_back >/dev/null 2>&1 </dev/null; as_root rm -rf "$temp_dir"' EXIT
    # Installation fails if a newer agent is already installed. In that case, use the installed agent.
    output=$(install_package 2>&1 </dev/null) || [ -n "$was_installed" ] || fail "Could not install $name: $output"
    if [ -n "$networks" ]; then
        # shellcheck disable=SC2086
        output=$(as_root /usr/bin/hyperverge-agent allow $networks 2>&1) ||
            fail "Nothing was installed, because \`hyperverge-agent allow\` failed with status $?. ${output##*error: }"
    fi
    save_proxy_settings
    enrol
    trap 'as_root rm -rf "$temp_dir"' EXIT
    as_root systemctl --quiet enable hyperverge-agent
    as_root systemctl restart hyperverge-agent || true
    wait_until_online
    echo "The agent is online in region ${output##* in region }."
}

main "$@"
