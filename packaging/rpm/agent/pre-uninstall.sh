# $1 is 0 on uninstall and 1 on upgrade.
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
    systemctl disable --now hyperverge-agent.service
fi
if [ "$1" = 0 ]; then
    rm -rf /var/lib/hyperverge-agent-upgrade
fi
