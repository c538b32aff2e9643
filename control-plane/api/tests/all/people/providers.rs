//! Tests for the claim formats of real OIDC providers, and for the daily revalidation of SSO
//! accounts.

use crate::support::provider::{ANN, with_ann};
use crate::support::provider::{Company, OWNER, person};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::Method;
use hyperverge_control_base::clock;
use hyperverge_test_fixtures::app::App;
use serde_json::{Value, json};

#[tokio::test]
async fn claims_of_each_provider_give_a_role_or_a_clear_refusal() {
    let company = Company::new(App::new().await).await;
    let with = |name: &str, more: Value| {
        let mut claims = person(name, &["dev"]);
        let all = claims.as_object_mut().unwrap();
        all.extend(more.as_object().unwrap().clone());
        all.retain(|_, value| !value.is_null());
        claims
    };
    let thin = |name: &str| with(name, json!({ "groups": null, "email_verified": null }));
    let entra = |name: &str, more: Value| {
        let mut claims = with(name, more);
        claims["preferred_username"] = claims.as_object_mut().unwrap().remove("email").unwrap();
        claims
    };
    let overage = json!({ "groups": null, "_claim_names": { "groups": "src1" } });
    let none = Value::Null;

    for (id_token, user_info, expected) in [
        (thin("okta"), person("okta", &["dev"]), "editor"),
        (json!({ "sub": "authelia" }), person("authelia", &["dev"]), "editor"),
        (
            with("auth0", json!({ "updated_at": "2026-01-02T03:04:05.678Z" })),
            none.clone(),
            "editor",
        ),
        (
            with(
                "zitadel",
                json!({ "aud": ["hyperverge", "1"], "azp": "hyperverge", "groups": { "dev": {} } }),
            ),
            none.clone(),
            "editor",
        ),
        (with("authentik", json!({ "email_verified": false })), none.clone(), "editor"),
        (with("text", json!({ "email_verified": "true" })), none.clone(), "editor"),
        (entra("entra", json!({})), none.clone(), "editor"),
        (entra("many", overage), json!({ "sub": "many" }), "too many groups"),
        (with("a", json!({ "aud": ["hyperverge", "1"], "azp": "1" })), none.clone(), "`azp`"),
        (with("b", json!({ "aud": ["hyperverge", "1"] })), none.clone(), "`azp`"),
        (thin("c"), person("somebody-else", &["ops"]), "did not say which groups"),
        (json!({ "sub": "d", "groups": ["dev"] }), none, "no usable e-mail address"),
    ] {
        {
            let mut script = company.script();
            (script.id_token, script.user_info) = (id_token.clone(), user_info);
        }
        let found = match company.sign_in_by_script().await {
            Ok(session) => company.role(&session).await,
            Err(why) => why,
        };
        assert!(found.contains(expected), "{id_token}: {found}");
    }
}

#[tokio::test]
async fn role_by_hand_stays_without_groups() {
    let company = Company::new(App::new().await).await;
    company.configure(|oidc| {
        (oidc.groups, oidc.default_role) = (Vec::new(), "viewer".into());
        oidc.allowed_domains = vec![" @Example.com".into()];
    });
    let google =
        |domain: &str| json!({ "sub": "1", "email": ANN, "email_verified": true, "hd": domain });
    company.sign_in(google("example.org")).await.unwrap_err();
    company.sign_in(google("example.com")).await.unwrap();

    let path = company.path_of(ANN).await;
    company
        .app
        .call(Method::PATCH, &path, &company.owner, json!({ "role": "admin" }))
        .await
        .expect(204);
    let session = company.sign_in(google("example.com")).await.unwrap();
    assert_eq!(company.role(&session).await, "admin");
}

#[tokio::test]
async fn failing_provider_revokes_nothing() {
    let (company, token) = with_ann().await;
    for failure in [
        (503, json!("busy")),
        (429, json!({ "error": "slow_down" })),
        (401, json!({ "error": "invalid_client" })),
    ] {
        company.script().failure = Some(failure);
        company.next_day().await;
    }

    {
        let mut script = company.script();
        (script.failure, script.id_token, script.user_info) =
            (None, json!({ "sub": "ann" }), Value::Null);
    }
    company.next_day().await;
    assert_eq!(company.role(&token).await, "admin");
    assert_eq!(company.member(ANN).await["standing"], "unconfirmed");

    // The next check must use the rotated refresh token that the failed check received.
    company.say(person("ann", &["ops"]));
    company.next_day().await;
    assert_eq!(company.member(ANN).await["standing"], "confirmed");
    assert_eq!(company.script().refreshes, 5);
}

#[tokio::test]
async fn lost_group_ends_tokens_for_good() {
    let (company, token) = with_ann().await;
    company.sign_in(person("ann", &[])).await.unwrap_err();
    company.sign_in(person("ann", &["ops"])).await.unwrap();
    assert_eq!(company.role(&token).await, "");
}

#[tokio::test]
async fn owner_stays_when_the_provider_refuses() {
    let company = Company::new(App::new().await).await;
    company.script().refresh_token = Some("first".into());
    company.sign_in(person("owner", &["sales"])).await.unwrap();
    company.script().refresh_token = None;
    company.next_day().await;
    assert_eq!(company.role(&company.owner).await, "owner");
    assert_eq!(company.member(OWNER).await["standing"], "unconfirmed");

    company.execute("UPDATE users SET role = 'admin'").await;
    company.next_day().await;
    assert_eq!(company.role(&company.owner).await, "", "a former owner has no exception");
}

#[tokio::test]
async fn short_lived_refresh_token_is_not_used() {
    let company = Company::new(App::new().await).await;
    let claims = json!({ "exp": clock::wall().as_secs() + 1_800 }).to_string();
    company.script().refresh_token = Some(format!("e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims)));
    company.sign_in(person("ann", &["ops"])).await.unwrap();
    company.next_day().await;
    company.next_day().await;
    assert_eq!(company.script().refreshes, 0);
    assert_eq!(company.member(ANN).await["standing"], "unconfirmed");
}

#[tokio::test]
async fn refresh_token_of_another_client_is_not_used() {
    let (company, token) = with_ann().await;
    company.configure(|oidc| oidc.client_id = "another".into());
    company.next_day().await;
    assert_eq!(company.script().refreshes, 0);
    assert_eq!(company.role(&token).await, "admin");
}
