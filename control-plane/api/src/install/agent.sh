#!/bin/sh
# Installs the HyperVerge agent, enrols it, starts it, and waits until it is online.
#
#   echo TOKEN | sh agent.sh [--allow NETWORK...]
#
# --allow lets checks reach a private address or network, such as 10.0.0.0/8.
# An enrolled host is left unchanged. If enrolment fails, the installation is rolled back.
set -euf

# When it serves this script, the control plane fills in its URL, and each package's checksum and name.
url=''
packages=''

CONFIG=/etc/hyperverge/agent.toml
PROXY_FILE=/etc/hyperverge/agent.env
ONLINE_SECONDS=30
PATH=$PATH:/usr/sbin:/sbin

has_command() { command -v "$1" >/dev/null 2>&1; }
fail() { printf '%s\n' "$*" >&2; exit 1; }
as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }

# Runs an agent command with the same user and proxy settings as the service.
agent() {
    # shellcheck disable=SC2016
    as_root runuser -u hyperverge-agent -- \
        env -i sh -c 'set -a; [ ! -r "$0" ] || . "$0"; exec /usr/bin/hyperverge-agent "$@"' "$PROXY_FILE" "$@"
}

read_arguments() {
    networks=
    while [ $# -gt 0 ]; do
        case $1 in
            --allow=?*) networks="$networks ${1#*=}" ;;
            --allow)
                [ -n "${2:-}" ] || fail "--allow requires an IP address or network, such as 10.0.0.0/8."
                networks="$networks $2"
                shift
                ;;
            -*) fail "Unknown argument: $1. The only option is --allow NETWORK." ;;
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

choose_package() {
    if [ -e /etc/debian_version ] && has_command apt-get; then
        kind=deb architecture=$(dpkg --print-architecture) suffix=_$architecture.deb
    elif has_command rpm; then
        kind=rpm architecture=$(uname -m) suffix=.$architecture.rpm
    else
        fail "The installer requires apt or rpm, but found neither. Run the agent in a container instead."
    fi
    entry=$(printf '%s\n' "$packages" | grep "$suffix\$" | head -n 1)
    [ -n "$entry" ] ||
        fail "The control plane has no $kind agent package for $architecture, so nothing was installed. Build one with \`make $kind\` for that architecture, copy it from target/packages to the control plane's server.agent_packages directory, then generate a new install command."
    name=${entry##* }
}

download() {
    curl --fail --silent --show-error --globoff --retry 3 --output "$temp_dir/$name" "$url/install/$name" ||
        fail "Could not download $url/install/$name. Nothing was installed."
    (cd "$temp_dir" && printf '%s\n' "$entry" | sha256sum -c >/dev/null 2>&1) ||
        fail "Checksum mismatch for $name: the download is corrupt or has been modified. Nothing was installed."
}

# Waits for the dpkg lock, which other processes often hold just after the first boot.
apt() {
    as_root env DEBIAN_FRONTEND=noninteractive apt-get --yes -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confold "$@"
}

install_package() {
    case $kind in
        deb) apt install "$temp_dir/$name" ;;
        rpm) as_root rpm --upgrade --replacepkgs --nosignature "$temp_dir/$name" ;;
    esac
}

roll_back() {
    if [ -z "$was_installed" ]; then
        case $kind in
            deb) apt purge hyperverge-agent ;;
            rpm) as_root rpm --erase hyperverge-agent ;;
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
        *TOKEN_EXPIRED*) fail "The enrolment token has expired, so nothing was installed. Generate a new install command." ;;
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
    echo "$reenrol_hint"
    [ -z "$networks" ] || echo "To allow the networks, run: sudo hyperverge-agent allow$networks && sudo systemctl restart hyperverge-agent"
}

main() {
    # The install command downloads this script to a temporary file, so delete that file.
    case $0 in */tmp.??????????) rm -f "$0" ;; esac
    read_arguments "$@"
    cd /
    as_root true || fail "Run this command as root, or as a user with sudo access."
    if is_enrolled; then
        report_enrolled
        return
    fi
    [ -d /run/systemd/system ] || fail "The installer requires systemd, which is not running. Run the agent in a container instead."
    choose_package
    temp_dir=$(mktemp -d)
    trap 'as_root rm -rf "$temp_dir"' EXIT
    trap 'exit 1' HUP INT TERM
    download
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
        output=$(as_root /usr/bin/hyperverge-agent allow $networks 2>&1) || fail "Nothing was installed: ${output##*error: }"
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
