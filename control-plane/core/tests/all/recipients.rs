//! Tests notification routing, silences and maintenance windows.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use crate::units::ts;
use hyperverge_control_core::correlation::{Scope, Verdict};
use hyperverge_control_core::ids::SuppressionId;
use hyperverge_control_core::notification::Labels;
use hyperverge_control_core::notification::limits::{
    MATCH_LABELS, ROUTE_CHANNELS, SUPPRESSION_LONGEST_MS, SUPPRESSION_MONITORS,
};
use hyperverge_control_core::notification::route::{
    Facts, Match, Recipients, Route, matching, recipients,
};
use hyperverge_control_core::notification::suppression::{
    ActiveSuppression, Matchers, Suppression, SuppressionKind, matching_suppression,
};
use hyperverge_control_core::severity::Severity;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_protocol::problem::FieldProblem;
use proptest::prelude::*;
use serde_json::{Value, json};

fn labels(pairs: &[(&str, &str)]) -> Labels {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn down() -> Facts {
    Facts {
        subject: SubjectKind::Monitor,
        name: "checkout".into(),
        labels: labels(&[("team", "payments"), ("env", "prod")]),
        severity: Severity::Critical,
        verdict: Verdict::Down,
        scope: Scope::Global,
    }
}

fn route(json: Value) -> Route {
    serde_json::from_value(json).unwrap()
}

fn takes(matches: &Value, facts: &Facts) -> bool {
    let route = route(json!({ "name": "r", "match": matches, "channels": ["c"] }));
    !matching(&[route], facts).is_empty()
}

fn fields(problems: &[FieldProblem]) -> Vec<&str> {
    problems.iter().map(|problem| problem.field.as_str()).collect()
}

#[test]
fn what_is_degraded_or_cannot_be_judged_goes_to_the_monitors_channels() {
    let degraded = Facts { verdict: Verdict::Degraded, severity: Severity::Warning, ..down() };
    let no_data = Facts { verdict: Verdict::Unknown, ..degraded.clone() };
    let unconfirmed = Facts { verdict: Verdict::Unknown, scope: Scope::Local, ..down() };
    for facts in [&degraded, &no_data, &unconfirmed] {
        assert!(!facts.quiet(), "{facts:?}");
        assert!(takes(&json!({}), facts), "{facts:?}");
        assert_eq!(recipients(&[], &[], facts), Recipients::Defaults);
    }
    assert!(!takes(&json!({"severity": ["critical"]}), &degraded));
    assert!(takes(&json!({"scope": ["regional", "global"]}), &unconfirmed), "silence hides it");
    assert!(Facts { scope: Scope::Local, ..degraded }.quiet());
}

#[test]
fn a_route_takes_what_it_names() {
    let local = Facts { scope: Scope::Local, severity: Severity::Warning, ..down() };
    let agent = Facts {
        subject: SubjectKind::Agent,
        labels: Labels::new(),
        scope: Scope::Local,
        severity: Severity::Warning,
        name: "eu-1".into(),
        verdict: Verdict::Unknown,
    };
    for (matches, facts, expected) in [
        (json!({}), &down(), true),
        (json!({ "labels": { "team": "payments" } }), &down(), true),
        (json!({ "labels": { "team": "*" } }), &down(), true),
        (json!({ "labels": { "team": "pay" } }), &down(), false),
        (json!({ "labels": { "tier": "*" } }), &down(), false),
        (json!({ "labels": { "team": "payments", "env": "dev" } }), &down(), false),
        (json!({ "severity": ["critical", "info"] }), &down(), true),
        (json!({ "severity": ["warning"] }), &down(), false),
        (json!({ "scope": ["regional"] }), &down(), false),
        (json!({ "scope": ["regional", "global"] }), &down(), true),
        (json!({ "subject": ["monitor"] }), &down(), true),
        (json!({ "subject": ["agent"] }), &down(), false),
        (json!({}), &local, false),
        (json!({ "scope": ["local"] }), &local, true),
        (json!({ "scope": ["local"], "severity": ["critical"] }), &local, false),
        (json!({}), &agent, false),
        (json!({ "scope": ["local"] }), &agent, false),
        (json!({ "subject": ["agent", "region"] }), &agent, true),
        (json!({ "subject": ["agent"], "scope": ["global"] }), &agent, false),
    ] {
        assert_eq!(takes(&matches, facts), expected, "{matches} {facts:?}");
    }
}

#[test]
fn a_mismatch_says_everything_that_differs() {
    let wanted: Match = serde_json::from_value(json!({
        "labels": { "team": "web", "tier": "1", "env": "prod" },
        "severity": ["info"], "scope": ["local"], "subject": ["region"],
    }))
    .unwrap();
    let said: Vec<String> = wanted.mismatches(&down()).iter().map(ToString::to_string).collect();
    assert_eq!(
        said,
        [
            "its label team is `payments` and not `web`",
            "it has no label tier",
            "its severity is critical",
            "its scope is global, which the route must name",
            "its subject is a monitor, which the route must name",
        ]
    );
}

#[test]
fn notified_channels() {
    let named = ["phone".to_owned(), "mail".to_owned()];
    let routes = [
        route(json!({ "name": "all", "channels": ["mail", "chat"] })),
        route(json!({ "name": "near", "match": { "scope": ["local"] }, "channels": ["log"] })),
        route(json!({ "name": "fleet", "match": { "subject": ["agent"] }, "channels": ["ops"] })),
    ];
    let channels = |names: &[&str]| {
        Recipients::Channels(names.iter().map(|name| (*name).to_owned()).collect())
    };
    let local = Facts { scope: Scope::Local, ..down() };
    let agent = Facts { subject: SubjectKind::Agent, scope: Scope::Regional, ..down() };

    assert_eq!(recipients(&named, &routes, &down()), channels(&["phone", "mail", "chat"]));
    assert_eq!(recipients(&[], &routes, &down()), channels(&["mail", "chat"]));
    assert_eq!(recipients(&named, &[], &down()), channels(&["phone", "mail"]));
    assert_eq!(recipients(&[], &[], &down()), Recipients::Defaults);
    assert_eq!(recipients(&named, &routes, &local), channels(&["log"]), "quiet: never to notify");
    assert_eq!(recipients(&named, &routes, &agent), channels(&["ops"]));
    let nobody = Recipients::Nobody { why: "no route names it".into() };
    assert_eq!(recipients(&named, &routes[..1], &local), nobody);
    assert_eq!(recipients(&named, &routes[..1], &agent), nobody, "and never to the defaults");
}

#[test]
fn invalid_route_names_the_field() {
    let many: Vec<String> = (0..=ROUTE_CHANNELS).map(|n| format!("c{n}")).collect();
    let wide: Labels = (0..=MATCH_LABELS).map(|n| (format!("l{n}"), "x".into())).collect();
    for (route, expected) in [
        (json!({ "name": "r", "channels": ["c"] }), vec![]),
        (json!({ "name": "A b", "channels": ["c"] }), vec!["name"]),
        (json!({ "name": "r", "channels": [] }), vec!["channels"]),
        (json!({ "name": "r", "channels": many }), vec!["channels"]),
        (json!({ "name": "r", "channels": ["c", "C!", "c"] }), vec!["channels[1]", "channels[2]"]),
        (
            json!({ "name": "r", "channels": ["c"], "match": { "labels": wide } }),
            vec!["match.labels"],
        ),
        (
            json!({ "name": "r", "channels": ["c"], "match": { "labels": { "a": "" } } }),
            vec!["match.labels.a"],
        ),
        (
            json!({ "name": "r", "channels": ["c"],
            "match": { "scope": ["local", "local"], "severity": ["info", "info"],
                "subject": ["agent", "region", "agent"] } }),
            vec!["match.severity[1]", "match.scope[1]", "match.subject[2]"],
        ),
    ] {
        let route: Route = serde_json::from_value(route).unwrap();
        assert_eq!(fields(&route.check()), expected, "{route:?}");
    }

    for unknown in [
        json!({ "name": "r", "channels": ["c"], "match": { "scope": ["everywhere"] } }),
        json!({ "name": "r", "channels": ["c"], "match": { "region": ["eu"] } }),
        json!({ "name": "r", "channels": ["c"], "matches": {} }),
    ] {
        assert!(serde_json::from_value::<Route>(unknown.clone()).is_err(), "{unknown}");
    }
}

fn matchers(json: Value) -> Matchers {
    serde_json::from_value(json).unwrap()
}

fn suppression(
    kind: SuppressionKind,
    id: u128,
    matchers: Matchers,
    times: (i64, i64),
) -> Suppression {
    let (text, (starts_at, ends_at)) = (format!("{kind} {id}"), times);
    Suppression {
        id: SuppressionId::from_u128(id),
        kind,
        text,
        matchers,
        incident_id: None,
        starts_at: ts(starts_at),
        ends_at: ts(ends_at),
    }
}

#[test]
fn matchers_suppress_what_they_name() {
    let region = Facts { subject: SubjectKind::Region, ..down() };
    for (json, expected) in [
        (json!({}), false),
        (json!({ "monitors": ["checkout"] }), true),
        (json!({ "monitors": ["search", "checkout"] }), true),
        (json!({ "monitors": ["search"] }), false),
        (json!({ "monitors": ["*"] }), true),
        (json!({ "labels": { "team": "payments" } }), true),
        (json!({ "labels": { "team": "*" } }), true),
        (json!({ "labels": { "team": "web" } }), false),
        (json!({ "labels": { "team": "web" }, "monitors": ["checkout"] }), false),
        (json!({ "labels": { "team": "payments" }, "monitors": ["search"] }), false),
    ] {
        assert_eq!(matchers(json.clone()).take(&down()), expected, "{json}");
    }
    assert!(!matchers(json!({ "monitors": ["*"] })).take(&region), "it is no monitor");
}

#[test]
fn suppression_that_ends_last_is_chosen() {
    let every = || matchers(json!({ "monitors": ["*"] }));
    let suppressions = [
        suppression(SuppressionKind::Silence, 1, every(), (0, 50)),
        suppression(SuppressionKind::Silence, 2, every(), (20, 30)),
        suppression(SuppressionKind::Maintenance, 3, every(), (10, 40)),
        suppression(SuppressionKind::Maintenance, 4, every(), (60, 70)),
    ];
    let at = |now| matching_suppression(&suppressions, &down(), now);
    let suppression = |until, kind, id, name: &str| {
        Some(ActiveSuppression {
            until,
            kind,
            id: SuppressionId::from_u128(id),
            name: name.to_owned(),
        })
    };

    assert_eq!(at(ts(-1)), None);
    assert_eq!(at(ts(0)), suppression(ts(50), SuppressionKind::Silence, 1, "silence 1"));
    assert_eq!(at(ts(49)), suppression(ts(50), SuppressionKind::Silence, 1, "silence 1"));
    assert_eq!(at(ts(50)), None, "the end is the first moment without it");
    assert_eq!(at(ts(60)), suppression(ts(70), SuppressionKind::Maintenance, 4, "maintenance 4"));
    assert_eq!(matching_suppression(&suppressions[1..], &down(), ts(25)).unwrap().until, ts(40));
}

#[test]
fn invalid_suppression_names_the_field() {
    let now = 1_000;
    let good = matchers(json!({ "monitors": ["a"] }));
    let many: Vec<String> = (0..=SUPPRESSION_MONITORS).map(|n| format!("m{n}")).collect();
    for (matchers, starts_at, ends_at, expected) in [
        (good.clone(), 0, 2_000, vec![]),
        (matchers(json!({})), 0, 2_000, vec!["matchers"]),
        (matchers(json!({ "monitors": ["A"] })), 0, 2_000, vec!["matchers.monitors[0]"]),
        (matchers(json!({ "monitors": ["a", "a"] })), 0, 2_000, vec!["matchers.monitors[1]"]),
        (matchers(json!({ "monitors": many })), 0, 2_000, vec!["matchers.monitors"]),
        (matchers(json!({ "labels": { "": "x" } })), 0, 2_000, vec!["matchers.labels."]),
        (good.clone(), 2_000, 2_000, vec!["ends_at"]),
        (good.clone(), 0, 1_000, vec!["ends_at"]),
        (good.clone(), 0, SUPPRESSION_LONGEST_MS.as_millis() + 1, vec!["ends_at"]),
    ] {
        for kind in [SuppressionKind::Silence, SuppressionKind::Maintenance] {
            let one = suppression(kind, 1, matchers.clone(), (starts_at, ends_at));
            assert_eq!(fields(&one.check(ts(now))), expected, "{one:?}");
        }
    }

    for text in ["", " ", "a\nb", &"x".repeat(501)] {
        for (kind, field) in
            [(SuppressionKind::Silence, "comment"), (SuppressionKind::Maintenance, "name")]
        {
            let one = suppression(kind, 1, good.clone(), (0, 2_000));
            let one = Suppression { text: text.into(), ..one };
            assert_eq!(fields(&one.check(ts(now))), [field], "{text:?}");
        }
    }
}

fn a_label_set() -> impl Strategy<Value = Labels> {
    prop::collection::btree_map("[ab]", "[xy*]", 0..3)
}

fn some_of<T: Clone + std::fmt::Debug + 'static>(
    all: &'static [T],
) -> impl Strategy<Value = Vec<T>> {
    prop::sample::subsequence(all, 0..=all.len())
}

const SEVERITIES: [Severity; 3] = [Severity::Info, Severity::Warning, Severity::Critical];
const SCOPES: [Scope; 3] = [Scope::Local, Scope::Regional, Scope::Global];
const SUBJECTS: [SubjectKind; 3] = [SubjectKind::Monitor, SubjectKind::Agent, SubjectKind::Region];

fn some_facts() -> impl Strategy<Value = Facts> {
    let parts = (
        prop::sample::select(&SUBJECTS[..]),
        "[mn]",
        a_label_set(),
        prop::sample::select(&SEVERITIES[..]),
        prop::sample::select(&[Verdict::Down, Verdict::Degraded][..]),
        prop::sample::select(&SCOPES[..]),
    );
    parts.prop_map(|(subject, name, labels, severity, verdict, scope)| Facts {
        subject,
        name,
        labels,
        severity,
        verdict,
        scope,
    })
}

fn some_route() -> impl Strategy<Value = Route> {
    let parts = (
        a_label_set(),
        some_of(&SEVERITIES),
        some_of(&SCOPES),
        some_of(&SUBJECTS),
        prop::collection::vec("[cde]", 1..3),
    );
    parts.prop_map(|(labels, severity, scope, subject, channels)| Route {
        name: "r".into(),
        matches: Match { labels, severity, scope, subject },
        channels,
        escalate: Vec::new(),
        hours: Vec::new(),
    })
}

fn some_matchers() -> impl Strategy<Value = Matchers> {
    (a_label_set(), prop::collection::vec("[mn*]", 0..3))
        .prop_map(|(labels, monitors)| Matchers { labels, monitors })
}

proptest! {
    #[test]
    fn only_named_channels_are_notified_once_each(
        notify in prop::collection::vec("[cf]", 0..3),
        routes in prop::collection::vec(some_route(), 0..4),
        facts in some_facts(),
    ) {
        match recipients(&notify, &routes, &facts) {
            Recipients::Channels(names) => {
                let mut unique = names.clone();
                unique.sort();
                unique.dedup();
                prop_assert_eq!(unique.len(), names.len());
                for name in &names {
                    let routed = matching(&routes, &facts)
                        .iter()
                        .any(|route| route.channels.contains(name));
                    prop_assert!(routed || (!facts.quiet() && notify.contains(name)));
                }
            }
            Recipients::Defaults => prop_assert!(!facts.quiet() && notify.is_empty()),
            Recipients::Nobody { .. } => prop_assert!(facts.quiet()),
        }
    }

    #[test]
    fn a_quiet_incident_goes_only_where_its_scope_or_subject_is_named(
        routes in prop::collection::vec(some_route(), 0..6),
        facts in some_facts(),
    ) {
        for route in matching(&routes, &facts) {
            let named = route.matches.scope.contains(&facts.scope)
                || route.matches.subject.contains(&facts.subject);
            prop_assert!(!facts.quiet() || named, "{route:?}");
        }
    }

    #[test]
    fn another_route_only_ever_adds(
        notify in prop::collection::vec("[cf]", 0..3),
        routes in prop::collection::vec(some_route(), 0..4),
        more in some_route(),
        facts in some_facts(),
    ) {
        let before = recipients(&notify, &routes, &facts);
        let mut all = routes;
        all.push(more);
        let after = recipients(&notify, &all, &facts);
        if let Recipients::Channels(before) = before {
            let Recipients::Channels(after) = after else { panic!("{after:?}") };
            prop_assert!(after.starts_with(&before));
        }
    }

    #[test]
    fn matching_suppression_is_active_and_ends_last(
        drawn in prop::collection::vec((any::<bool>(), some_matchers(), 0i64..20, 0i64..20), 0..8),
        facts in some_facts(),
        now in 0i64..20,
    ) {
        let suppressions: Vec<Suppression> = (1u128..)
            .zip(drawn)
            .map(|(id, (is_silence, matchers, from, to))| {
                let kind = if is_silence { SuppressionKind::Silence } else { SuppressionKind::Maintenance };
                suppression(kind, id, matchers, (from, to))
            })
            .collect();
        let suppression = matching_suppression(&suppressions, &facts, ts(now));
        let ends = suppressions.iter().map(|one| (one.starts_at, one.ends_at, &one.matchers))
            .filter(|(from, to, matchers)| *from <= ts(now) && ts(now) < *to && matchers.take(&facts))
            .map(|(_, to, _)| to);
        prop_assert_eq!(suppression.as_ref().map(|suppression| suppression.until), ends.max());
        let mut reversed = suppressions.clone();
        reversed.reverse();
        prop_assert_eq!(
            &suppression,
            &matching_suppression(&reversed, &facts, ts(now)),
            "order of rows"
        );
        if let Some(suppression) = suppression {
            let stored: ActiveSuppression = serde_json::from_value(json!(suppression)).unwrap();
            prop_assert_eq!(stored, suppression);
        }
    }
}
