#!/bin/sh
# Installs or upgrades the static agent from this directory, and starts it with systemd or OpenRC. Run it as root:
#
#   echo TOKEN | ./install.sh      install and enrol
#   ./install.sh                   upgrade an enrolled host
set -eu
cd "$(dirname "$0")"
umask 022
PATH=$PATH:/usr/sbin:/sbin

NAME=hyperverge-agent
CONFIG=/etc/hyperverge/agent.toml
SYSCTL_FILE=/etc/sysctl.d/10-$NAME.conf
# Older versions don't know the unit's system call filter.
MIN_SYSTEMD_VERSION=239

has_command() { command -v "$1" >/dev/null 2>&1; }
fail() { printf '%s\n' "$*" >&2; exit 1; }
agent() { su -s /bin/sh -c "/usr/bin/$NAME $*" $NAME; }

create_user() {
    ! id $NAME >/dev/null 2>&1 || return 0
    if has_command useradd; then
        useradd --system --user-group --home-dir /var/lib/$NAME --no-create-home --shell /sbin/nologin $NAME
    else
        addgroup -S $NAME
        adduser -S -D -H -G $NAME -h /var/lib/$NAME -s /sbin/nologin $NAME
    fi
}

install_files() {
    mkdir -p /etc/hyperverge /etc/sysctl.d
    install -d -o $NAME -g $NAME -m 0700 /var/lib/$NAME
    [ -e $CONFIG ] || install -g $NAME -m 0640 agent.toml $CONFIG
    # Renaming replaces a running binary atomically.
    install -m 0755 $NAME /usr/bin/$NAME.new
    mv /usr/bin/$NAME.new /usr/bin/$NAME

    if [ ! -e $SYSCTL_FILE ]; then
        # BusyBox's sysctl doesn't support the `-` that makes a setting optional.
        sed 's/^-//' $NAME.sysctl >$SYSCTL_FILE
        sysctl -p $SYSCTL_FILE >/dev/null 2>&1 || echo "Could not allow ping checks. Run \`$NAME doctor\` for details."
    fi
}

# An enrolled agent ignores the token, so an upgrade needs none.
enrol() {
    ! agent enroll --once - </dev/null >/dev/null 2>&1 || return 0
    [ ! -t 0 ] || echo "Paste an enrolment token, then press Enter:"
    IFS= read -r token || [ -n "$token" ] || fail "No enrolment token was provided on standard input."
    printf '%s\n' "$token" | agent enroll - || fail "The agent is installed, but not enrolled. Run this script again with a valid token."
}

start_service() {
    if [ -d /run/systemd/system ] && [ "$(systemctl --version | awk 'NR == 1 { print $2 }')" -ge $MIN_SYSTEMD_VERSION ]; then
        install -m 0644 $NAME.service /etc/systemd/system/
        systemctl daemon-reload
        systemctl --quiet enable $NAME
        systemctl restart $NAME
    elif has_command openrc-run; then
        install -m 0755 $NAME.openrc /etc/init.d/$NAME
        rc-update --quiet add $NAME default
        rc-service $NAME restart
    else
        echo "The agent is installed and enrolled, but this host has neither OpenRC nor systemd $MIN_SYSTEMD_VERSION or newer."
        echo "Make your service manager run \`/usr/bin/$NAME run\` as the user $NAME, or restart it if it already does."
        return
    fi
    echo "The agent has started. To see whether it is online, run \`$NAME status\`."
}

[ $# = 0 ] || fail "This script takes no arguments. Pass the enrolment token on standard input."
[ "$(id -u)" = 0 ] || fail "Run this script as root."
[ ! -e /usr/lib/systemd/system/$NAME.service ] || fail "The $NAME package is installed. Upgrade the package, or remove it first."
./$NAME --version >/dev/null 2>&1 || fail "This agent doesn't run on this host, so nothing was installed. Use the archive for $(uname -m)."
create_user
install_files
enrol
start_service
