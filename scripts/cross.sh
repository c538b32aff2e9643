# shellcheck shell=bash disable=SC2034
# Shared by scripts/programs and scripts/archives, which source it from the repository root.

# select_architecture [ARCH]: installs the cross-compiler for ARCH, and configures Cargo to use it. Sets `cross_triple` to
# Rust's name of the target and `compiler` to its C compiler. For this host's architecture, `cross_triple` is empty.
select_architecture() {
    local host variable
    cross_triple='' compiler=cc
    case $(uname -m) in
        x86_64) host=amd64 ;;
        aarch64) host=arm64 ;;
        *) host=$(uname -m) ;;
    esac
    case ${1:-$host} in
        "$host") return ;;
        amd64) cross_triple=x86_64-unknown-linux-gnu compiler=x86_64-linux-gnu-gcc ;;
        arm64) cross_triple=aarch64-unknown-linux-gnu compiler=aarch64-linux-gnu-gcc ;;
        armhf) cross_triple=armv7-unknown-linux-gnueabihf compiler=arm-linux-gnueabihf-gcc ;;
        *) echo "${0##*/}: unknown architecture '$1'. Use amd64, arm64 or armhf." >&2; exit 2 ;;
    esac

    scripts/set-up "cross_$1" >&2
    variable=${cross_triple//-/_}
    export "CC_$variable=$compiler" "CARGO_TARGET_$(tr '[:lower:]' '[:upper:]' <<<"$variable")_LINKER=$compiler"
}
