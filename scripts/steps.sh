# shellcheck shell=bash
# Shared by scripts/lint, scripts/test and scripts/test-system, which source it from the repository root.

export PATH="$PWD/.test/tools/bin:$PWD/.test/node/bin:$PATH"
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

# passed SUITE
passed() {
    printf '\n==> %s passed in %s min %s s\n' "$1" $((SECONDS / 60)) $((SECONDS % 60))
}
