//! DNS response codes, named as in the IANA "DNS RCODEs" registry.

use std::borrow::Cow;

/// Response codes and their names. TSIG and TKEY errors are omitted, because they are carried in
/// separate records.
const RCODES: [(u16, &str); 14] = [
    (0, "NOERROR"),
    (1, "FORMERR"),
    (2, "SERVFAIL"),
    (3, "NXDOMAIN"),
    (4, "NOTIMP"),
    (5, "REFUSED"),
    (6, "YXDOMAIN"),
    (7, "YXRRSET"),
    (8, "NXRRSET"),
    (9, "NOTAUTH"),
    (10, "NOTZONE"),
    (11, "DSOTYPENI"),
    (16, "BADVERS"),
    (23, "BADCOOKIE"),
];

/// Returns the name of `code`, or `RCODE<number>` if it is unknown.
pub fn rcode_name(code: u16) -> Cow<'static, str> {
    match RCODES.iter().find(|(known_code, _)| *known_code == code) {
        Some((_, name)) => Cow::Borrowed(name),
        None => Cow::Owned(format!("RCODE{code}")),
    }
}

/// Returns `true` if `name` is a known response code. Only upper-case names match.
pub fn is_rcode(name: &str) -> bool {
    RCODES.iter().any(|(_, known_name)| *known_name == name)
}
