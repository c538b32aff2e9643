//! Tests that a restore doesn't revive credentials that were revoked after the backup.

use crate::support::client::{Client, PASSWORD, TestSite, credentials};
use crate::support::program::TestInstallation;
use serde_json::{Value, json};

const OWNER: &str = "owner@acme.example";
const NEW_PASSWORD: &str = "another long pass phrase";

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

/// Creates an account and returns its path.
fn create_user(owner: &Client, email: &str, role: &str) -> String {
    let invitation = owner.post("/api/v1/people", &json!({ "email": email, "role": role })).json();
    let (_, token) = text(&invitation["invitation"]).split_once('#').expect("a token");
    owner.post("/api/v1/auth/join", &json!({ "token": token, "password": PASSWORD })).json();
    let account = owner.sign_in(email).get("/api/v1/me").json();
    format!("/api/v1/people/{}", text(&account["id"]))
}

fn change(client: &Client, method: &str, path: &str, body: &Value) {
    let response = client.send(method, path, body.to_string().as_bytes());
    assert!(response.status < 300, "{method} {path}: {response:?}");
}

#[test]
fn restore_carries_over_revocations_or_lists_credentials() {
    let site = TestSite::new();
    let installation = &site.installation;
    let server = site.serve(&[]);
    let owner = site.create_organisation(&server, "acme");
    let ann = create_user(&owner, "ann@example.com", "admin");
    let ben = create_user(&owner, "ben@example.com", "admin");
    let create_token = |client: &Client, name: &str| {
        client.post("/api/v1/api-tokens", &json!({ "name": name, "role": "admin" })).json()
    };
    let leaked = create_token(&owner, "leaked");
    let deploy = create_token(&owner.sign_in("ann@example.com"), "deploy");
    let old_ping_path = owner.create_heartbeat_monitor();
    let backup = installation.path_to("backup");
    installation.run_ok(&["backup", &backup]);

    let none = Value::Null;
    change(&owner, "DELETE", &format!("/api/v1/api-tokens/{}", text(&leaked["id"])), &none);
    change(&owner, "POST", &format!("/api/v1/api-tokens/{}/take-over", text(&deploy["id"])), &none);
    change(&owner, "DELETE", &ann, &none);
    change(&owner, "PATCH", &ben, &json!({ "role": "viewer" }));
    let new_ping = owner.post("/api/v1/monitors/backup/heartbeat/rotate-key", &none).json();
    let passwords = json!({ "old": PASSWORD, "new": NEW_PASSWORD });
    change(&owner, "POST", "/api/v1/me/password", &passwords);
    drop(server);
    installation.run_ok(&["rotate-wrapping-key"]);

    // The second restore replaces the result of the first.
    for _ in 0..2 {
        let output = installation.run_ok(&["restore", "--replace", &backup]).stdout;
        assert!(output.contains("  removed user ann@example.com\n"), "{output}");
        assert!(!output.contains("These credentials are valid"), "{output}");
    }
    let server = site.serve(&[]);
    let client = server.client();
    let pipeline = client.with_token(text(&deploy["token"]));
    let heartbeat = pipeline.get("/api/v1/monitors/backup/heartbeat").json();
    let ping_path = |url: &Value| text(url).parse::<url::Url>().unwrap().path().to_owned();
    assert_eq!(ping_path(&heartbeat["url"]), ping_path(&new_ping["url"]));
    assert_eq!(client.get(&ping_path(&new_ping["url"])).status, 200);
    assert_eq!(client.get(&old_ping_path).status, 404);
    assert_eq!(client.with_token(text(&leaked["token"])).get("/api/v1/me").status, 401);
    assert_eq!(client.sign_in("ben@example.com").get("/api/v1/me").json()["role"], "viewer");
    client.post("/auth/login", &json!({ "email": OWNER, "password": NEW_PASSWORD })).json();
    for email in [OWNER, "ann@example.com"] {
        assert_eq!(client.post("/auth/login", &credentials(email)).status, 401, "{email}");
    }
    drop(server);

    let other_host = TestInstallation::new();
    let previous = installation.path_to("cp.db");
    let output = other_host.run_ok(&["restore", "--previous-database", &previous, &backup]).stdout;
    assert!(output.contains("  revoked API token leaked\n"), "{output}");

    std::fs::write(other_host.path().join("cp.db"), [0x5a; 8_192]).unwrap();
    for output in [
        other_host.run_ok(&["restore", "--replace", &backup]).stdout,
        TestInstallation::new().run_ok(&["restore", &backup]).stdout,
        installation.run_ok(&["restore", "--replace", "--ignore-revocations", &backup]).stdout,
    ] {
        for line in [
            "user ann@example.com (admin)",
            "API token leaked (admin)",
            "ping URL of monitor backup",
        ] {
            assert!(output.contains(&format!("\n  {line}\n")), "{line}: {output}");
        }
    }
}
