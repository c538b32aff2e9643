//! Finds the paths in a Rust file that start at the crate root.
//!
//! This scans tokens rather than a syntax tree, so it includes paths inside macros and ignores
//! comments.

use proc_macro2::{Delimiter, Group, LexError, TokenStream, TokenTree};

/// The first path segment after the crate root, such as `store` in `crate::store::Tx`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct RootPath {
    /// The segment's name, or `*` or `self` if the whole root is imported.
    pub(super) name: String,
    pub(super) line: usize,
}

/// Returns the root-relative paths in a file whose module is `depth` levels below the crate root.
pub(super) fn root_paths(text: &str, depth: usize) -> Result<Vec<RootPath>, LexError> {
    let mut paths = Vec::new();
    scan(text.parse()?, depth, &mut paths);
    Ok(paths)
}

fn scan(stream: TokenStream, depth: usize, paths: &mut Vec<RootPath>) {
    let tokens: Vec<TokenTree> = stream.into_iter().collect();
    let mut rest = tokens.as_slice();
    while let [first, after @ ..] = rest {
        rest = match (first, after) {
            (TokenTree::Ident(word), [_, TokenTree::Group(body), after @ ..]) if word == "mod" => {
                scan(body.stream(), depth + 1, paths);
                after
            }
            (TokenTree::Ident(word), _) if word == "crate" => scan_path_tail(after, 0, paths),
            (TokenTree::Ident(word), _) if word == "super" => {
                scan_path_tail(after, depth.saturating_sub(1), paths)
            }
            (TokenTree::Group(group), _) => {
                scan(group.stream(), depth, paths);
                after
            }
            (TokenTree::Punct(punct), [TokenTree::Literal(text), ..]) if punct.as_char() == '=' => {
                scan_quoted(&text.to_string(), text.span().start().line, depth, paths);
                after
            }
            _ => after,
        };
    }
}

/// Scans a quoted path in an attribute, such as `#[serde(with = "crate::clock")]`.
fn scan_quoted(literal: &str, line: usize, depth: usize, paths: &mut Vec<RootPath>) {
    let text = literal.trim_matches('"');
    if text.starts_with("crate::") || text.starts_with("super::") {
        let quoted_paths = root_paths(text, depth).unwrap_or_default();
        paths.extend(quoted_paths.into_iter().map(|path| RootPath { line, ..path }));
    }
}

/// Scans the rest of a path that has reached a module `depth` levels below the root. Returns the
/// unconsumed tokens.
fn scan_path_tail<'a>(
    tokens: &'a [TokenTree],
    depth: usize,
    paths: &mut Vec<RootPath>,
) -> &'a [TokenTree] {
    match tokens {
        [TokenTree::Punct(first), TokenTree::Punct(second), after @ ..]
            if first.as_char() == ':' && second.as_char() == ':' =>
        {
            scan_segment(after, depth, paths)
        }
        [TokenTree::Ident(word), ..] if word == "as" && depth == 0 => {
            paths.push(RootPath { name: "self".to_owned(), line: word.span().start().line });
            tokens
        }
        _ => tokens,
    }
}

fn scan_segment<'a>(
    tokens: &'a [TokenTree],
    depth: usize,
    paths: &mut Vec<RootPath>,
) -> &'a [TokenTree] {
    let [first, after @ ..] = tokens else { return tokens };
    match first {
        TokenTree::Ident(word) if word == "super" => {
            return scan_path_tail(after, depth.saturating_sub(1), paths);
        }
        TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => {
            scan_use_group(group, depth, paths);
        }
        _ if depth == 0 => {
            paths.push(RootPath { name: first.to_string(), line: first.span().start().line });
        }
        _ => {}
    }
    after
}

/// Scans each path in a group such as `{a, b::c}`.
fn scan_use_group(group: &Group, depth: usize, paths: &mut Vec<RootPath>) {
    let tokens: Vec<TokenTree> = group.stream().into_iter().collect();
    let is_comma =
        |token: &TokenTree| matches!(token, TokenTree::Punct(punct) if punct.as_char() == ',');
    for branch in tokens.split(is_comma) {
        scan_segment(branch, depth, paths);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(text: &str, depth: usize) -> Vec<String> {
        root_paths(text, depth).expect("Rust").into_iter().map(|path| path.name).collect()
    }

    #[test]
    fn grouped_import_yields_names_and_lines() {
        let text = "use crate::{\n    api,\n    store::{tasks, Tx},\n    {link as gateway},\n};";
        let paths = root_paths(text, 1).expect("Rust");
        let paths: Vec<_> = paths.iter().map(|path| (path.name.as_str(), path.line)).collect();
        assert_eq!(paths, [("api", 2), ("store", 3), ("link", 4)]);
    }

    #[test]
    fn finds_paths_in_code_macros_and_attributes() {
        for text in [
            "fn f() -> Vec<crate::api::Api> {}",
            "fn f() { info!(\"{}\", crate::api::name()); }",
            "macro_rules! m { () => { $crate::api::name() }; }",
            "struct S { #[serde(with = \"crate::api::time\")] at: i64 }",
        ] {
            assert_eq!(names(text, 1), ["api"], "{text}");
        }
    }

    #[test]
    fn finds_super_paths_only_if_they_resolve_to_crate_root() {
        for (text, depth, expected) in [
            ("use super::api;", 1, &["api"][..]),
            ("use super::api;", 2, &[]),
            ("use super::super::api;", 2, &["api"]),
            ("use super::super::api;", 3, &[]),
            ("use super::{tx, super::api};", 2, &["api"]),
            ("mod tests { use super::*; }", 1, &[]),
            ("mod tests { use super::super::api; } use super::link;", 1, &["api", "link"]),
            ("use super::*;", 1, &["*"]),
            ("use crate as root;", 2, &["self"]),
        ] {
            assert_eq!(names(text, depth), expected, "{text} at depth {depth}");
        }
    }

    #[test]
    fn path_scan_ignores_comments_strings_and_visibility_modifiers() {
        let text = "//! [`crate::api`]\n/// crate::api\n/* crate::api */\n\
            pub(crate) fn f() { g(\"crate::api\"); } // crate::api\npub(super) struct S;";
        assert_eq!(names(text, 1), [""; 0]);
    }
}
