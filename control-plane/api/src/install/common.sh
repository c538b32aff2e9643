# shellcheck shell=sh disable=SC2034
# Selects, downloads and installs agent packages. Shared by the install and upgrade scripts.

# When it serves a script, the control plane fills in its URL, and each package's checksum and name.
url=''
packages=''
# Prefer the URL from the command, which this host has just reached.
url=${BOOTSTRAP_URL:-$url}

CONFIG=/etc/hyperverge/agent.toml
PROXY_FILE=/etc/hyperverge/agent.env
AGENT_COMMAND_SECONDS=120
STALLED_DOWNLOAD_SECONDS=60
PACKAGE_LOCK_SECONDS=300
PATH=$PATH:/usr/sbin:/sbin
STATIC_AGENT_ADVICE="Use the static agent instead, which \`make archives\` builds: see \"Install the static agent\" in the manual."

has_command() { command -v "$1" >/dev/null 2>&1; }
fail() { printf '%s\n' "$*" >&2; exit 1; }
as_root() { if [ "$(id -u)" = 0 ]; then "$@"; else sudo "$@"; fi; }
uptime_seconds() { cut -d . -f 1 /proc/uptime; }

# is_older VERSION OTHER_VERSION
is_older() { [ "$(printf '%s\n' "$1" "$2" | sort -V | head -n 1)" != "$2" ]; }

# Runs the agent with the variables in the file "$0". Like systemd, this never evaluates their values.
# shellcheck disable=SC2016
RUN_WITH_VARIABLES='
    apostrophe=$(printf "\047") whitespace=$(printf " \t\r")
    [ ! -r "$0" ] || while IFS=$whitespace read -r line || [ -n "$line" ]; do
        name=${line%%=*} value=${line#*=}
        case $name in "$line" | "" | [0-9]* | *[!A-Za-z0-9_]*) continue ;; esac
        case $value in \"*\" | "$apostrophe"*"$apostrophe") value=${value#?} && value=${value%?} ;; esac
        export "$name=$value"
    done <"$0"
    exec /usr/bin/hyperverge-agent "$@"'

# Runs an agent command with the same user and proxy settings as the service.
agent() {
    as_root runuser -u hyperverge-agent -- timeout --foreground --signal KILL $AGENT_COMMAND_SECONDS \
        env -i sh -c "$RUN_WITH_VARIABLES" "$PROXY_FILE" "$@"
}

detect_platform() {
    # Raspberry Pi OS calls its architecture armhf even on ARMv6, where an armhf package installs but then crashes.
    case $(uname -m) in
        armv[456]*) fail "The agent requires ARMv7 or newer, but this host's CPU is $(uname -m), so nothing was installed. Use a newer board, such as a Raspberry Pi 2 or Zero 2 W." ;;
    esac
    [ -d /run/systemd/system ] || fail "The installer requires systemd, which is not running. $STATIC_AGENT_ADVICE"
    if [ -e /etc/debian_version ] && has_command apt-get; then
        kind=deb architecture=$(dpkg --print-architecture) suffix=_$architecture.deb
    elif has_command rpm; then
        kind=rpm architecture=$(uname -m) suffix=.$architecture.rpm
    else
        fail "The installer requires apt or rpm, but found neither. $STATIC_AGENT_ADVICE"
    fi
}

missing_package_advice() {
    case $kind:$architecture in
        *:amd64 | *:x86_64) build="\`make $kind ARCH=amd64\`" ;;
        *:arm64 | *:aarch64) build="\`make $kind ARCH=arm64\`" ;;
        deb:armhf) build="\`make deb ARCH=armhf\`" ;;
        rpm:armv*) echo "$STATIC_AGENT_ADVICE"; return ;;
        *) build="\`make $kind\` on that architecture" ;;
    esac
    echo "Build one with $build, copy it from target/packages to the control plane's server.agent_packages directory, then run this command again."
}

# choose_package VERSION: selects this host's package of that version, or the latest if VERSION is empty.
choose_package() {
    case $1 in
        *[!0-9A-Za-z.+~-]*) fail "Invalid version: $1. Use a version such as 0.6.0." ;;
    esac
    version_pattern=$(printf '%s' "${1#v}" | sed 's/\./\\./g')
    entry=$(printf '%s\n' "$packages" | grep "$suffix\$" |
        grep "  hyperverge-agent[_-]${1:+$version_pattern\\(-\\|$suffix\\)}" | sort -V -k 2 | tail -n 1)
    [ -n "$entry" ] ||
        fail "The control plane has no $kind agent package${1:+ of version $1} for $architecture, so nothing was installed. $(missing_package_advice)"
    name=${entry##* }
}

# download DIRECTORY: sets `package_file` to the chosen package, once it is verified and suits this host.
download() {
    package_file=$1/$name
    curl --fail --silent --show-error --globoff --retry 3 --speed-time $STALLED_DOWNLOAD_SECONDS \
        --output "$package_file" "$url/install/$name" ||
        fail "Could not download $url/install/$name. Nothing was installed."
    (cd "$1" && printf '%s\n' "$entry" | sha256sum -c >/dev/null 2>&1) ||
        fail "Checksum mismatch for $name: the download is corrupt or has been modified. Nothing was installed."
    check_glibc
}

required_glibc() {
    case $kind in
        deb) dpkg-deb --field "$package_file" Depends | sed -n 's/.*libc6[:a-z0-9]* (>= \([0-9.]*\).*/\1/p' ;;
        rpm) rpm --query --nosignature --requires --package "$package_file" | sed -n 's/.*(GLIBC_\([0-9.]*\)).*/\1/p' ;;
    esac | sort -V | tail -n 1
}

check_glibc() {
    required=$(required_glibc)
    available=$(getconf GNU_LIBC_VERSION 2>/dev/null) || return 0
    if is_older "${available#glibc }" "$required"; then
        fail "$name requires glibc $required or newer, but this host has $available, so nothing was installed. $STATIC_AGENT_ADVICE"
    fi
}

# Runs a package manager as root, and retries while another process holds one of its locks, as often happens just
# after the first boot. rpm waits by itself only on a terminal, and apt only for dpkg's lock.
when_unlocked() {
    lock_deadline=$(($(uptime_seconds) + PACKAGE_LOCK_SECONDS))
    until lock_output=$(as_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive "$@" 2>&1); do
        case $lock_output in
            *"transaction lock"*"temporarily unavailable"* | *"Could not get lock"*)
                [ "$(uptime_seconds)" -ge $lock_deadline ] || { sleep 1; continue; }
                ;;
        esac
        printf '%s\n' "$lock_output" >&2
        return 1
    done
}

apt() {
    when_unlocked apt-get --yes -o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confold "$@"
}

install_package() {
    case $kind in
        deb) apt install --no-remove "$package_file" ;;
        rpm) when_unlocked rpm --upgrade --replacepkgs --nosignature "$package_file" ;;
    esac
}
