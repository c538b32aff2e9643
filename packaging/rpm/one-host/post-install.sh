# shellcheck shell=sh
# 1 is the first installation. An upgrade starts nothing that the operator has stopped.
if [ "$1" = 1 ]; then
    /usr/lib/hyperverge/start
fi
