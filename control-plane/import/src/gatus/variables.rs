//! Translates Gatus's environment variable syntax to the syntax used by `apply`.
//!
//! | Gatus | `apply` |
//! |---|---|
//! | `$NAME`, `${NAME}` | `${NAME}` |
//! | `$$` | `$`, or `$$` if followed by `{` |
//! | `$1`, `$?` and other special shell parameters | Removed, because they are never set |

use crate::draft::each_text;
use serde_json::Value;

const SPECIAL: &str = "*#@!?-0123456789";

pub(super) fn rewrite(entry: &mut Value) -> Result<(), String> {
    let mut is_possible = true;
    each_text(entry, &mut |text| match rewritten(text) {
        Some(new) => *text = new,
        None => is_possible = false,
    });

    let why = "the whole monitor: a file cannot have `$` before a variable. Put it into the value";
    if is_possible { Ok(()) } else { Err(why.to_owned()) }
}

/// Translates the variable references in a string.
///
/// Returns `None` if a literal `$` precedes a variable, because `apply` would read the result as an
/// escaped `${`.
fn rewritten(text: &str) -> Option<String> {
    let (mut done, mut rest) = (String::new(), text);
    while let Some((before, after)) = rest.split_once('$') {
        done.push_str(before);
        let word = after.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let (name, tail) = match after.chars().next() {
            Some('$') => {
                rest = &after[1..];
                done.push_str(if rest.starts_with('{') { "$$" } else { "$" });
                continue;
            }
            Some('{') => after[1..].split_once('}').unwrap_or(("", &after[1..])),
            Some(c) if SPECIAL.contains(c) => ("", &after[1..]),
            _ => after.split_at(word.unwrap_or(after.len())),
        };

        match name {
            "" if tail.len() == after.len() => done.push('$'),
            "" => {}
            _ if done.ends_with('$') => return None,
            _ => done.push_str(&format!("${{{name}}}")),
        }
        rest = tail;
    }
    Some(done + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dollar_signs_keep_their_meaning() {
        for (gatus, ours) in [
            ("Bearer $MY_TOK1.x", Some("Bearer ${MY_TOK1}.x")),
            ("${A}$B", Some("${A}${B}")),
            ("a=$$b", Some("a=$b")),
            ("$${a}", Some("$${a}")),
            ("5 $ or 5$", Some("5 $ or 5$")),
            ("a$5b", Some("ab")),
            ("$$$PRICE", None),
        ] {
            assert_eq!(rewritten(gatus).as_deref(), ours, "{gatus}");
        }
    }
}
