//! Tests for message composition.

use super::*;
use crate::ids::{GroupId, IncidentId};
use crate::notification::NoticeSubject;
use crate::recovery::{End, EndFacts, Ending};
use crate::time::units::{ms, ts};
use proptest::prelude::*;
use uuid::Uuid;

fn region(name: &str, state: &str, reason: Option<&str>) -> NoticeRegion {
    NoticeRegion {
        region: name.into(),
        state: state.into(),
        since_ms: Some(ts(0)),
        reason: reason.map(str::to_owned),
        message: None,
        failure: None,
    }
}

fn notice(kind: NoticeKind) -> Notice {
    Notice {
        kind,
        incident_id: IncidentId::nil(),
        event_number: 1,
        subject: NoticeSubject {
            kind: "monitor".into(),
            id: Uuid::nil().to_string(),
            name: "checkout-api".into(),
        },
        target: Some("https://api.example.com/health".into()),
        verdict: "down".into(),
        scope: "regional".into(),
        severity: "critical".into(),
        summary: "checkout-api is down in 2 of 3 regions".into(),
        cause: Some("connect_refused".into()),
        regions: vec![
            region("eu-west", "down", Some("connect_refused")),
            region("us-east", "up", None),
            region("ap-south", "down", Some("tls_expired")),
        ],
        started_at_ms: ts(1_767_323_045_000),
        opened_at_ms: ts(1_767_323_050_000),
        resolved_at_ms: (kind == NoticeKind::Resolved).then_some(ts(1_767_323_770_000)),
        recovered_at_ms: None,
        end: None,
        title: None,
        runbook: None,
        labels: [].into(),
        affected: None,
        collected: None,
        output: None,
        follow_up: None,
        is_partial: false,
        is_raised: false,
        is_low_priority: false,
        opening_included: false,
        incident_url: "https://hv.example.com/incidents/1".into(),
        group: None,
    }
}

#[test]
fn outage_has_no_advice_about_an_agent() {
    let mut notice = notice(NoticeKind::Opened);
    notice.regions[1] = region("us-east", "unknown", Some("pending"));
    let has_advice = |notice: &Notice| facts(notice, None).iter().any(|it| it.label == "To do");
    assert!(!has_advice(&notice));
    notice.scope = "local".into();
    assert!(has_advice(&notice), "the region without data keeps it from its quorum");
}

#[test]
fn title_leads_and_name_stays() {
    let notice = Notice { title: Some("Shop (EU)".into()), ..notice(NoticeKind::Opened) };
    let message = compose(&notice, None, &in_time(&notice));
    assert!(message.headline.starts_with("[DOWN] Shop (EU): "), "{}", message.headline);
    assert!(message.facts[0].text.starts_with("Shop (EU) (checkout-api), "));
}

#[test]
fn group_makes_one_message() {
    let group = NoticeGroup {
        id: GroupId::nil(),
        cause: "host edge.example.com".into(),
        title: "42 monitors on the host edge.example.com".into(),
        summary: "42 monitors on the host edge.example.com are down".into(),
        members: vec!["checkout-api".into(), "search".into()],
        count: 42,
        news: Vec::new(),
        news_count: 0,
        failing_count: None,
        stopped_count: 0,
        unrecovered: None,
        details: Vec::new(),
        started_at_ms: None,
        resolved_at_ms: None,
    };
    let composed = |kind| {
        let notice = Notice { group: Some(group.clone()), ..notice(kind) };
        compose(&notice, None, &in_time(&notice))
    };

    let opened = composed(NoticeKind::Opened);
    assert_eq!(opened.headline, "[DOWN] 42 monitors on the host edge.example.com");
    assert_eq!(opened.lead, group.summary);
    assert_eq!(opened.members, ["checkout-api", "search", "and 40 more"]);

    let widened = composed(NoticeKind::Widened);
    assert_eq!(widened.headline, opened.headline, "mail programs keep them together");
    assert_eq!(widened.lead, "checkout-api is down in 2 of 3 regions");

    let resolved = composed(NoticeKind::Resolved);
    assert_eq!(resolved.headline, "[RESOLVED] 42 monitors on the host edge.example.com");
}

#[test]
fn a_group_lasts_from_its_first_member_to_its_last_and_names_who_is_new() {
    let began = 1_767_323_045_000;
    let group = NoticeGroup {
        id: GroupId::nil(),
        cause: "host edge.example.com".into(),
        title: "2 monitors on the host edge.example.com".into(),
        summary: "2 monitors on the host edge.example.com are down".into(),
        members: vec!["checkout-api".into(), "search".into()],
        count: 2,
        news: vec!["search".into()],
        news_count: 1,
        failing_count: None,
        stopped_count: 0,
        unrecovered: None,
        details: Vec::new(),
        started_at_ms: Some(ts(began - 60_000)),
        resolved_at_ms: Some(ts(began + 900_000)),
    };
    let composed = |kind, lead_is_over| {
        let own = notice(kind);
        let resolved_at_ms = if lead_is_over { Some(began + 120_000) } else { None };
        let notice =
            Notice { group: Some(group.clone()), resolved_at_ms: resolved_at_ms.map(ts), ..own };
        compose(&notice, None, &in_time(&notice))
    };

    let resolved = composed(NoticeKind::Resolved, true);
    let lead = "2 monitors on the host edge.example.com: all of it is over after 16m";
    assert_eq!(resolved.lead, lead);
    let fact = |message: &Message, label| {
        let mut facts = message.facts.iter();
        facts.find(|fact| fact.label == label).map(|fact| fact.text.clone())
    };
    let span = ["Since", "Until", "Lasted"].map(|label| fact(&resolved, label));
    let wanted = ["2026-01-02 03:03:05 UTC", "2026-01-02 03:19:05 UTC", "16m"];
    assert_eq!(span, wanted.map(|text| Some(text.to_owned())));

    let widened = composed(NoticeKind::Widened, true);
    let lead = "search is down too. 2 monitors on the host edge.example.com are down";
    assert_eq!(widened.lead, lead);
    let end = (fact(&widened, "Until"), fact(&widened, "Lasted"));
    assert_eq!(end, (None, None), "it is not over");
}

fn in_time(notice: &Notice) -> Circumstances {
    let now = notice.opened_at_ms;
    Circumstances { made_at: now, now, replayed: false, standing: None }
}

#[test]
fn the_headline_says_what_and_where() {
    let opening = notice(NoticeKind::Opened);
    let headline = |notice: &Notice| compose(notice, Some(&opening), &in_time(notice)).headline;
    let topic = "checkout-api: connection refused, 2 of 3 regions";
    assert_eq!(headline(&opening), format!("[DOWN] {topic}"));

    let mut widened = notice(NoticeKind::Widened);
    widened.regions[1].state = "down".into();
    assert_eq!(headline(&widened), "[DOWN] checkout-api: connection refused, 3 of 3 regions");
    assert_eq!(headline(&notice(NoticeKind::Resolved)), format!("[RESOLVED] {topic}"));

    let end = Some(EndFacts::from(End::Unrecovered(Ending::Disabled)).into());
    let paused = Notice { end, ..notice(NoticeKind::Resolved) };
    assert_eq!(headline(&paused), format!("[RESOLVED] no longer watched: {topic}"));

    let mut seen = notice(NoticeKind::Opened);
    seen.cause = Some("status".into());
    seen.regions[0].reason = Some("status".into());
    seen.regions[0].message = Some("answered 500, expected 200-299".into());
    assert_eq!(headline(&seen), "[DOWN] checkout-api: answers 500, 2 of 3 regions");
}

#[test]
fn an_outage_lasts_until_the_target_was_up_again() {
    let began = notice(NoticeKind::Resolved).started_at_ms;
    let settled = Notice {
        recovered_at_ms: Some(began + ms(99_000)),
        end: None,
        resolved_at_ms: Some(began + ms(710_000)),
        ..notice(NoticeKind::Resolved)
    };
    let message = compose(&settled, None, &in_time(&settled));
    let fact = |label| {
        message.facts.iter().find(|fact| fact.label == label).map(|fact| fact.text.as_str())
    };
    assert_eq!(fact("Lasted"), Some("1m 39s"));
    let wanted = "2026-01-02 03:15:55 UTC, after it had stayed up for 10m 11s";
    assert_eq!(fact("Settled"), Some(wanted));
}

#[test]
fn the_facts_answer_what_since_where_why() {
    let opened = notice(NoticeKind::Opened);
    let message = compose(&opened, None, &in_time(&opened));
    let fact = |label| {
        message.facts.iter().find(|fact| fact.label == label).map(|fact| fact.text.as_str())
    };
    assert_eq!(fact("What"), Some("checkout-api, https://api.example.com/health"));
    assert_eq!(fact("Since"), Some("2026-01-02 03:04:05 UTC"));
    assert_eq!(fact("Where"), Some("down in 2 of 3 regions"));
    assert_eq!(fact("Why"), Some("connection refused"));
    assert_eq!(fact("Lasted"), None);
    assert_eq!(message.regions[2], "ap-south: down, its certificate has expired");
    assert!(message.notes.is_empty());
}

#[test]
fn a_late_message_says_so_and_how_the_incident_stands_now() {
    let opened = notice(NoticeKind::Opened);
    let late = Circumstances {
        now: opened.opened_at_ms + ms(3_600_000),
        standing: Some(Standing {
            state: "resolved".into(),
            verdict: "up".into(),
            resolved_at_ms: Some(ts(1_767_323_770_000)),
        }),
        ..in_time(&opened)
    };
    assert_eq!(
        compose(&opened, None, &late).notes,
        [
            "This message was made at 2026-01-02 03:04:10 UTC; it is 1h late.",
            "The incident has been over since 2026-01-02 03:16:10 UTC.",
        ]
    );

    let replayed = Circumstances { replayed: true, ..in_time(&opened) };
    assert_eq!(replayed.late_by(), Some(ms(0)), "a replay always says so");
}

proptest! {
    #[test]
    fn no_text_from_outside_breaks_a_line(text in "\\PC*|(?s).{0,600}") {
        let mut hostile = notice(NoticeKind::Opened);
        hostile.subject.name = text.clone();
        hostile.summary = text.clone();
        hostile.target = Some(text.clone());
        hostile.regions[0].message = Some(text);
        let message = compose(&hostile, None, &in_time(&hostile));
        let lines = [message.headline, message.lead].into_iter()
            .chain(message.facts.into_iter().map(|fact| fact.text))
            .chain(message.regions);
        for line in lines {
            prop_assert!(!line.chars().any(char::is_control), "{line:?}");
            prop_assert!(line.chars().count() < 1_000);
        }
    }
}
