//! Reads the file of another program.

mod json;

pub use json::Json;

use anyhow::{Context, Result};
use serde_json::Value;
use serde_saphyr::UserMessageFormatter;
use std::path::Path;

/// The mark before base64 text that a file marks as binary data.
pub(super) const BINARY: &str = "yaml-binary:";
/// The largest file, in bytes.
const BYTES: u64 = 512 * 1024 * 1024;
/// The most values in a YAML file.
pub(super) const NODES: usize = 4_000_000;

/// Reads the one document of a YAML or JSON file, in any of the usual encodings.
pub(super) fn document(path: &Path) -> Result<Value> {
    let mut documents = documents(path)?;
    anyhow::ensure!(documents.len() <= 1, "{} has several documents", path.display());
    Ok(documents.pop().unwrap_or_default())
}

pub(super) fn documents(path: &Path) -> Result<Vec<Value>> {
    parse(&text(path)?, NODES)
        .map_err(|why| anyhow::anyhow!("{} is neither YAML nor JSON: {why}", path.display()))
}

/// The error does not quote the text, which may have secrets.
pub(super) fn parse(text: &str, nodes: usize) -> Result<Vec<Value>, String> {
    if let Ok(json) = serde_json::from_str(text) {
        return Ok(vec![json]);
    }
    let options = serde_saphyr::options! {
        with_snippet: false,
        strict_booleans: true,
        strict_indentation: false,
        budget: serde_saphyr::budget! {
            enforce_alias_anchor_ratio: false,
            max_documents: nodes,
            max_merge_keys: nodes,
            max_aliases: nodes,
            max_nodes: nodes,
            max_events: 2 * nodes,
        },
    };
    // A JSON value cannot hold bytes, so they stay base64 text with a mark.
    let documents: Vec<Json> =
        serde_saphyr::from_multiple_with_options(&text.replace("!!binary ", BINARY), options)
            .map_err(|error| yaml_message(&error))?;
    Ok(documents.into_iter().map(|Json(value)| value).collect())
}

/// The message of a YAML error. The library's default one has advice for programmers.
pub fn yaml_message(error: &serde_saphyr::Error) -> String {
    error.render_with_formatter(&UserMessageFormatter)
}

/// Reads a text file, in any of the usual encodings.
pub(super) fn text(path: &Path) -> Result<String> {
    let name = path.display();
    let size = std::fs::metadata(path).with_context(|| format!("reading {name}"))?.len();
    anyhow::ensure!(size <= BYTES, "{name} is longer than {BYTES} bytes");
    Ok(decoded(&std::fs::read(path).with_context(|| format!("reading {name}"))?))
}

/// Decodes UTF-8, and what Windows programs write: UTF-16 with a byte order mark, and Windows-1252.
pub fn decoded(bytes: &[u8]) -> String {
    // Text in Windows-1252 is almost never valid UTF-8 in its parts beyond ASCII.
    let has_utf8 = || bytes.utf8_chunks().any(|chunk| !chunk.valid().is_ascii());
    let is_utf8 = std::str::from_utf8(bytes).is_ok() || has_utf8();
    let unmarked = if is_utf8 { encoding_rs::UTF_8 } else { encoding_rs::WINDOWS_1252 };
    unmarked.decode(bytes).0.into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_read_as_windows_saves_them() {
        let yaml = "a: \"ü\"\r\n";
        let wide: Vec<u8> = yaml.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(decoded(&[&[0xff, 0xfe], wide.as_slice()].concat()), yaml);
        assert_eq!(decoded(&[b"\xef\xbb\xbf", yaml.as_bytes()].concat()), yaml);
        assert_eq!(decoded(b"a: \"\xfc\"\r\n"), yaml);
    }

    #[test]
    fn number_beyond_64_bits_is_rounded_as_in_json() {
        let numbers = "[18446744073709552000, -9223372036854776000]";
        assert_eq!(parse(&format!("# YAML\n{numbers}"), NODES), parse(numbers, NODES));
    }
}
