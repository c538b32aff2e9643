//! Tests for uptime reports and manual corrections.

use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::compaction;
use hyperverge_control_store::Store;
use hyperverge_test_fixtures::checked::{Checked, STEP_MS};
use hyperverge_test_fixtures::editor::{HOUR_MS, page};
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};

/// Sets up 100 hours of history in which `cart` is down during hours 10 and 11, and has no data for
/// the last 20 hours. Returns the fixture, the start time and a query string for the period.
async fn with_outage(store: Store) -> (Checked, Timestamp, String) {
    let checked = Checked::new(store).await;
    let start = checked.now().await.floor(24 * HOUR_MS) - 6 * 24 * HOUR_MS + HOUR_MS;
    let verdicts = [(-5, "up"), (10, "down"), (12, "up"), (80, "unknown")];
    checked.record(0, &verdicts.map(|(hour, verdict)| (start + hour * HOUR_MS, verdict))).await;
    checked.record(2, &[(start, "up")]).await;
    (checked, start, format!("from={start}&to={}", start + 100 * HOUR_MS))
}

#[tokio::test]
async fn report_stays_after_rename_relabel_and_deletion() {
    on_both(async |store| {
        let (checked, start, period) = with_outage(store).await;
        for team in ["shop", "docs"] {
            checked
                .call(
                    "POST objectives",
                    json!({ "name": team, "labels": { "team": team }, "target": 99 }),
                    201,
                )
                .await;
        }

        let path = format!("reports?{period}&label=team:shop");
        let before = checked.get(&path).await;
        let (total, objectives) = (&before["total"], &before["objectives"]);
        assert_eq!(
            json!([total["monitors"], total["time"]["uptime"], total["time"]["unknown"]]),
            json!([1, 0.975, 72_000.0])
        );
        assert_eq!(total["mean_seconds_to_recover"], 7_200.0);
        assert_eq!(
            json!([objectives[0]["budget"]["status"], objectives[1]]),
            json!(["missed", null])
        );
        assert_eq!(before["labels"][0]["figures"], *total);
        let page = checked.call(&format!("GET {path}&format=html"), Value::Null, 200).await;
        assert!(page.contains("judged on 3d 8h of 4d 4h"), "{page}");

        checked
            .call(
                "PATCH monitors/cart",
                json!({ "name": "basket", "labels": { "team": "docs" } }),
                200,
            )
            .await;
        checked.call("PATCH monitors/wiki", json!({ "labels": { "team": "shop" } }), 200).await;
        checked.call("DELETE monitors/basket", Value::Null, 204).await;
        let mut after = checked.get(&path).await;
        assert!(after["monitors"][0]["deleted_at"].take().is_string());
        assert_eq!(after, before);

        // Each monitor has had both labels at some point, but the `docs` SLO is excluded because it
        // covers different periods from this report.
        let present = checked.get(&format!("reports?from={start}&to=now&label=team:shop")).await;
        assert_eq!(
            json!([present["objectives"][0]["name"], present["objectives"][1]]),
            json!(["shop", null])
        );
    })
    .await;
}

#[tokio::test]
async fn checks_at_the_edges_count_alike_before_and_after_packing() {
    on_both(async |store| {
        let (mut checked, start, period) = with_outage(store).await;
        for (hour, slow) in [(0, &[][..]), (50, &[]), (100, &[0])] {
            checked.next_at = start + hour * HOUR_MS - 3 * STEP_MS;
            checked.slow(10, slow, &[0]).await;
        }

        for _ in 0..2 {
            let report = checked.get(&format!("reports?{period}&monitor=cart")).await;
            let checks = &report["total"]["checks"];
            assert_eq!(checks["total"], 3 * (7 + 10 + 3));
            for (quantile, ms) in [("p95_ms", 100.0), ("p99_ms", 2_620.0)] {
                assert!((checks[quantile].as_f64().unwrap() / ms - 1.0).abs() < 0.02, "{checks}");
            }

            let mut tx = checked.scene.begin().await;
            tx.execute("UPDATE series SET compacted_at = 0", Vec::new()).await.unwrap();
            tx.commit().await.unwrap();
            compaction::run_once(&checked.app.shared, ProcessId::nil(), &Default::default())
                .await
                .unwrap();
        }
        assert_eq!(checked.app.shared.metrics.results_compacted_total.get(), 270);
    })
    .await;
}

#[tokio::test]
async fn corrections_show_everywhere_beside_the_measured_figure() {
    on_both(async |store| {
        let (checked, start, period) = with_outage(store).await;
        checked.call("POST status-pages", page(&["cart"]), 201).await;
        for (kind, from, to) in [("exclude", 0, 41), ("outage", 90, 101)] {
            let correction = json!({ "kind": kind, "labels": { "team": "shop" }, "reason": "<i>why",
                "starts_at": start + from * HOUR_MS, "ends_at": start + to * HOUR_MS });
            checked.call("POST corrections", correction, 201).await;
        }
        checked.call("PATCH monitors/cart", json!({ "name": "basket", "labels": null }), 200).await;

        let path = format!("history?{period}&monitor={}", checked.monitors[0]);
        let history = checked.get(&path).await["items"][0].take();
        assert_eq!(
            json!([history["time"]["uptime"], history["measured"]["time"]["uptime"]]),
            json!([0.795_918, 0.975])
        );

        let report = checked.get(&format!("reports?{period}&monitor=basket")).await;
        assert_eq!(
            (&report["total"]["time"], &report["total"]["measured"]),
            (&history["time"], &history["measured"]["time"])
        );
        let outages = report["outages"]
            .as_array()
            .unwrap()
            .iter()
            .map(|it| json!([it["counted_seconds"], it["added"]]));
        assert_eq!(Value::from_iter(outages), json!([[0.0, false], [36_000.0, true]]));

        let page = checked.app.get("/status/store", "").await.expect(200).text;
        for shown in ["80.00%", "Measured uptime: 97.64%", "&lt;i&gt;why"] {
            assert!(page.contains(shown), "{shown} is missing in {page}");
        }

        for one in history["corrections"].as_array().unwrap() {
            checked
                .call(
                    &format!("DELETE corrections/{}", one["id"].as_str().unwrap()),
                    Value::Null,
                    204,
                )
                .await;
        }
        assert_eq!(checked.get(&path).await["items"][0]["time"], history["measured"]["time"]);
        let log = checked.get("audit-log?kind=correction&subject=%3Ci%3Ewhy").await;
        assert_eq!(log["items"].as_array().unwrap().len(), 4);
    })
    .await;
}

#[tokio::test]
async fn text_stays_text_and_public_report_has_no_internal_name() {
    on_both(async |store| {
        let (checked, start, _) = with_outage(store).await;
        let text = "=1+1,\"<script>";
        checked.call("PATCH monitors/cart", json!({ "title": text, "labels": { "tier": text } }), 200).await;
        checked.call("POST objectives", json!({ "name": "cart-up", "title": text, "monitors": ["cart"], "target": 99 }), 201).await;
        let correction = json!({ "kind": "outage", "monitors": ["wiki"], "reason": text, "starts_at": start, "ends_at": start + TimeDelta::from_millis(1) });
        checked.call("POST corrections", correction, 201).await;

        let tables = ["monitors", "labels", "regions", "objectives", "outages", "corrections"];
        let tables = tables.map(|table| (format!("csv&table={table}"), "\"'=1+1,\"\"<script>\""));
        let others = [("html".to_owned(), "=1+1,&quot;&lt;script&gt;"), ("json".to_owned(), "=1+1,\\\"<script>")];
        for (format, escaped) in tables.into_iter().chain(others) {
            let request = format!("GET reports?from={start}&public=true&group_by=tier&format={format}");
            let report = checked.call(&request, Value::Null, 200).await;
            assert!(report.contains(escaped), "{format}: {report}");
            for hidden in ["=1+1", "cart", "wiki", "eu-west", ".example", "team"] {
                assert!(!report.replace(escaped, "").contains(hidden), "{format} has {hidden}: {report}");
            }
        }
    })
    .await;
}
