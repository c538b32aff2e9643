use super::kind::Kind;
use super::read::{Resource, in_environment};
use super::{diff, export, parse, schema, validate};
use anyhow::Result;
use hyperverge_import::variables::{UnsetVariable, escape, expand};
use hyperverge_protocol::monitor::MonitorSpec;
use serde_json::{Value, json};

fn environment(name: &str) -> Option<String> {
    [("TOKEN", "a${B}"), ("EMPTY", "")].iter().find(|it| it.0 == name).map(|it| it.1.to_owned())
}

/// Writes `files` to a temporary repository, and loads the resources at `input_path`.
fn read(files: &[(&str, &str)], given: &str) -> Result<Vec<(Resource, Vec<UnsetVariable>)>> {
    let root = tempfile::tempdir()?;
    for (name, text) in files.iter().chain(&[(".git/config", "")]) {
        let path = root.path().join(name);
        path.parent().map(std::fs::create_dir_all).transpose()?;
        std::fs::write(path, text)?;
    }
    in_environment(&[root.path().join(given)], &environment)
}

fn fields(text: &str) -> Result<Vec<Value>> {
    Ok(read(&[("a.yaml", text)], "")?.into_iter().map(|(one, _)| one.fields).collect())
}

#[test]
fn variables_and_their_defaults_are_put_in() {
    let mut value = json!({ "a": ["x-${TOKEN}!", "$${id}", 5, "${EMPTY}", "${EMPTY:-b}",
        "${TOKEN:-b}", "${NONE:-}", "${NONE:-{{secret.X}}}", "${NONE:-https://a:1/}"] });
    assert_eq!(expand(&mut value, &environment).unwrap(), []);
    let expected =
        json!(["x-a${B}!", "${id}", 5, "", "b", "a${B}", "", "{{secret.X}}", "https://a:1/"]);
    assert_eq!(value["a"], expected);
    for wrong in ["${OTHER", "${A:-${B}}"] {
        assert!(expand(&mut json!({ "a": wrong }), &environment).is_err(), "{wrong}");
    }
}

#[test]
fn escaped_text_is_read_as_it_was() {
    let signs = ["$", "{", "}", "TOKEN", ":-"];
    for number in 0..signs.len().pow(5) {
        let sign = |place| signs[number / signs.len().pow(place) % signs.len()];
        let text = json!({ "a": (0..5).map(sign).collect::<String>() });
        let mut value = text.clone();
        escape(&mut value);
        assert_eq!((expand(&mut value, &environment).unwrap(), value), (Vec::new(), text));
    }
}

#[test]
fn file_may_hold_thousands_of_documents_or_aliases() {
    assert_eq!(fields(&"---\nkind: Monitor\n".repeat(2_000)).unwrap().len(), 2_000);
    let list = format!("- &a {{kind: Monitor}}\n{}", "- {<<: *a, name: b}\n".repeat(11_000));
    assert_eq!(fields(&list).unwrap()[11_000], json!({ "kind": "Monitor", "name": "b" }));
}

#[test]
fn resources_have_their_own_line_in_either_form() {
    let files = [
        ("a.yaml", "\u{feff}kind: Monitor\r\nname: a\r\n---\r\nkind: monitor\r\nname: no\r\n"),
        ("b.json", "[{\"kind\": \"Route\"},\n\n{\"kind\": \"status-page\"}]"),
        ("c.txt", "not: this"),
        ("d.yml", "- &a {kind: CHANNEL}\n- <<: *a\n- *a\n"),
    ];
    let found = read(&files, "").unwrap();
    let seen = |(one, _): &(Resource, _)| {
        format!(
            "{} {}",
            one.place.rsplit('/').next().unwrap(),
            one.fields["kind"].as_str().unwrap()
        )
    };
    assert_eq!(
        found.iter().map(seen).collect::<Vec<_>>().join(", "),
        "a.yaml:1 Monitor, a.yaml:4 Monitor, b.json:1 Route, b.json:3 StatusPage, \
         d.yml:1 Channel, d.yml:2 Channel, d.yml:3 Channel"
    );
}

#[test]
fn numbers_stay_as_written_where_text_is_needed() {
    let text = "name: 404\nlabels: &a {v: 1.10, zip: 007, on: true, 1: 1e3}\nmatch: {labels: *a}\n\
        http: {redirects: 2, version: 2}\nconfig: {body: {name: 1, labels: {a: 2}}}\n";
    let labels = json!({ "v": "1.10", "zip": "007", "on": "true", "1": "1e3" });
    let expected = json!({ "name": "404", "labels": labels, "match": { "labels": labels },
        "http": { "redirects": 2, "version": "2" },
        "config": { "body": { "name": 1, "labels": { "a": 2 } } } });
    assert_eq!(fields(text).unwrap(), [expected]);
}

#[test]
fn nearer_defaults_win_also_for_a_file_alone() {
    let top = "kind: Defaults\nroute: {channels: a}\nmonitor: {interval: 5m, notify: [a], \
        labels: {team: a, tier: 1}, runbook: a, http: {auth: {bearer: a}, redirects: 0}}";
    let own = "{kind: Monitor, notify: [b], runbook: null, http: {auth: {basic: {}}}}";
    let files = [
        ("_defaults.yaml", top),
        ("b/_defaults.yml", "kind: defaults\nMonitor: {labels: {team: b}}"),
        ("b/c/own.yaml", own),
        ("d/_defaults.yaml", "kind: Defaults\nmonitor: {timeout: 1s}"),
    ];
    let expected = json!({ "kind": "Monitor", "interval": "5m", "notify": ["b"],
        "labels": { "team": "b", "tier": "1" }, "http": { "auth": { "basic": {} }, "redirects": 0 } });
    for given in ["", "b", "b/c/", "b/c/own.yaml", "d/../b"] {
        let found = read(&files, given).unwrap();
        assert_eq!((found.len(), &found[0].0.fields), (1, &expected), "{given}");
    }
}

#[test]
fn wrong_defaults_name_their_line_and_cause() {
    for (name, text, cause) in [
        ("a.yaml", "kind: Defaults", "a.yaml:1: defaults must be in a file named _defaults.yaml"),
        ("_defaults.yaml", "kind: Defaults\ninterval: 5m", ":1: `interval` must be one of Secret"),
        ("_defaults.yaml", "kind: Defaults\nmonitor: {name: a}", "cannot have a default"),
    ] {
        let error = format!("{:#}", read(&[(name, text)], "").unwrap_err());
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn validation_names_errors_and_skips_unset_variables() {
    let text = "\
- {kind: Monitor, name: a, url: '${URL}', interval: '${EVERY}', http: {auth: {bearer: '{{secret.X}}'}}}
- {kind: Channel, name: a, type: slack_webhook, config: {url: '${HOOK}'}, renamed_from: b}
- {kind: MaintenanceWindow, name: a, matchers: {monitors: a}, starts_at: 2020-01-01, ends_at: 2020-01-02}
- {kind: Monitor, name: A, target: 'https://a.example', intervall: '${EVERY}'}
- {kind: Route, name: a, channels: []}
- {kind: Page, name: a}
- {kind: Channel, name: b, type: pigeon, config: {}}";
    let errors = validate::errors(&read(&[("a.yaml", text)], "").unwrap());
    let fields: Vec<_> = errors.iter().filter_map(|one| one.field.split(".yaml:").nth(1)).collect();
    assert_eq!(fields, ["4: A intervall", "4: A name", "5: a channels", "6: a kind", "7: b type"]);
}

#[test]
fn export_begins_with_kind_and_name_and_has_no_defaults() {
    let written = json!({ "name": "a", "target": "https://a.example/", "interval": "5m",
        "http": { "method": "POST", "body": "${id} \n\n" } });
    let mut answer = json!(serde_json::from_value::<MonitorSpec>(written.clone()).unwrap());
    (answer["source"], answer["revision"]) = (json!("git"), json!(1));
    let text = export::document(Kind::Monitor, answer);
    assert!(text.starts_with("kind: Monitor\nname: a\ntarget: "), "{text}");
    let mut expected = written;
    expected["kind"] = json!("Monitor");
    assert_eq!(fields(&text).unwrap(), [expected]);

    let secret = json!({ "name": "a", "hosts": ["*"], "source": "file:a", "uses": 1 });
    let read = parse::entries(&export::document(Kind::Secret, secret)).unwrap();
    assert_eq!(
        read[0].1,
        json!({ "kind": "Secret", "name": "a", "hosts": ["*"], "source": "file:a" })
    );
}

#[test]
fn diff_names_owners_and_counts_nothing_beside_a_refusal() {
    let item = |action: &str, changes: Value| json!({ "kind": "Monitor", "name": "a", "action": action, "changes": changes, "errors": [] });
    let text = |items: Value| {
        let result = json!({ "applied": false, "unchanged": 0, "items": items });
        let lines = diff::lines(&serde_json::from_value(result).unwrap(), &[]);
        lines.into_iter().map(|line| line.text).collect::<Vec<_>>()
    };
    let owner = |before: Value| item("changed", json!({ "applied_by": [before, "b"] }));
    let lines = text(json!([owner(Value::Null), owner(json!("a"))]));
    assert_eq!(lines[1], "    It was made by hand. The source b adopts it.");
    assert_eq!(lines[3], "    The source b takes it over from the source a.");
    let lines = text(json!([item("created", json!({})), item("refused", json!({}))]));
    assert_eq!(lines, ["! Monitor a", "1 refused, so nothing changes."]);
}

#[test]
fn built_in_document_gives_a_schema() {
    assert!(schema::schema().unwrap()["$defs"]["MonitorFile"]["properties"]["type"].is_object());
}
