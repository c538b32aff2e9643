//! Converts `query_response`, the dialogue of the probers `tcp` and `websocket`.

use crate::draft::Draft;
use crate::file::BINARY;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_protocol::monitor::Step;
use serde::Deserialize;

/// Characters with a meaning in a regular expression.
const SPECIAL: &str = r"\.+*?()|[]{}^$";
/// Matches any bytes with a line feed among them.
const LATER_LINE: &str = r"(?s-u:.*\n.*)";

/// One step of the exporter. It can wait for a text, and then send one.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Exchange {
    expect: Option<String>,
    expect_bytes: Option<String>,
    send: Option<String>,
    starttls: bool,
}

pub(super) fn steps(dialogue: &[Exchange]) -> Result<Vec<Step>, String> {
    let mut steps = Vec::new();
    for exchange in dialogue {
        if let Some(pattern) = &exchange.expect {
            // The exporter matches line by line, and each match uses up its line. A check searches
            // all that came since it last sent, so patterns in a row become one.
            let by_line = if pattern.contains(['^', '$']) { "(?mR)" } else { "" };
            let pattern = format!("{by_line}{pattern}");
            match steps.last_mut() {
                Some(Step::ExpectRegex(last)) => {
                    *last = format!("(?:{last}){LATER_LINE}(?:{pattern})")
                }
                _ => steps.push(Step::ExpectRegex(pattern)),
            }
        }
        if let Some(text) = &exchange.expect_bytes {
            steps.push(in_hex(text)?.map_or_else(|| Step::Expect(text.clone()), Step::ExpectHex));
        }
        if let Some(text) = &exchange.send {
            if text.contains("${") {
                return Err("it sends parts of what it received, which HyperVerge cannot do".into());
            }
            // The exporter adds a line feed to everything that it sends.
            steps.push(match in_hex(text)? {
                Some(digits) => Step::SendHex(format!("{digits}0a")),
                None => Step::Send(format!("{text}\n")),
            });
        }
        if exchange.starttls {
            steps.push(Step::Starttls);
        }
    }
    Ok(steps)
}

/// The hexadecimal digits of a text that the file marks as binary data.
fn in_hex(text: &str) -> Result<Option<String>, &'static str> {
    let bytes = text.strip_prefix(BINARY).map(|base64| STANDARD.decode(base64.trim_matches('"')));
    Ok(bytes.transpose().map_err(|_| "its base64 is broken")?.map(hex::encode))
}

/// A `websocket` check sends at most one text, and then waits for one.
pub(super) fn add_messages(dialogue: &[Exchange], draft: &mut Draft) {
    let (send, pattern) = match dialogue {
        [] => return,
        [Exchange { expect: Some(pattern), send: None, .. }] => (&None, pattern),
        [
            Exchange { expect: None, send, .. },
            Exchange { expect: Some(pattern), send: None, .. },
        ] => (send, pattern),
        _ => return draft.pause("its dialogue: a check sends one text, and waits for one"),
    };
    draft.spec.websocket.send.clone_from(send);
    if pattern.contains(|c| SPECIAL.contains(c)) {
        draft.pause(&format!("the pattern `{pattern}`: set a plain text in `websocket.expect`"));
    } else {
        draft.spec.websocket.expect = Some(pattern.clone());
    }
}
