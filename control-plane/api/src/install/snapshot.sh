# shellcheck shell=sh
# Saves and restores the installed agent package. Each function takes the snapshot's directory.
#
# A snapshot is built from the installed files, because neither the host nor the control plane keeps old packages.
# It excludes the agent's state directory: an agent that reuses old sequence numbers is quarantined.

RPM_HEADER_PREFIX_BYTES=16
RPM_INDEX_ENTRY_BYTES=16

# Copies the files listed on standard input. Minimal systems omit documentation, so some files may not exist.
# The configuration is skipped, or dpkg would record the user's edits as the default and overwrite them later.
copy_package_files() {
    mkdir "$1/files"
    while IFS= read -r path; do
        if [ -f "$path" ] && [ "$path" != "$CONFIG" ]; then
            mkdir -p "$1/files${path%/*}"
            cp --archive "$path" "$1/files$path"
        fi
    done
}

save_deb() {
    dpkg-query --listfiles hyperverge-agent | copy_package_files "$1"
    mkdir "$1/files/DEBIAN"
    dpkg-query --status hyperverge-agent |
        awk '/^[^ ]/ { skip = /^(Status|Conffiles|Config-Version):/ } !skip' >"$1/files/DEBIAN/control"
    for member in $(dpkg-query --control-list hyperverge-agent | grep -vx conffiles); do
        cp -p "$(dpkg-query --control-path hyperverge-agent "$member")" "$1/files/DEBIAN/$member"
    done
    dpkg-deb -Znone --build "$1/files" "$1/package.deb"
}

restore_deb() {
    # apt refuses to run after dpkg was interrupted, but only apt can wait for the lock.
    apt install --reinstall --allow-downgrades --no-remove "$1/package.deb" || dpkg --install "$1/package.deb"
}

# read_u32 FILE OFFSET
read_u32() { od -An -tu4 --endian=big -j "$2" -N 4 "$1"; }

# Most hosts can't build an rpm, so this saves the package's files and its header from rpm's database.
save_rpm() {
    rpm --query --list hyperverge-agent | copy_package_files "$1"
    # Use a pipe, because SELinux restricts the files that rpmdb can access.
    # shellcheck disable=SC2016
    when_unlocked sh -c 'rpmdb --exportdb | cat >"$0" && [ -s "$0" ]' "$1/headers"
    digest=$(rpm --query --queryformat '%|SHA256HEADER?{%{SHA256HEADER}}:{%{SHA1HEADER}}|' hyperverge-agent)
    match=$(grep --text --byte-offset --only-matching --fixed-strings "$digest" "$1/headers")

    # Find the header that contains the digest. Each prefix ends with the number of entries and the size of their data.
    end=0
    while [ "$end" -le "${match%%:*}" ]; do
        start=$end
        entry_count=$(read_u32 "$1/headers" $((start + 8)))
        data_bytes=$(read_u32 "$1/headers" $((start + 12)))
        end=$((start + RPM_HEADER_PREFIX_BYTES + entry_count * RPM_INDEX_ENTRY_BYTES + data_bytes))
    done
    head -c "$end" "$1/headers" | tail -c $((end - start)) >"$1/header"
    rm "$1/headers"
}

# Restores the files, without waiting for rpm's lock. The caller restores the configuration.
restore_rpm() {
    rpm --query --list hyperverge-agent | while IFS= read -r path; do
        if [ -f "$path" ] && [ "$path" != "$CONFIG" ] && [ ! -e "$1/files$path" ]; then
            rm -f "$path"
        fi
    done
    (cd "$1/files" && find . ! -type d) | while IFS= read -r path; do
        mkdir -p "/${path%/*}"
        cp --archive --remove-destination "$1/files/$path" "/$path"
    done
}

restore_rpm_database() {
    if rpm --quiet --query hyperverge-agent; then
        when_unlocked rpm --erase --justdb --allmatches --nodeps --noscripts hyperverge-agent
    fi
    # shellcheck disable=SC2016
    when_unlocked sh -c 'cat "$0" | rpmdb --importdb' "$1/header"
}
