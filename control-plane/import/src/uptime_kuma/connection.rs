//! Converts the monitors of Uptime Kuma that have a connection string: PostgreSQL, MySQL, Redis.

use super::entry::Entry;
use crate::draft::{Draft, host_and_port};
use hyperverge_protocol::egress::percent_decode;
use hyperverge_protocol::monitor::{Kind, Security};
use url::Url;

pub(super) fn convert(kind: Kind, entry: &Entry) -> Result<Draft, String> {
    // No message quotes the string, because it holds a password.
    let unreadable = "its connection string must be a URL with a host";
    let url = Url::parse(entry.database_connection_string.trim()).map_err(|_| unreadable)?;
    let port = url.port().map(u32::from);
    let mut draft = Draft::new(kind, &host_and_port(url.host_str().ok_or(unreadable)?, port));
    let login = &mut draft.spec.login;
    login.username = decoded(url.username());
    login.password = url.password().and_then(decoded);
    if kind == Kind::Mysql && entry.radius_password.is_some() {
        login.password.clone_from(&entry.radius_password);
    }
    if kind != Kind::Redis {
        login.database = decoded(url.path().trim_start_matches('/'));
    } else if url.scheme() == "rediss" {
        login.security = Security::Tls;
        draft.spec.tls.verify = !entry.ignore_tls;
    }
    for (name, value) in url.query_pairs() {
        match (kind, name.as_ref(), value.as_ref()) {
            (_, "ssl", "false" | "0") | (Kind::Postgres, "sslmode", "disable") => {}
            (Kind::Postgres | Kind::Mysql, "ssl", _) | (Kind::Postgres, "sslmode", _) => {
                draft.spec.login.security = Security::Starttls;
                draft.spec.tls.verify = !skips_verification(&value);
            }
            _ => draft.leave_out(format!("the parameter `{name}` of its connection string")),
        }
    }
    let query = entry.database_query.trim().trim_end_matches(';');
    if kind != Kind::Redis && !query.is_empty() && !query.eq_ignore_ascii_case("select 1") {
        draft.pause("its query: a check only logs in, and sees whether the server answers");
    }
    Ok(draft)
}

/// A part of a URL, unless it is empty. A `%` that begins no escape stays.
fn decoded(part: &str) -> Option<String> {
    (!part.is_empty()).then(|| percent_decode(part).unwrap_or_else(|| part.to_owned()))
}

/// For the value of `sslmode` of PostgreSQL, and for the JSON in `ssl` of MySQL.
fn skips_verification(value: &str) -> bool {
    let options: serde_json::Value = serde_json::from_str(value).unwrap_or_default();
    value == "no-verify" || options["rejectUnauthorized"] == false
}
