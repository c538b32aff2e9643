//! Tests for renaming an organisation.

use http::Method;
use hyperverge_control_base::settings::Settings;
use hyperverge_test_fixtures::app::App;
use hyperverge_test_fixtures::editor::Editor;
use hyperverge_test_servers::back_ends::on_both;
use serde_json::json;

const PATH: &str = "/api/v1/organisation";

#[tokio::test]
async fn rename_updates_account_and_audit_log() {
    on_both(async |store| {
        let owner = Editor::new(store).await;
        owner.rename(PATH, " Käse & Co ").await;
        assert_eq!(owner.get("/api/v1/me").await["organisation"]["name"], "Käse & Co");
        assert_eq!(
            owner.get("/api/v1/audit-log").await["items"][0]["changes"]["name"][1],
            "Käse & Co"
        );
        for name in [" ", "a\u{0}b"] {
            owner
                .app
                .call(Method::PATCH, PATH, &owner.token, json!({ "name": name }))
                .await
                .expect(422)
                .names("name");
        }
    })
    .await;
}

#[tokio::test]
async fn rename_cannot_release_or_claim_sso_organisation_name() {
    let app = App::new().await;
    let ((_, owner), (_, other_owner)) = (app.organisation().await, app.organisation().await);
    let rename = async |token: &str, name: &str| {
        app.call(Method::PATCH, PATH, token, json!({ "name": name })).await
    };
    rename(&owner, "Shop").await.expect(200);
    let mut settings = Settings::clone(&app.shared.settings());
    settings.oidc.organisation = "shop".into();
    app.shared.set_settings(settings);
    rename(&owner, "Store").await.expect(422).names("name");
    rename(&other_owner, "SHOP").await.expect(422).names("name");
    rename(&other_owner, "Store").await.expect(200);
}
