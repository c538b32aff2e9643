//! Tests for importing URL lists in common formats.

use super::*;
use crate::tests::assert_imported;

const EXPECTED_MONITORS: &str = r#"
- { name: my-shop, title: My Shop, target: "https://a.example/x?ids=1,2" }
- { name: b-example, target: "https://b.example" }
"#;

#[test]
fn all_list_formats_produce_same_monitors() {
    for (file, text) in [
        ("a.txt", "# ours\n\nhttps://a.example/x?ids=1,2 My Shop\r\n  b.example # old\r\n"),
        ("a.txt", "My Shop\thttps://a.example/x?ids=1,2\n\tb.example"),
        ("a.csv", "Name,URL\nMy Shop,\"https://a.example/x?ids=1,2\"\n,b.example\n,\n"),
        (
            "a.csv",
            "sep=;\nOur sites;\n\n Site URL ; Site name\rhttps://a.example/x?ids=1,2;My Shop\rb.example;",
        ),
        ("a.csv", "\"https://a.example/x?ids=1,2\",My Shop\nb.example,"),
        ("a.md", "1. [My Shop](https://a.example/x?ids=1,2)\n1. b.example"),
        ("a.txt", "9)\tMy Shop: https://a.example/x?ids=1,2\n(10)\u{a0}b.example"),
        ("a.txt", "URL\n1 - My Shop https://a.example/x?ids=1,2\n2.https://b.example"),
        ("a.txt", "• My Shop https://a.example/x?ids=1,2\n- [x] b.example"),
        ("a.csv", "1;My Shop;https://a.example/x?ids=1,2\n2;;b.example"),
        ("a.cfg", "My Shop=https://a.example/x?ids=1,2\nb.example"),
        ("a.ini", "My Shop = \"https://a.example/x?ids=1,2\"\nb.example"),
        ("a.md", "- [My Shop](https://a.example/x?ids=1,2)\n- b.example"),
        (
            "a.md",
            "| Name | URL |\n|---|---|\n| My Shop | https://a.example/x?ids=1,2 |\n|| b.example |",
        ),
        (
            "a.json",
            r#"[{"name": "My Shop", "url": "https://a.example/x?ids=1,2"}, {"url": "b.example"}]"#,
        ),
    ] {
        assert_imported(&convert(text, file).expect("read"), EXPECTED_MONITORS, &[]);
    }
}

#[test]
fn csv_import_maps_columns_and_reports_errors_by_line() {
    let text = "url,interval,status,keyword,tags,owner
https://a.example,5 m,\"200, 3xx\",ok,team=shop; paid,Ada

https://b.example,1.200
https://a.example
total
https://c.example/?a=1,2,3,4,5,6,7";
    let monitors = r#"
- { name: a-example, target: "https://a.example", interval: 5m, labels: { team: shop, paid: "true" },
    expect: { status: ["200", "300-399"], body: ok } }
"#;
    let report = [
        "the header row: the column `owner`",
        "line 7: the row has more columns than the header; quote any values that contain the \
         delimiter",
        "line 4: the interval `1.200` could be a decimal or a number of thousands: write it \
         without the separator",
        "line 5: duplicate of an earlier URL",
        "line 6: expected a URL, such as https://example.com/health",
    ];
    assert_imported(&convert(text, "a.csv").expect("read"), monitors, &report);
}

#[test]
fn uptimerobot_export_keeps_types_ports_keywords_and_states() {
    let text = "ID,Type,Status,Friendly Name,URL/IP,Keyword Type,Keyword Value,Port
1,HTTP(s),Paused,old,https://a.example,,,
2,Ping,Up,router,2001:db8::1,,,0
3,Port,Down,mail,mail.example,,,25
4,Keyword,Up,wanted,https://a.example,not exists,Welcome,
5,Keyword,Up,forbidden,https://a.example,exists,Error,
6,Port,Up,portless,mail.example,,,";
    let monitors = r#"
- { name: old, target: "https://a.example", enabled: false }
- { name: router, type: icmp, target: "2001:db8::1" }
- { name: mail, type: tcp, target: "mail.example:25" }
- { name: wanted, target: "https://a.example", expect: { body: Welcome } }
- { name: forbidden, target: "https://a.example", expect: { body_without: Error } }
"#;
    let report = ["line 7: the port is missing: add a `port` column"];
    assert_imported(&convert(text, "a.csv").expect("read"), monitors, &report);
}

#[test]
fn checkmate_export_uses_milliseconds_and_json_comparisons() {
    let text = "type,name,url,interval,expectedValue,jsonPath,matchMethod,ignoreTlsErrors,isActive
http,api,https://a.example,120000,ok,db.state,equal,true,true
ping,nas,nas,15000,,,,false,false
docker,box,0a1b2c,60000,,,,false,true";
    let monitors = r#"
- { name: api, target: "https://a.example", interval: 2m, http: { verify: false },
    assert: ['string(response.json()["db"]["state"]) == "ok"'] }
- { name: nas, type: icmp, target: nas, interval: 15s, enabled: false }
"#;
    let report = ["line 4: the type `docker` is not supported"];
    assert_imported(&convert(text, "a.csv").expect("read"), monitors, &report);
}

#[test]
fn durations_follow_units_and_number_formats() {
    for (heading, cell, expected) in [
        ("Interval (sec)", "3000", Some("50m")),
        ("interval_ms", "90,000", Some("90s")),
        ("intervalMs", "9E+04", Some("90s")),
        ("Check interval in minutes", "1,5", Some("90s")),
        ("Interval [min]", "30 s", Some("30s")),
        ("Interval", "1.200,00", Some("20m")),
        ("Interval", "1\u{a0}200", Some("20m")),
        ("Interval", "00:05:00", Some("5m")),
        ("Frequency", "Every hour", Some("1h")),
        ("Interval", "1,200", None),
        ("Interval", "3000", None),
    ] {
        let imported = convert(&format!("URL;{heading}\na.example;{cell}"), "a.csv").expect("read");
        let interval = imported.monitors.first().map(|monitor| monitor.spec().interval.to_string());
        assert_eq!(interval.as_deref(), expected, "{heading}: {cell}");
    }
}

#[test]
fn url_with_side_effects_is_paused() {
    for (file, header) in [("a.txt", ""), ("a.csv", "URL\n")] {
        let text = format!("{header}https://a.example/logout\nhttps://a.example/health");
        let imported = convert(&text, file).expect("read");
        let enabled: Vec<bool> =
            imported.monitors.iter().map(|monitor| monitor.spec().enabled).collect();
        assert_eq!(enabled, [false, true], "{file}");
    }
}

#[test]
fn row_is_paused_if_it_writes_or_loses_a_setting() {
    for (heading, cell, is_active) in [
        ("Owner", "Ada", true),
        ("Type", "Blog", true),
        ("Protocol", "REST", true),
        ("Proxy", "", true),
        ("Proxy", "proxy.example", false),
        ("Method", "DELETE", false),
        ("Type", "Keyword", false),
        ("Type", "PageSpeed", false),
    ] {
        let text = format!("URL,{heading}\nhttps://a.example,{cell}");
        let imported = convert(&text, "a.csv").expect("read");
        assert_eq!(imported.monitors[0].spec().enabled, is_active, "{heading}: {cell}");
    }
}

#[test]
fn everyday_headings_are_read_and_only_lost_rows_count_as_skipped() {
    let text =
        "URL,Username,Password,Must contain,Interval,Owner\na.example,ann,pw,ok,1,Bob\ntotal";
    let imported = convert(text, "a.csv").expect("read");
    let spec = imported.monitors[0].spec();
    assert!(spec.enabled && spec.http.auth.is_some());
    assert_eq!(spec.expect.body.as_deref(), Some("ok"));
    assert!(imported.warnings()[0].1.contains("read as seconds"));
    assert_eq!(imported.summary(0), "1 monitor imported, 1 skipped");
}

#[test]
fn missing_pages_are_reported() {
    let text = r#"{"pagination": {"total": 120}, "monitors": [{"url": "a.example"}]}"#;
    assert!(convert(text, "a.json").expect("read").warnings()[0].1.contains("only 1 of 120"));
}

#[test]
fn unclosed_quote_is_rejected_instead_of_hiding_rows() {
    let error = convert("url,name\na.example,\"A\nb.example,B", "a.csv").expect_err("rejected");
    assert_eq!(error.to_string(), "line 2 has a quotation mark that is never closed");
}

#[test]
fn row_named_like_a_heading_is_not_a_header() {
    let imported = convert("server,a.example", "a.csv").expect("read");
    assert_imported(&imported, "[{ name: server, target: 'https://a.example' }]", &[]);
}

#[test]
fn certificate_check_defaults_to_the_https_port() {
    let imported = convert("Host,Type\nbücher.example,SSL", "a.csv").expect("read");
    assert_eq!(imported.monitors[0].spec().target, "xn--bcher-kva.example:443");
}
