//! Reads the file of another program.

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
    serde_saphyr::from_multiple_with_options(&text.replace("!!binary ", BINARY), options)
        .map_err(|error| yaml_message(&error))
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

/// Decodes UTF-8, or UTF-16 with a byte order mark, as some Windows programs write it.
pub(super) fn decoded(bytes: &[u8]) -> String {
    let wide = |read: fn([u8; 2]) -> u16| {
        let units: Vec<u16> =
            bytes[2..].chunks_exact(2).map(|pair| read([pair[0], pair[1]])).collect();
        String::from_utf16_lossy(&units)
    };
    match bytes {
        [0xff, 0xfe, ..] => wide(u16::from_le_bytes),
        [0xfe, 0xff, ..] => wide(u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] => String::from_utf8_lossy(rest).into_owned(),
        _ => String::from_utf8_lossy(bytes).into_owned(),
    }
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
    }
}
