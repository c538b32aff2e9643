//! Tests for the claim formats of real OIDC providers, and for the daily revalidation of SSO
//! accounts.

use crate::support::provider::{OWNER_EMAIL, SsoFixture, user_claims};
use crate::support::provider::{USER_EMAIL, fixture_with_sso_admin, query_param};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::Method;
use http::header::LOCATION;
use hyperverge_control_base::clock;
use hyperverge_test_fixtures::app::TestApp;
use serde_json::{Value, json};

#[tokio::test]
async fn oidc_claims_produce_expected_role_or_error_message() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    let claims_with = |name: &str, overrides: Value| {
        let mut claims = user_claims(name, &["dev"]);
        let fields = claims.as_object_mut().unwrap();
        fields.extend(overrides.as_object().unwrap().clone());
        fields.retain(|_, value| !value.is_null());
        claims
    };
    let minimal_claims =
        |name: &str| claims_with(name, json!({ "groups": null, "email_verified": null }));
    let entra_claims = |name: &str, overrides: Value| {
        let mut claims = claims_with(name, overrides);
        claims["preferred_username"] = claims.as_object_mut().unwrap().remove("email").unwrap();
        claims
    };
    let group_overage = json!({ "groups": null, "_claim_names": { "groups": "src1" } });
    let no_user_info = Value::Null;

    for (id_token, user_info, expected) in [
        (minimal_claims("okta"), user_claims("okta", &["dev"]), "editor"),
        (json!({ "sub": "authelia" }), user_claims("authelia", &["dev"]), "editor"),
        (
            claims_with("auth0", json!({ "updated_at": "2026-01-02T03:04:05.678Z" })),
            no_user_info.clone(),
            "editor",
        ),
        (
            claims_with(
                "zitadel",
                json!({ "aud": ["hyperverge", "1"], "azp": "hyperverge", "groups": { "dev": {} } }),
            ),
            no_user_info.clone(),
            "editor",
        ),
        (
            claims_with("authentik", json!({ "email_verified": false })),
            no_user_info.clone(),
            "editor",
        ),
        (claims_with("text", json!({ "email_verified": "true" })), no_user_info.clone(), "editor"),
        (entra_claims("entra", json!({})), no_user_info.clone(), "editor"),
        (entra_claims("many", group_overage), json!({ "sub": "many" }), "too many groups"),
        (
            claims_with("a", json!({ "aud": ["hyperverge", "1"], "azp": "1" })),
            no_user_info.clone(),
            "`azp`",
        ),
        (claims_with("b", json!({ "aud": ["hyperverge", "1"] })), no_user_info.clone(), "`azp`"),
        (minimal_claims("c"), user_claims("somebody-else", &["ops"]), "did not return your groups"),
        (
            json!({ "sub": "d", "groups": ["dev"] }),
            no_user_info,
            "did not return a valid email address",
        ),
    ] {
        {
            let mut mock_provider = fixture.provider();
            (mock_provider.id_token, mock_provider.user_info) = (id_token.clone(), user_info);
        }
        let outcome = match fixture.sign_in_with_current_claims().await {
            Ok(session) => fixture.role(&session).await,
            Err(error) => error,
        };
        assert!(outcome.contains(expected), "{id_token}: {outcome}");
    }
}

/// Signs in, returning each of `results` in turn. Returns the extra scope and the prompt of each
/// authorisation request, followed by the final redirect.
async fn sign_in_steps(fixture: &SsoFixture, results: &[&str]) -> Vec<String> {
    let mut response = fixture.app.get("/api/v1/auth/oidc/begin", "").await;
    let mut steps = Vec::new();
    for result in results {
        let url = response.headers[LOCATION].to_str().expect("a URL");
        let scope = query_param(url, "scope").expect("a redirect to the provider");
        let prompt = query_param(url, "prompt").unwrap_or_default();
        steps.push(format!("{} {prompt}", scope.replace("openid email profile", "")).trim().into());
        response = fixture.call_back(url, &response.headers, result).await;
    }
    steps.push(response.headers[LOCATION].to_str().expect("a URL").to_owned());
    steps
}

#[tokio::test]
async fn sign_in_requests_refresh_token_whenever_provider_offers_one() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    fixture.set_claims(user_claims("ann", &["ops"]));
    let steps = async |results: &[&str]| sign_in_steps(&fixture, results).await;
    assert_eq!(steps(&["code=c"]).await, ["", "/ui/"]);

    fixture.provider().scopes_supported = vec!["openid", "offline_access"];
    assert_eq!(steps(&["error=invalid_scope", "code=c"]).await, ["offline_access", "", "/ui/"]);
    fixture.provider().code_error = Some("not_allowed");
    assert_eq!(steps(&["code=c", "code=c"]).await, ["offline_access", "", "/ui/"]);
    let with_consent = ["offline_access", "offline_access consent", "/ui/"];
    assert_eq!(steps(&["code=c", "code=c"]).await, with_consent);
    assert!(steps(&["code=c", "error=access_denied"]).await[2].contains("refused"));

    // Once a token is stored, there is no need for another consent prompt.
    for token in [Some("first".to_owned()), None] {
        fixture.provider().refresh_token = token;
        assert_eq!(steps(&["code=c"]).await, ["offline_access", "/ui/"]);
    }
    fixture.configure(|oidc| oidc.offline_access = false);
    assert_eq!(steps(&["code=c"]).await, ["", "/ui/"]);
}

#[tokio::test]
async fn manually_assigned_role_is_kept_without_group_mapping() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    fixture.configure(|oidc| {
        (oidc.groups, oidc.default_role) = (Vec::new(), "viewer".into());
        oidc.allowed_domains = vec![" @Example.com".into()];
    });
    let google_claims = |domain: &str| json!({ "sub": "1", "email": USER_EMAIL, "email_verified": true, "hd": domain });
    fixture.sign_in(google_claims("example.org")).await.unwrap_err();
    fixture.sign_in(google_claims("example.com")).await.unwrap();

    let path = fixture.user_path(USER_EMAIL).await;
    fixture
        .app
        .request(Method::PATCH, &path, &fixture.owner_token, json!({ "role": "admin" }))
        .await
        .assert_status(204);
    let session = fixture.sign_in(google_claims("example.com")).await.unwrap();
    assert_eq!(fixture.role(&session).await, "admin");
}

#[tokio::test]
async fn sso_provider_errors_do_not_revoke_access() {
    let (fixture, token) = fixture_with_sso_admin().await;
    for failure in [
        (503, json!("busy")),
        (429, json!({ "error": "slow_down" })),
        (401, json!({ "error": "invalid_client" })),
    ] {
        fixture.provider().refresh_error = Some(failure);
        fixture.run_daily_check().await;
    }

    {
        let mut mock_provider = fixture.provider();
        (mock_provider.refresh_error, mock_provider.id_token, mock_provider.user_info) =
            (None, json!({ "sub": "ann" }), Value::Null);
    }
    fixture.run_daily_check().await;
    assert_eq!(fixture.role(&token).await, "admin");
    assert_eq!(fixture.get_user(USER_EMAIL).await["standing"], "unconfirmed");

    // The next check must use the rotated refresh token that the failed check received.
    fixture.set_claims(user_claims("ann", &["ops"]));
    fixture.run_daily_check().await;
    assert_eq!(fixture.get_user(USER_EMAIL).await["standing"], "confirmed");
    assert_eq!(fixture.provider().refresh_count, 5);
}

#[tokio::test]
async fn removal_from_sso_group_permanently_revokes_api_tokens() {
    let (fixture, token) = fixture_with_sso_admin().await;
    fixture.sign_in(user_claims("ann", &[])).await.unwrap_err();
    fixture.sign_in(user_claims("ann", &["ops"])).await.unwrap();
    assert_eq!(fixture.role(&token).await, "");
}

#[tokio::test]
async fn owner_keeps_access_when_sso_provider_rejects_token_refresh() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    fixture.provider().refresh_token = Some("first".into());
    fixture.sign_in(user_claims("owner", &["sales"])).await.unwrap();
    fixture.provider().refresh_token = None;
    fixture.run_daily_check().await;
    assert_eq!(fixture.role(&fixture.owner_token).await, "owner");
    assert_eq!(fixture.get_user(OWNER_EMAIL).await["standing"], "unconfirmed");

    fixture.execute("UPDATE users SET role = 'admin'").await;
    fixture.run_daily_check().await;
    assert_eq!(fixture.role(&fixture.owner_token).await, "", "a former owner has no exception");
}

#[tokio::test]
async fn daily_sso_check_skips_short_lived_refresh_tokens() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    let claims = json!({ "exp": clock::wall().as_secs() + 1_800 }).to_string();
    fixture.provider().refresh_token = Some(format!("e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims)));
    fixture.sign_in(user_claims("ann", &["ops"])).await.unwrap();
    fixture.run_daily_check().await;
    fixture.run_daily_check().await;
    assert_eq!(fixture.provider().refresh_count, 0);
    assert_eq!(fixture.get_user(USER_EMAIL).await["standing"], "unconfirmed");
}

#[tokio::test]
async fn refresh_token_is_not_used_after_client_id_change() {
    let (fixture, token) = fixture_with_sso_admin().await;
    fixture.configure(|oidc| oidc.client_id = "another".into());
    fixture.run_daily_check().await;
    assert_eq!(fixture.provider().refresh_count, 0);
    assert_eq!(fixture.role(&token).await, "admin");
}

#[tokio::test]
async fn sso_groups_add_and_remove_teams_but_keep_assigned_ones() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    fixture.configure(|oidc| oidc.teams = vec!["cn=pay=payments".into(), "find=search".into()]);
    fixture.provider().refresh_token = Some("first".into());
    let session = fixture.sign_in(user_claims("ann", &["cn=pay", "find"])).await.unwrap();
    let teams = async || fixture.app.get("/api/v1/me", &session).await.json()["teams"].take();
    assert_eq!(fixture.role(&session).await, "viewer");
    assert_eq!(teams().await, json!(["payments", "search"]));

    let path = fixture.user_path(USER_EMAIL).await;
    let change = json!({ "teams": ["blog"] });
    fixture
        .app
        .request(Method::PATCH, &path, &fixture.owner_token, change)
        .await
        .assert_status(204);
    fixture.set_claims(user_claims("ann", &["find"]));
    fixture.run_daily_check().await;
    assert_eq!(teams().await, json!(["blog", "search"]));

    fixture.sign_in(user_claims("ann", &["other"])).await.unwrap_err();
    fixture.app.get("/api/v1/me", &session).await.assert_status(401);
}
