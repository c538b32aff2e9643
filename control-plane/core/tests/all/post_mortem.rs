//! Tests that a post-mortem contains the stored data, and that untrusted text can't change its
//! structure.

use crate::units::ms;
use hyperverge_control_core::correlation::{RegionState, RegionView};
use hyperverge_control_core::post_mortem::{
    Comment, DeliveryRecord, Event, Evidence, Group, Member, PostMortemData, render,
};
use hyperverge_control_core::time::Timestamp;
use proptest::prelude::*;
use pulldown_cmark::{Event as Markdown, Options, Parser, Tag};

const STARTED_AT: Timestamp = Timestamp::from_millis(1_769_860_800_000);

fn region(name: &str, state: RegionState, since: Timestamp, message: &str) -> RegionView {
    RegionView {
        region: name.into(),
        region_id: None,
        state,
        since: Some(since),
        reason: (state == RegionState::Down).then(|| "connect_refused".into()),
        message: (state == RegionState::Down).then(|| message.into()),
        failure: None,
    }
}

fn event(number: i64, at: Timestamp, kind: &str, scope: &str, regions: Vec<RegionView>) -> Event {
    let summary = format!("it {kind}");
    let verdict = if scope == "local" { "up" } else { "down" };
    Event {
        number,
        at,
        kind: kind.into(),
        verdict: verdict.into(),
        scope: scope.into(),
        summary,
        regions,
    }
}

/// Builds the events of an outage that spreads to a second region and then resolves.
fn events_with_text(text: &str) -> Vec<Event> {
    use RegionState::{Down, Up};
    vec![
        event(
            1,
            STARTED_AT + ms(12_000),
            "opened",
            "local",
            vec![region("eu", Down, STARTED_AT, text)],
        ),
        event(
            2,
            STARTED_AT + ms(20_000),
            "widened",
            "global",
            vec![
                region("eu", Down, STARTED_AT, text),
                region("us", Down, STARTED_AT + ms(10_000), text),
            ],
        ),
        Event {
            summary: text.into(),
            ..event(3, STARTED_AT + ms(25_000), "paged", "global", vec![])
        },
        event(
            4,
            STARTED_AT + ms(725_000),
            "resolved",
            "global",
            vec![
                region("eu", Up, STARTED_AT + ms(700_000), ""),
                region("us", Up, STARTED_AT + ms(720_000), ""),
            ],
        ),
    ]
}

/// Builds an incident that uses `text` for every untrusted string.
fn incident_with_text(text: &str) -> PostMortemData {
    let delivery =
        |kind: &str, number: i64, state: &str, settled_at: Option<Timestamp>| DeliveryRecord {
            event_number: number,
            kind: kind.into(),
            channel: "on-call".into(),
            recipient: String::new(),
            created_at: STARTED_AT + ms(25_000),
            state: state.into(),
            settled_at,
            error: (state == "dead").then(|| text.to_owned()),
        };
    PostMortemData {
        id: "01890000-0000-7000-8000-000000000000".into(),
        subject: ("monitor".into(), text.into()),
        target: Some(text.into()),
        state: "resolved".into(),
        verdict: "down".into(),
        scope: "global".into(),
        severity: "critical".into(),
        cause: Some(text.into()),
        summary: text.into(),
        started_at: STARTED_AT,
        opened_at: STARTED_AT + ms(12_000),
        resolved_at: Some(STARTED_AT + ms(725_000)),
        is_duration_estimated: false,
        is_settling: false,
        has_recovered: true,
        acknowledged: Some((STARTED_AT + ms(90_000), text.into())),
        events: events_with_text(text),
        evidence: Some(Evidence {
            likely_causes: vec![text.into()],
            success_predates_failure: false,
            facts: vec![("Message", [text.into(), text.into()])],
            headers: vec![(text.into(), text.into())],
            sample: Some(text.into()),
        }),
        deliveries: vec![
            delivery("opened", 2, "delivered", Some(STARTED_AT + ms(27_000))),
            delivery("resolved", 4, "dead", None),
        ],
        comments: vec![Comment {
            at: STARTED_AT + ms(100_000),
            author: text.into(),
            text: text.into(),
        }],
        group: Some(Group {
            summary: text.into(),
            members: vec![Member {
                name: text.into(),
                state: "resolved".into(),
                scope: "global".into(),
                started_at: STARTED_AT,
                resolved_at: None,
            }],
        }),
        truncated_sections: vec!["events"],
    }
}

/// Enables every parser extension except smart punctuation, which rewrites quotation marks.
fn parser_options() -> Options {
    Options::all().difference(Options::ENABLE_SMART_PUNCTUATION)
}

/// Returns every tag in the document except paragraphs, in order.
fn document_structure(markdown: &str) -> Vec<String> {
    Parser::new_ext(markdown, parser_options())
        .filter_map(|event| match event {
            Markdown::Start(Tag::Paragraph) => None,
            Markdown::Start(tag) => Some(format!("{tag:?}")),
            Markdown::Html(_) | Markdown::InlineHtml(_) | Markdown::Code(_) | Markdown::Rule => {
                Some(format!("{event:?}"))
            }
            _ => None,
        })
        .collect()
}

#[test]
fn post_mortem_of_resolved_incident_has_all_sections() {
    let text = render(&incident_with_text("checkout"), STARTED_AT + ms(9_000_000));
    assert!(
        text.starts_with(
            "# Post-mortem: checkout\n\nThe monitor checkout (checkout) was down in all reporting"
        ),
        "{text}"
    );
    for expected in [
        "for 12m 5s, from 31 Jan 2026, 12:00:00 UTC to 31 Jan 2026, 12:12:05 UTC.",
        "detected after 12s, and the first alert was delivered after 27s.",
        "checkout acknowledged it after 1m 30s.",
        "| 31 Jan 2026, 12:00:12 UTC | up | local | 8s |",
        "| 31 Jan 2026, 12:00:20 UTC | down | global | 11m 45s |",
        "| 31 Jan 2026, 12:12:05 UTC | up |  |  |",
        "| 31 Jan 2026, 12:12:05 UTC | resolved | up | it resolved |",
        "| us | 31 Jan 2026, 12:00:10 UTC | 31 Jan 2026, 12:12:00 UTC | connection refused | checkout |",
        "| 31 Jan 2026, 12:00:25 UTC | opened | on-call | delivered on 31 Jan 2026, 12:00:27 UTC | 7s |",
        "| 31 Jan 2026, 12:00:25 UTC | resolved | on-call | failed: checkout |  |",
        "## Comments\n\nBy checkout, 31 Jan 2026, 12:01:40 UTC:\n\n> checkout\n",
        "## Related incidents",
        "## Action items",
        "The list of events may be incomplete.",
    ] {
        assert!(text.contains(expected), "{expected}\n\nis not in\n\n{text}");
    }
}

#[test]
fn post_mortem_qualifies_an_estimated_duration() {
    let incident = PostMortemData { is_duration_estimated: true, ..incident_with_text("shop") };
    let text = render(&incident, STARTED_AT + ms(900_000));
    assert!(text.contains("for about 12m 5s, from"), "{text}");
    assert!(text.contains("| Duration | about 12m 5s |"), "{text}");
}

#[test]
fn post_mortem_of_open_incident_omits_empty_sections() {
    let incident = PostMortemData {
        resolved_at: None,
        deliveries: Vec::new(),
        comments: Vec::new(),
        group: None,
        acknowledged: None,
        truncated_sections: Vec::new(),
        ..incident_with_text("shop")
    };
    let text = render(&incident, STARTED_AT + ms(60_000));
    assert!(text.contains("since 31 Jan 2026, 12:00:00 UTC, for 1m so far."), "{text}");
    assert!(text.contains("and no alert was sent."), "{text}");
    for absent in ["## Comments", "## Related incidents", "acknowledged it", "may be incomplete"] {
        assert!(!text.contains(absent), "{absent}");
    }
}

fn markup_fragments() -> impl Strategy<Value = String> {
    let piece = prop::sample::select(vec![
        "a",
        "1. ",
        " ",
        "\n",
        "\n\n",
        "\r\n",
        "# ",
        "## ",
        "- ",
        "+ ",
        "* ",
        "_",
        "`",
        "```\n",
        "~~~",
        "|",
        "\\",
        "\\|",
        "<",
        "<script>",
        "</td>",
        "<!--",
        "&lt;",
        "[a](b)",
        "![a](b)",
        "[a]: b",
        "---\n",
        "===\n",
        "> ",
        "    x",
        "\t",
        "https://evil.example/",
        "www.a.b",
        "| --- |\n",
        "^",
        "$$",
    ]);
    prop::collection::vec(piece, 1..12).prop_map(|pieces| pieces.concat())
}

proptest! {
    #[test]
    fn untrusted_text_does_not_change_document_structure(text in markup_fragments()) {
        let expected = document_structure(&render(&incident_with_text("plain"), STARTED_AT));
        let rendered = render(&incident_with_text(&text), STARTED_AT);
        prop_assert_eq!(document_structure(&rendered), expected, "{}", rendered);
    }
}
