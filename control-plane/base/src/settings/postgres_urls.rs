//! Parses the list of PostgreSQL servers in `[database] url`.
//!
//! Multiple servers can be given either as comma-separated URLs or as a libpq multi-host URL
//! (`postgres://user@a:5432,b/hyperverge`). A comma inside a password is not treated as a
//! separator.

use super::{Secret, Settings, postgres_tls};
use sqlx::postgres::PgConnectOptions;
use std::str::FromStr;
use url::Url;

const SCHEMES: [&str; 2] = ["postgres://", "postgresql://"];

/// Returns the connection options for each server, in the order in which they are tried.
pub fn servers(text: &str) -> Result<Vec<PgConnectOptions>, sqlx::Error> {
    let options = |url: String| {
        // Omit `extra_float_digits`, because connection poolers reject it and numbers are sent in
        // binary format anyway.
        postgres_tls::as_libpq(PgConnectOptions::from_str(&url)?.extra_float_digits(None), &url)
    };
    urls(text).into_iter().map(options).collect()
}

/// Returns `true` if both lists refer to the same databases on the same servers, ignoring
/// credentials.
pub fn are_same_databases(one: &[PgConnectOptions], other: &[PgConnectOptions]) -> bool {
    let place = |server: &PgConnectOptions| {
        let database = server.get_database().unwrap_or(server.get_username()).to_owned();
        (server.get_host().to_owned(), server.get_port(), server.get_socket().cloned(), database)
    };
    one.iter().map(place).eq(other.iter().map(place))
}

/// Merges `database.password` and `tls.ca_file` into `database.url`, so that every command uses
/// them.
pub(super) fn complete(settings: &mut Settings) {
    let (text, password) = (settings.database.url.expose(), settings.database.password.expose());
    let ca_file = settings.tls.ca_file.as_str();
    let is_postgres = SCHEMES.iter().any(|scheme| text.starts_with(scheme));
    if !is_postgres || (password.is_empty() && ca_file.is_empty()) {
        return;
    }

    let complete = |text: String| {
        let Ok(mut url) = Url::parse(&text) else { return text };
        if !password.is_empty() {
            url.query_pairs_mut().append_pair("password", password);
        }
        if !ca_file.is_empty() && postgres_tls::lacks_authority(&text) {
            url.query_pairs_mut().append_pair("sslrootcert", ca_file);
        }
        url.into()
    };

    let all: Vec<String> = urls(text).into_iter().map(complete).collect();
    settings.database.url = Secret::new(all.join(","));
}

/// Expands the setting into one URL per server.
pub fn urls(text: &str) -> Vec<String> {
    split(text).into_iter().flat_map(one_for_each_host).collect()
}

/// Splits the text at commas that are followed by another URL.
fn split(text: &str) -> Vec<&str> {
    let mut urls = Vec::new();
    let mut begin = 0;
    for (comma, _) in text.match_indices(',') {
        let next = text[comma + 1..].trim_start();
        if next.is_empty() || SCHEMES.iter().any(|scheme| next.starts_with(scheme)) {
            urls.push(text[begin..comma].trim());
            begin = comma + 1;
        }
    }
    urls.push(text[begin..].trim());
    urls.retain(|url| !url.is_empty());
    urls
}

fn one_for_each_host(url: &str) -> Vec<String> {
    let authority = url.find("://").map_or(0, |scheme| scheme + 3);
    let end = url[authority..].find(['/', '?']).map_or(url.len(), |at| authority + at);
    let hosts = url[authority..end].rfind('@').map_or(authority, |at| authority + at + 1);
    url[hosts..end].split(',').map(|host| [&url[..hosts], host, &url[end..]].concat()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(text: &str) -> Vec<(String, u16)> {
        let servers = servers(text).unwrap();
        servers.iter().map(|server| (server.get_host().to_owned(), server.get_port())).collect()
    }

    #[test]
    fn several_servers_are_named_by_urls_or_by_hosts() {
        let two = [("a".to_owned(), 5432), ("b".to_owned(), 6000)];
        assert_eq!(hosts("postgres://u:p@a/hv, postgresql://u:p@b:6000/hv,"), two);
        assert_eq!(hosts("postgres://u:p@a,b:6000/hv?sslmode=disable"), two);
    }

    #[test]
    fn password_and_authority_of_the_settings_reach_every_server() {
        let mut settings = Settings::default();
        settings.database.url = Secret::new("postgres://u@a,b/hv?sslmode=verify-full");
        (settings.database.password, settings.tls.ca_file) = (Secret::new("p,&%"), "/ca".into());
        complete(&mut settings);
        let query = "sslmode=verify-full&password=p%2C%26%25&sslrootcert=%2Fca";
        let expected = ["a", "b"].map(|host| format!("postgres://u@{host}/hv?{query}"));
        assert_eq!(urls(settings.database.url.expose()), expected);
    }

    #[test]
    fn a_comma_in_a_password_is_part_of_it() {
        let text = "postgres://u:pa,ss@a/hv,postgres://u:,@b/hv";
        assert_eq!(split(text), ["postgres://u:pa,ss@a/hv", "postgres://u:,@b/hv"]);
        assert_eq!(hosts(text).len(), 2);
    }
}
