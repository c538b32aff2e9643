// Linked into the static CLI and agent by scripts/archives.
//
// A static glibc still loads the modules that /etc/nsswitch.conf names, such as `myhostname`, although they need the
// host's version of glibc. `files` and `dns` are part of glibc since 2.34, so a lookup with only these loads nothing.
#include <nss.h>

__attribute__((constructor)) static void use_built_in_lookups(void) {
    __nss_configure_lookup("hosts", "files dns");
}
