#!/bin/sh
# Downloads a script from a HyperVerge control plane, verifies its signature, and runs it.
#
#   sh bootstrap-v1.sh URL KEY_ID SCRIPT [ARGUMENT...]
#
# KEY_ID is the SHA-256 of the control plane's public key.
# Never edit this file, because saved install commands contain its checksum. Add a new version instead.
set -eu

fail() { printf '%s\n' "$*" >&2; exit 1; }

# The install command downloads this script to a temporary file, so delete that file.
case $0 in */tmp.??????????) rm -f "$0" ;; esac
[ $# -ge 3 ] || fail "The command is incomplete. Copy it again."
url=$1 key_id=$2 script=$3
shift 3
command -v openssl >/dev/null 2>&1 ||
    fail "The openssl command is required to verify the download. Install the openssl package, and try again."

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' HUP INT TERM

status=$(curl --silent --show-error --globoff --retry 3 --max-time 60 --write-out '%{http_code}' \
    --output "$dir/response" "$url/install/signed/$key_id/$script") ||
    fail "Could not download $script from $url. Nothing was changed."
case $status in
    200) ;;
    410) fail "The control plane no longer has the key that this command trusts. Generate a new command." ;;
    *) fail "Could not download $script from $url (HTTP $status). Nothing was changed." ;;
esac

# Line 1 is the public key, and line 2 is the signature of the script's name and contents. The script follows.
verify() {
    sed -n 1p "$dir/response" | base64 -d >"$dir/key" &&
        sed -n 2p "$dir/response" | base64 -d >"$dir/signature" &&
        tail -n +3 "$dir/response" >"$dir/script" &&
        [ "$(sha256sum <"$dir/key")" = "$key_id  -" ] &&
        printf '%s\n' "$script" | cat - "$dir/script" |
        openssl dgst -sha256 -keyform DER -verify "$dir/key" -signature "$dir/signature"
}
verify >/dev/null 2>&1 ||
    fail "Invalid signature for $script: the download is corrupt or has been modified. Nothing was changed."

BOOTSTRAP_URL=$url sh "$dir/script" "$@"
