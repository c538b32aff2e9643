//! Tests for importing files uploaded from other monitoring tools.

use base64::prelude::{BASE64_STANDARD, Engine};
use hyperverge_test_fixtures::app::App;
use serde_json::{Value, json};
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode};
use sqlx::{Connection, SqliteConnection};

const PATH: &str = "/api/v1/imports";

fn file(name: &str, content: impl AsRef<[u8]>) -> Value {
    json!({ "name": name, "content": BASE64_STANDARD.encode(content) })
}

fn upload(format: &str, content: impl AsRef<[u8]>) -> Value {
    json!({ "format": format, "files": [file("upload", content)] })
}

async fn database(sql: &'static str) -> Vec<u8> {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("kuma.db");
    let options = SqliteConnectOptions::new().filename(&path).create_if_missing(true);
    let options = options.journal_mode(SqliteJournalMode::Wal);
    let mut connection = SqliteConnection::connect_with(&options).await.unwrap();
    sqlx::raw_sql(sql).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
    std::fs::read(path).unwrap()
}

#[tokio::test]
async fn uploads_give_resources_that_apply() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let kuma =
        "CREATE TABLE monitor AS SELECT 1 id, 'Shop' name, 'http' type, 'https://a.example/x' url";
    let openapi = "{openapi: 3.0.0, servers: [{url: 'https://a.example'}], paths: {/x: {get: {responses: {}}}}}";
    for body in [
        upload("uptime-kuma", database(kuma).await),
        upload("uptime-kuma", r#"[{"name": "a", "type": "http", "url": "https://a.example/x"}]"#),
        upload("gatus", "endpoints: [{name: b, url: 'https://a.example/x'}]"),
        upload("openstatus", "c: {kind: http, request: {url: 'https://a.example/x'}}"),
        upload("openapi", openapi),
    ] {
        let result = app.post(PATH, &owner, body).await.expect(200).json();
        assert_eq!(result["resources"][0]["target"], "https://a.example/x", "{result}");
        let wanted = json!({ "source": "import", "resources": result["resources"] });
        let applied = app.post("/api/v1/apply", &owner, wanted).await.expect(200).json();
        assert_eq!(applied["items"][0]["action"], "created", "{applied}");
    }
}

#[tokio::test]
async fn files_and_variables_come_from_the_request_and_never_from_the_server() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    let convert =
        async |body: &Value| app.post(PATH, &owner, body.clone()).await.expect(200).json();
    let mut body = upload("gatus", "endpoints: [{name: a, url: 'https://a.example/${PATH}'}]");
    assert_eq!(convert(&body).await["variables"], json!(["PATH"]));
    body["variables"] = json!({ "PATH": "cart" });
    assert_eq!(convert(&body).await["resources"][0]["target"], "https://a.example/cart");

    let folder = tempfile::tempdir().unwrap();
    let (path, targets) =
        (folder.path().join("targets.json"), r#"[{"targets": ["https://a.example/x"]}]"#);
    std::fs::write(&path, targets).unwrap();
    let jobs = json!({ "scrape_configs": [{ "job_name": "web", "params": { "module": "a" }, "file_sd_configs": [{ "files": [path] }] }] });
    let mut files = vec![
        file("blackbox.yml", "modules: {a: {prober: http}}"),
        file("prometheus.yml", jobs.to_string()),
    ];
    let result = convert(&json!({ "format": "blackbox", "files": files })).await;
    assert_eq!(result["resources"], json!([]));
    assert!(result["left_out"].to_string().contains("upload it too"), "{result}");
    files.push(file("targets.json", targets));
    let result = convert(&json!({ "format": "blackbox", "files": files })).await;
    assert_eq!(result["resources"][0]["target"], "https://a.example/x", "{result}");
}

#[tokio::test]
async fn broken_and_oversized_files_are_refused() {
    let app = App::new().await;
    let (_, owner) = app.organisation().await;
    // Inflate the report, which repeats the monitor's name for every unknown option.
    let mut repeating: Value = (0..2_000).map(|key| (format!("x{key}"), "a")).collect();
    repeating["name"] = json!("a".repeat(20_000));
    repeating["url"] = json!("https://a.example");
    repeating["type"] = json!("http");

    for body in [
        upload("uptime-kuma", repeating.to_string()),
        upload("gatus", "a: ["),
        upload("gatus", format!("[{}0]", "0,".repeat(500_000))),
        upload("openapi", "{}"),
        upload("uptime-kuma", "SQLite format 3"),
        upload("uptime-kuma", database("CREATE VIEW monitor AS SELECT 1 id").await),
        upload("uptime-kuma", database("CREATE TABLE monitor (id, name AS (id + 1))").await),
    ] {
        app.post(PATH, &owner, body).await.expect(422).names("files");
    }
}
