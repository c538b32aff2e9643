//! Reads, decodes and parses the files to import.

mod json;

pub use json::Json;

use anyhow::{Context, Result};
use serde_json::Value;
use serde_saphyr::UserMessageFormatter;
use std::path::Path;

/// Prefix that identifies Base64 strings that were tagged `!!binary` in YAML.
pub(super) const BINARY: &str = "yaml-binary:";
/// Maximum size of an input file.
const BYTES: u64 = 512 * 1024 * 1024;
/// Maximum number of nodes in a YAML file.
pub(super) const NODES: usize = 4_000_000;

/// Reads a YAML or JSON file that contains a single document, detecting its text encoding.
pub(super) fn document(path: &Path) -> Result<Value> {
    let mut documents = documents(path)?;
    anyhow::ensure!(documents.len() <= 1, "{} has several documents", path.display());
    Ok(documents.pop().unwrap_or_default())
}

pub(super) fn documents(path: &Path) -> Result<Vec<Value>> {
    parse(&text(path)?, NODES)
        .map_err(|why| anyhow::anyhow!("{} is neither YAML nor JSON: {why}", path.display()))
}

/// Parses JSON or multi-document YAML. Errors never quote the input, because it may contain
/// secrets.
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

    // JSON has no binary type, so keep `!!binary` values as Base64 strings with an identifying
    // prefix.
    let documents: Vec<Json> =
        serde_saphyr::from_multiple_with_options(&text.replace("!!binary ", BINARY), options)
            .map_err(|error| yaml_message(&error))?;
    Ok(documents.into_iter().map(|Json(value)| value).collect())
}

/// Formats a YAML error for end users. The library's default message includes advice meant for
/// developers.
pub fn yaml_message(error: &serde_saphyr::Error) -> String {
    error.render_with_formatter(&UserMessageFormatter)
}

/// Reads a text file, detecting its encoding.
pub(super) fn text(path: &Path) -> Result<String> {
    let name = path.display();
    let size = std::fs::metadata(path).with_context(|| format!("reading {name}"))?.len();
    anyhow::ensure!(size <= BYTES, "{name} is longer than {BYTES} bytes");
    Ok(decoded(&std::fs::read(path).with_context(|| format!("reading {name}"))?))
}

/// Decodes text as UTF-8 or a common Windows encoding: UTF-16 with a byte order mark, or
/// Windows-1252.
pub fn decoded(bytes: &[u8]) -> String {
    // Treat any valid multi-byte sequence as evidence of UTF-8, because Windows-1252 text almost
    // never contains one.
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
