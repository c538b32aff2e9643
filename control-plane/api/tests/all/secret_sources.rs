//! Tests for file-backed secrets, covering path restrictions, refreshes and the incident opened
//! when a refresh fails.

use super::named_secrets::{PATH, Team};
use hyperverge_control_base::settings::Settings;
use hyperverge_control_scheduler::secrets::run_once;
use hyperverge_control_store::params;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::{Value, json};
use std::fs;
use std::path::Path;

fn allow(team: &Team, folder: &Path) {
    let mut settings = Settings::clone(&team.app.shared.settings());
    settings.secrets.allow = vec![format!("{}=file:{}", team.organisation, folder.display())];
    team.app.shared.set_settings(settings);
}

fn secret(file: &Path) -> Value {
    json!({ "name": "SHOP_TOKEN", "hosts": ["api.test"], "source": format!("file:{}", file.display()) })
}

#[tokio::test]
async fn organisation_reads_only_its_own_paths() {
    on_both(async |store| {
        let (team, root) = (Team::new(store).await, tempfile::tempdir().unwrap());
        let (own, other) = (root.path().join("own"), root.path().join("other"));
        fs::create_dir(&own).unwrap();
        fs::write(own.join("token"), "a").unwrap();
        fs::write(&other, "b").unwrap();
        std::os::unix::fs::symlink(&other, own.join("link")).unwrap();
        allow(&team, &own);

        let create = async |token: &str, file: &Path| {
            team.app.post("/api/v1/secrets", token, secret(file)).await
        };
        for file in
            [other, own.join("../other"), own.join("link"), own.join("missing"), own.clone()]
        {
            create(&team.admin, &file).await.expect(422).names("source");
        }

        let (_, stranger) = team.app.organisation().await;
        create(&stranger, &own.join("token")).await.expect(422).names("source");
        create(&team.admin, &own.join("token")).await.expect(201);
        team.patch(PATH, &team.editor, json!({ "source": null })).await.expect(403);
        team.patch(PATH, &team.editor, json!({ "value": "c" })).await.expect(422).names("value");
    })
    .await;
}

#[tokio::test]
async fn last_value_stays_while_the_source_is_away() {
    on_both(async |store| {
        let (team, folder) = (Team::new(store).await, tempfile::tempdir().unwrap());
        let (file, shared) = (folder.path().join("token"), &team.app.shared);
        fs::write(&file, "first\n").unwrap();
        allow(&team, folder.path());
        team.app.post("/api/v1/secrets", &team.admin, secret(&file)).await.expect(201);
        let id = team.monitor("orders").await;
        let incidents = async || {
            run_once(shared).await.unwrap();
            team.app.get("/api/v1/incidents", &team.editor).await.json()["items"].clone()
        };

        fs::write(&file, "two\nlines").unwrap();
        assert_eq!(incidents().await, json!([]));
        let failure = team.app.get(PATH, &team.editor).await.json()["failure"].to_string();
        assert!(failure.contains("does not suit the monitor orders"), "{failure}");

        fs::remove_file(&file).unwrap();
        let mut tx = shared.store.begin().await.unwrap();
        tx.execute("UPDATE secrets SET failing_since = failing_since - 300000", params![])
            .await
            .unwrap();
        tx.commit().await.unwrap();
        for _ in 0..2 {
            let open = incidents().await;
            assert_eq!(
                (open.as_array().unwrap().len(), &open[0]["severity"]),
                (1, &json!("warning"))
            );
            assert!(open[0]["summary"].as_str().unwrap().contains("SHOP_TOKEN"), "{open}");
        }
        assert_eq!(team.assigned(id).await, (1, json!("first")));
        team.patch(PATH, &team.admin, json!({ "name": "shop_token" })).await.expect(200);
        assert!(incidents().await[0]["summary"].as_str().unwrap().contains("shop_token"));

        fs::write(&file, "second").unwrap();
        assert!(incidents().await[0]["resolved_at"].is_string());
        assert_eq!(team.assigned(id).await, (2, json!("second")));
    })
    .await;
}
