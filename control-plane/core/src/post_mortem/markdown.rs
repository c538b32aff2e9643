//! Helpers for embedding untrusted text in Markdown (CommonMark with GitHub's tables).
//!
//! A target's response or a user's comment must render as plain text, never as a heading, list,
//! link, image, HTML, table row or column. Pass every non-literal string through [`escape_inline`]
//! or [`block_quote`].

use crate::notification::sanitise_line;

/// Escapes `text` for use within a line, reducing it to a single line of at most 300 characters.
pub(super) fn escape_inline(text: &str) -> String {
    escape(&sanitise_line(text))
}

/// Escapes multi-line `text` and formats it as a block quote.
pub(super) fn block_quote(text: &str) -> String {
    let mut block = String::new();
    for line in text.lines() {
        // Normalise whitespace, because leading spaces would start a code block.
        let line: String = line.chars().map(|c| if is_printable(c) { c } else { ' ' }).collect();
        let line = line.split_whitespace().collect::<Vec<_>>().join(" ");
        block.push_str("> ");
        block.push_str(&escape_line_start(&escape(&line)));
        // Use a hard line break, so that the renderer doesn't join the lines.
        block.push_str(if line.is_empty() { "\n" } else { "\\\n" });
    }
    match block.strip_suffix("\\\n") {
        Some(trimmed) => format!("{trimmed}\n"),
        None => block,
    }
}

/// Formats a table row. The cells must already be escaped.
pub(super) fn table_row<const N: usize>(cells: [&str; N]) -> String {
    format!("| {} |\n", cells.join(" | "))
}

/// Formats a table's header and delimiter rows.
pub(super) fn table_header<const N: usize>(names: [&str; N]) -> String {
    format!("{}|{}\n", table_row(names), " --- |".repeat(N))
}

fn is_printable(c: char) -> bool {
    !c.is_control()
        && !matches!(c, '\u{2028}' | '\u{2029}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + text.len() / 8);
    let mut previous = ' ';
    for c in text.chars() {
        match c {
            // Use HTML entities, which work in tables and in other places where backslash escapes
            // don't.
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '|' => out.push_str("&#124;"),
            '\\' | '`' | '*' | '_' | '[' | ']' | '#' | '~' | '$' | '^' | '=' | '{' | '}' | '!' => {
                out.push('\\');
                out.push(c);
            }
            // Escape URLs and email addresses so that they aren't autolinked.
            '/' if previous == ':' => out.push_str("\\/"),
            '.' if previous.eq_ignore_ascii_case(&'w') => out.push_str("\\."),
            '@' => out.push_str("\\@"),
            c => out.push(c),
        }
        previous = c;
    }
    out
}

/// Escapes leading characters that would start a block, such as a list marker.
fn escape_line_start(line: &str) -> String {
    let digits = line.len() - line.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let (number, rest) = line.split_at(digits);
    match rest.chars().next() {
        Some('-' | '+' | ':') if digits == 0 => format!("\\{line}"),
        Some('.' | ')') if digits > 0 => format!("{number}\\{rest}"),
        _ => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use pulldown_cmark::{Event, Options, Parser, Tag};

    /// Enables every parser extension except smart punctuation, which rewrites quotation marks.
    fn parser_options() -> Options {
        Options::all().difference(Options::ENABLE_SMART_PUNCTUATION)
    }

    /// Parses `markdown`, returning the visible text and the tags of any elements other than plain
    /// text.
    fn render(markdown: &str) -> (String, Vec<String>) {
        let mut text = String::new();
        let mut tags = Vec::new();
        for event in Parser::new_ext(markdown, parser_options()) {
            match event {
                Event::Text(part) => text.push_str(&part),
                Event::SoftBreak | Event::HardBreak => text.push('\n'),
                Event::Start(Tag::Paragraph) | Event::End(_) => {}
                Event::Start(tag) => tags.push(format!("{tag:?}")),
                other => tags.push(format!("{other:?}")),
            }
        }
        (text, tags)
    }

    #[test]
    fn inline_markup_renders_as_plain_text() {
        for input in [
            "<script>alert(1)</script>",
            "<img src=x onerror=alert(1)>",
            "[click](javascript:alert(1))",
            "![x](https://evil.example/p.png)",
            "<https://evil.example>",
            "a | b | c",
            "a \\| b",
            "`code` **bold** _it_ ~~gone~~ $x$ ^up^ ==mark== {{ x }}",
            "&lt;b&gt; &#60;",
            "# heading #",
            "\\",
            "[^1] [x]: https://evil.example",
            "https://evil.example www.evil.example a@evil.example",
        ] {
            let (text, tags) = render(&format!("x {} y", escape_inline(input)));
            assert_eq!((text, tags), (format!("x {input} y"), vec![]), "{}", escape_inline(input));
        }
    }

    #[test]
    fn block_quote_preserves_lines_and_escapes_markup() {
        let text =
            "# one\n- two\n1. three\n---\n===\n    code\n> deep\n\n| a | b |\n|---|---|\n+ x\n: y";
        let (visible_text, tags) = render(&block_quote(text));
        assert_eq!(tags, ["BlockQuote(None)"], "{}", block_quote(text));
        for line in ["# one", "- two", "1. three", "---", "===", "code", "> deep", "+ x"] {
            assert!(visible_text.contains(line), "{line} in {visible_text}");
        }
        assert_eq!(block_quote("a\r\nb\u{202e}c"), "> a\\\n> b c\n");
        assert_eq!(block_quote("[!NOTE]\nx"), "> \\[\\!NOTE\\]\\\n> x\n", "no alert either");
    }

    /// Generates strings from fragments that have special meaning in Markdown or HTML.
    fn markup_fragments() -> impl Strategy<Value = String> {
        let piece = prop::sample::select(vec![
            "a", "1", ".", ")", " ", "  ", "\n", "\t", "#", "-", "+", "*", "_", "`", "~", "|",
            "\\", "<", ">", "&", "[", "]", "(", ")", "!", "=", ":", "/", "//", "$", "^", "{", "}",
            "\"", "'", "<b>", "</", "<!--", "-->", "&lt;", "http://a", "www.", "@", "\u{202e}",
            "\u{0}", "---", "===", "```", "> ", "1. ", "- ", "[x]: a", "|---|", "\r", "ä", "%",
        ]);
        prop::collection::vec(piece, 0..24).prop_map(|pieces| pieces.concat())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(8 * ProptestConfig::default().cases))]

        #[test]
        fn arbitrary_input_renders_as_plain_text(text in markup_fragments()) {
            let (visible_text, tags) = render(&format!("x {} y", escape_inline(&text)));
            prop_assert!(tags.is_empty(), "{tags:?} of {:?}", escape_inline(&text));
            let collapse_whitespace = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
            let expected = format!("x {} y", sanitise_line(&text));
            prop_assert_eq!(collapse_whitespace(&visible_text), collapse_whitespace(&expected));
            let (_, tags) = render(&block_quote(&text));
            prop_assert!(tags.iter().all(|tag| tag == "BlockQuote(None)"), "{tags:?} of {:?}", block_quote(&text));
            prop_assert!(tags.len() <= 1);
        }

        #[test]
        fn arbitrary_input_cannot_add_table_cells(left in markup_fragments(), right in markup_fragments()) {
            let table = table_header(["A", "B"]) + &table_row([&escape_inline(&left), &escape_inline(&right)]);
            let cells = Parser::new_ext(&table, parser_options())
                .filter(|event| matches!(event, Event::Start(Tag::TableCell | Tag::TableRow)))
                .count();
            prop_assert_eq!(cells, 5, "two of the head, a row and its two: {}", table);
        }
    }
}
