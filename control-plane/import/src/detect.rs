//! Guesses the format of a file to import. The importer itself reports any mistake.

use crate::uptime_kuma::SQLITE_MAGIC;
use hyperverge_platform::text::decode_lossy;
use std::fs::File;
use std::io::Read;
use std::path::Path;

/// Maximum number of bytes to inspect in each file.
const MAX_SAMPLE_BYTES: u64 = 4 * 1024 * 1024;
/// Maximum number of files to inspect in a directory.
const MAX_SAMPLE_FILES: usize = 50;

/// The format of our own resource files, which are applied instead of converted.
pub const OWN_FORMAT: &str = "hyperverge";

/// Keys that identify a JSON or YAML format. API descriptions come first, because they can contain
/// any other key.
const KEYS: [(&str, &str); 8] = [
    ("openapi", "openapi"),
    ("swagger", "openapi"),
    ("_postman_id", "postman"),
    ("monitorList", "uptime-kuma"),
    ("prober", "blackbox"),
    ("scrape_configs", "blackbox"),
    ("conditions", "gatus"),
    ("frequency", "openstatus"),
];

/// Returns the subcommand that imports `input`, or `None` unless it is a path, a URL or a curl
/// command.
pub fn detect_format(input: &str) -> Option<&'static str> {
    let path = Path::new(input);
    if path.is_dir() {
        let files = path.read_dir().ok()?.flatten().take(MAX_SAMPLE_FILES);
        let mut formats = files.filter_map(|file| detect_file(&file.path()));
        formats.find(|format| matches!(*format, "gatus" | "blackbox"))
    } else if path.exists() {
        detect_file(path)
    } else if input.starts_with("http://") || input.starts_with("https://") {
        Some("openapi")
    } else if input.trim_start().starts_with("curl ") {
        Some("curl")
    } else {
        // Any importer can report that the file is missing.
        path.extension().map(|_| "urls")
    }
}

/// Returns the first recognisable format among `files`, or `urls`.
pub fn detect_contents<'a>(files: impl IntoIterator<Item = &'a [u8]>) -> &'static str {
    files.into_iter().map(detect_content).find(|format| *format != "urls").unwrap_or("urls")
}

fn detect_file(path: &Path) -> Option<&'static str> {
    // Sampling a pipe would consume its data.
    let file = File::open(Some(path).filter(|path| path.is_file())?).ok()?;
    let mut sample = Vec::new();
    file.take(MAX_SAMPLE_BYTES).read_to_end(&mut sample).ok()?;
    Some(detect_content(&sample))
}

fn detect_content(sample: &[u8]) -> &'static str {
    if sample.starts_with(SQLITE_MAGIC) {
        return "uptime-kuma";
    }
    let text = decode_lossy(sample);
    if text.trim_start().starts_with("curl ") {
        return "curl";
    }
    if text.contains("schema.getpostman.com") {
        return "postman";
    }
    if text.lines().any(|line| matches!(line.trim_end(), "kind: Monitor" | "kind: Channel")) {
        return OWN_FORMAT;
    }
    KEYS.iter().find(|(key, _)| has_key(&text, key)).map_or("urls", |(_, format)| format)
}

fn has_key(text: &str, key: &str) -> bool {
    text.match_indices(key).any(|(start, _)| {
        let before = text[..start].trim_end_matches([' ', '\t', '"', '\'', '-']);
        let after = text[start + key.len()..].trim_start_matches([' ', '"', '\'']);
        (before.is_empty() || before.ends_with(['\n', '{', ','])) && after.starts_with(':')
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_are_recognised_by_their_content() {
        for (content, expected) in [
            ("SQLite format 3\0", "uptime-kuma"),
            (r#"{"version":"1.23","monitorList":[]}"#, "uptime-kuma"),
            ("endpoints:\n  - name: a\n    conditions:\n      - '[STATUS] == 200'", "gatus"),
            ("modules:\r\n  http_2xx:\r\n    prober: http", "blackbox"),
            ("\u{feff}openapi: 3.1.0\nx:\n  conditions: {}", "openapi"),
            (r#"{ "info": { "_postman_id" : "1" } }"#, "postman"),
            ("shop:\n  frequency: 1m\n  request: { url: https://a.example }", "openstatus"),
            ("curl https://a.example", "curl"),
            ("---\nkind: Monitor\nname: a\ntarget: https://a.example", OWN_FORMAT),
            ("https://a.example/openapi\nhttps://swagger:8080\n", "urls"),
            ("name,url\nconditions,https://a.example", "urls"),
        ] {
            assert_eq!(detect_content(content.as_bytes()), expected, "{content}");
        }
    }
}
