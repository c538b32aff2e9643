//! Validates PEM structure (RFC 7468). Parsing the contents of each block is left to the agent.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// Returns the label of each PEM block in order, or `None` if any block is malformed. As in other
/// tools, text between blocks is ignored.
pub(super) fn block_labels(text: &str) -> Option<Vec<&str>> {
    let mut labels = Vec::new();
    let mut lines = text.lines().map(str::trim);
    while let Some(line) = lines.next() {
        let Some(label) = parse_boundary(line, "-----BEGIN ") else { continue };
        let mut content = String::new();
        let end_label = loop {
            let line = lines.next()?;
            match parse_boundary(line, "-----END ") {
                Some(end) => break end,
                None => content.push_str(line),
            }
        };

        // This also rejects legacy encrypted keys, whose header lines are not valid base64.
        if end_label != label || content.is_empty() || STANDARD.decode(content).is_err() {
            return None;
        }
        labels.push(label);
    }
    Some(labels)
}

fn parse_boundary<'a>(line: &'a str, prefix: &str) -> Option<&'a str> {
    line.strip_prefix(prefix)?.strip_suffix("-----")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pem_parser_rejects_malformed_blocks() {
        let block = "-----BEGIN A-----\nAAAA\nBBBB\n-----END A-----\n";
        assert_eq!(block_labels(""), Some(vec![]));
        assert_eq!(block_labels("nonsense"), Some(vec![]));
        assert_eq!(block_labels(block), Some(vec!["A"]));
        assert_eq!(block_labels(&block.replace('\n', "\r\n")), Some(vec!["A"]));
        assert_eq!(block_labels(&format!("a comment\n{block}\n{block}")), Some(vec!["A", "A"]));
        for malformed_pem in [
            "-----BEGIN A-----\nAAAA\n",
            "-----BEGIN A-----\n-----END A-----\n",
            "-----BEGIN A-----\nAAAA\n-----END B-----\n",
            "-----BEGIN A-----\nA!\n-----END A-----\n",
            "-----BEGIN A-----\nProc-Type: 4,ENCRYPTED\n\nAAAA\n-----END A-----\n",
        ] {
            assert_eq!(block_labels(malformed_pem), None, "{malformed_pem}");
        }
    }
}
