//! The server that answered a failed check, by `http.node_header`. It ends the result's message.

use crate::limits::MESSAGE_BYTES;

const MARK: &str = "; answered by ";
/// The longest value that is shown in full.
const NODE_BYTES: usize = 80;

/// `answered 502, expected 200-299; answered by web-3`.
pub fn with_node(message: &str, node: &str) -> String {
    let node: String = node.trim().chars().filter(|c| !c.is_control()).collect();
    let node = shortened(&node, NODE_BYTES);
    format!("{}{MARK}{node}", shortened(message, MESSAGE_BYTES - MARK.len() - node.len()))
}

/// The server that [`with_node`] named.
pub fn node_of(message: &str) -> Option<&str> {
    let (_, node) = message.rsplit_once(MARK)?;
    (1..=NODE_BYTES).contains(&node.len()).then_some(node)
}

/// The ellipsis marks the cut, so that the beginning of a secret before it is redacted.
fn shortened(text: &str, bytes: usize) -> String {
    match text.len() <= bytes {
        true => text.to_owned(),
        false => format!("{}…", &text[..text.floor_char_boundary(bytes - '…'.len_utf8())]),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_survives_a_long_message() {
        let message = with_node(&"é".repeat(MESSAGE_BYTES), " web-3\n");
        assert!(message.len() <= MESSAGE_BYTES);
        assert_eq!(node_of(&message), Some("web-3"));
        assert_eq!(node_of(&with_node("x", &"n".repeat(500))).map(str::len), Some(NODE_BYTES));
        assert_eq!(node_of("answered 502, expected 200"), None);
    }
}
