//! Checks that the documentation's examples are valid exactly as written.

use hyperverge_protocol::expression::Expression;
use hyperverge_protocol::monitor::{Kind, MonitorSpec};

#[test]
fn documented_monitors_are_valid() {
    for name in
        ["reference/monitors", "reference/checks", "reference/assertions", "guides/monitor-an-api"]
    {
        let text = read_doc_page(name);
        let mut examples = code_blocks(&text, "json").peekable();
        assert!(examples.peek().is_some(), "{name}.md shows none");
        for example in examples {
            let spec = MonitorSpec::from_json(example.as_bytes());
            assert!(spec.is_ok(), "{name}.md: {:?}\n{example}", spec.err());
        }
    }
}

#[test]
fn every_monitor_kind_is_documented() {
    let text = read_doc_page("reference/checks");
    for kind in Kind::ALL.map(Kind::as_str) {
        assert!(text.contains(&format!("`{kind}`")), "{kind}");
    }
}

#[test]
fn documented_assertions_compile() {
    let text = read_doc_page("reference/assertions");
    // Heartbeat monitors are not run by agents, so they do not support assertions.
    for kind in Kind::ALL.into_iter().filter(|kind| *kind != Kind::Heartbeat) {
        let kind_label = format!("`{}`", kind.as_str());
        let table_examples = text.lines().filter_map(|line| {
            let (kinds, rest) = line.strip_prefix("| ")?.split_once(" | `")?;
            let source = rest.strip_suffix("` |")?;
            kinds.split(", ").any(|label| label == kind_label).then_some(source)
        });
        let block_examples =
            code_blocks(&text, "cel").filter(|_| kind == Kind::Http).flat_map(str::lines);

        let mut examples = table_examples.chain(block_examples).peekable();
        assert!(examples.peek().is_some(), "the page shows none for {kind_label}");
        for source in examples {
            let parsed = Expression::parse(source, kind);
            assert!(parsed.is_ok(), "{source} {}", parsed.expect_err("a rule"));
        }
    }
}

/// Fails if an expression variable is added without documentation.
#[test]
fn every_expression_variable_is_documented() {
    let text = read_doc_page("reference/assertions");
    for name in hyperverge_protocol::expression::names() {
        assert!(text.contains(&format!("`{name}`")), "{name}");
    }
}

fn read_doc_page(name: &str) -> String {
    let path = format!("{}/../docs/{name}.md", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(path).expect("the page")
}

/// Returns the fenced code blocks in `text` that are tagged with `language`.
fn code_blocks<'a>(text: &'a str, language: &str) -> impl Iterator<Item = &'a str> {
    let fence = format!("```{language}\n");
    let sections: Vec<&str> = text.split(&fence).skip(1).collect();
    sections.into_iter().map(|rest| rest.split("```").next().expect("an end"))
}
