# shellcheck shell=bash
# Shared by scripts/lint, scripts/test and scripts/test-system, which source it from the repository root.

export PATH="$PWD/.test/tools/bin:$PATH"
# A full build is faster without incremental compilation, and can then reuse the build of `make run`.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}

# step TITLE COMMAND…: runs the command and prints its duration. A failure ends the script.
step() {
    local title=$1 started=$SECONDS
    shift
    printf '\n==> %s\n    %s\n' "$title" "$*"
    if ! "$@"; then
        printf '\n==> FAILED after %s s: %s\n' $((SECONDS - started)) "$title" >&2
        exit 1
    fi
    printf '    (%s s)\n' $((SECONDS - started))
}

# start_background_step TITLE COMMAND…: runs the command at idle priority, so that it only uses CPU time that the
# following steps leave unused. Call finish_background_step before starting another.
start_background_step() {
    background_title=$1
    shift
    printf '\n==> in the background: %s\n    %s\n' "$background_title" "$*"
    background_log=$(mktemp)
    chrt --idle 0 "$@" >"$background_log" 2>&1 &
    background_pid=$!
    trap 'kill "$background_pid" 2>/dev/null || true; rm -f "$background_log"' EXIT
}

wait_for_background_command() {
    local status=0
    wait "$background_pid" || status=$?
    trap - EXIT
    cat "$background_log"
    rm -f "$background_log"
    return "$status"
}

# Waits for the background step and prints its output. A failure ends the script.
finish_background_step() { step "$background_title" wait_for_background_command; }

# passed SUITE: prints a success message with the total duration.
passed() {
    printf '\n==> %s passed in %s min %s s\n' "$1" $((SECONDS / 60)) $((SECONDS % 60))
}
