//! Tests for auditing sign-ins and exporting the audit log.

use crate::support::people::sign_in;
use crate::support::provider::{OWNER_EMAIL, SsoFixture};
use hyperverge_control_store::audit::{self, Author};
use hyperverge_control_store::limits::MAX_AUDITED_REJECTIONS_PER_HOUR;
use hyperverge_test_fixtures::app::TestApp;
use serde_json::Value;
use std::net::IpAddr;

#[tokio::test]
async fn audit_log_records_sign_ins_and_limits_failed_attempt_entries() {
    let fixture = SsoFixture::new(TestApp::new().await).await;
    sign_in(&fixture.app, OWNER_EMAIL, "not the password", "").await.assert_status(401);
    let expected = [
        format!("{OWNER_EMAIL} signed in {OWNER_EMAIL}"),
        format!("{OWNER_EMAIL} was refused {OWNER_EMAIL}"),
    ];
    assert_eq!(fixture.audit_log().await, expected);
    for _ in 0..=MAX_AUDITED_REJECTIONS_PER_HOUR {
        fixture.sign_in(crate::support::provider::user_claims("eve", &[])).await.unwrap_err();
    }
    let failure_count =
        fixture.audit_log().await.iter().filter(|line| line.starts_with("eve")).count();
    assert_eq!(i64::try_from(failure_count), Ok(MAX_AUDITED_REJECTIONS_PER_HOUR));
}

#[tokio::test]
async fn large_audit_log_export_includes_each_entry_once() {
    let app = TestApp::new().await;
    let (organisation, owner) = app.create_organisation().await;
    let mut tx = app.shared.store.begin().await.unwrap();
    for number in 0..450 {
        let author = Author::unauthenticated(
            organisation,
            number.to_string(),
            IpAddr::from([192, 0, 2, 1]).into(),
        );
        audit::record_rejected_sign_in(&mut tx, &author, audit::Diff::default()).await.unwrap();
    }
    tx.commit().await.unwrap();

    let text = app.get("/api/v1/audit-log/export", &owner).await.assert_status(200).text;
    let parse_actor = |line: &str| {
        serde_json::from_str::<Value>(line).unwrap()["actor"].as_str()?.parse::<u32>().ok()
    };
    assert!(text.lines().filter_map(parse_actor).eq((0..450_u32).rev()));
}
