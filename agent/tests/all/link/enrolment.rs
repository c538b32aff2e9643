//! Tests that a token enrols an agent only with the control plane that issued it.

use crate::link::agent::TestHost;
use crate::link::control_plane::MockControlPlane;
use ed25519_dalek::SigningKey;
use hyperverge_agent::enroll::{self, EnrollError};
use hyperverge_agent::link::connect::ConnectError;
use hyperverge_agent::{app, doctor, identity};
use hyperverge_protocol::wire::RefusalCode;
use sha2::{Digest, Sha256};
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

#[tokio::test]
async fn enrolment_registers_agent_key_and_pins_server_key() {
    let server = MockControlPlane::start();
    let host = TestHost::new();
    let token = server.token(&server.link_key);
    let outcome = enroll::enroll(&host.config, &token).await.expect("enrolled");
    assert_eq!(outcome.region, "eu-test");
    let retry = enroll::enroll(&host.config, &token).await.expect("a retry is answered the same");
    assert_eq!(retry.agent_id, outcome.agent_id);

    let id = Sha256::digest(host.key().verifying_key().as_bytes()).to_vec();
    assert_eq!(server.state().enrolled_ids, [id.clone(), id]);
    let enrollment = identity::load_enrollment(&host.config.state_dir, &host.key().into())
        .expect("readable")
        .expect("there");
    assert_eq!(enrollment.pinned_keys, [server.link_key.verifying_key()]);
    assert_eq!(failed_diagnostics(&host).await, [""; 0]);
}

#[tokio::test]
async fn enrol_command_accepts_both_spellings() {
    for spelling in ["enroll", "enrol"] {
        let server = MockControlPlane::start();
        let host = TestHost::new();
        let status = host.subcommand(spelling).arg(server.token(&server.link_key)).status().await;
        assert!(status.expect("starts").success(), "{spelling}");
        assert_eq!(server.state().enrolled_ids.len(), 1, "{spelling}");
    }
}

#[tokio::test]
async fn enrolment_rejects_server_with_wrong_key() {
    let server = MockControlPlane::start();
    let host = TestHost::new();
    let token = server.token(&SigningKey::from_bytes(&[99; 32]));
    let error = enroll::enroll(&host.config, &token).await.expect_err("not the one we trust");
    assert!(
        matches!(error, EnrollError::PinMismatch(ConnectError::PinMismatch { .. })),
        "{error:?}"
    );
    assert!(server.state().enrolled_ids.is_empty(), "the secret was not shown");
    let unenrolled_run =
        app::run(&host.config, Arc::new(crate::link::agent::FakeProber), CancellationToken::new());
    assert!(unenrolled_run.await.expect_err("not enrolled").to_string().contains("enroll TOKEN"));
}

#[tokio::test]
async fn enrolment_error_includes_rejection_reason() {
    let server = MockControlPlane::start();
    server.state().reject_enroll_with = Some(RefusalCode::TokenUsed);
    let host = TestHost::new();
    let error = enroll::enroll(&host.config, &server.token(&server.link_key)).await;
    let EnrollError::Rejected(message) = error.expect_err("used") else { panic!("a refusal") };
    assert!(message.contains("TOKEN_USED"), "{message}");
    let malformed_result = enroll::enroll(&host.config, "hvt1_garbage").await;
    assert!(matches!(malformed_result, Err(EnrollError::Token(_))));
}

/// Returns the names of the `doctor` diagnostics that fail. The ping permission is ignored, because
/// not every test machine grants it.
async fn failed_diagnostics(host: &TestHost) -> Vec<&'static str> {
    let findings = doctor::diagnose(&host.config).await;
    findings
        .into_iter()
        .filter(|finding| finding.status == doctor::FindingStatus::Fail && finding.layer != "ping")
        .map(|finding| finding.layer)
        .collect()
}

#[tokio::test]
async fn doctor_command_identifies_cause_of_connection_failure() {
    let server = MockControlPlane::start();
    let host = TestHost::new();
    assert_eq!(failed_diagnostics(&host).await, ["key"]);

    enroll::enroll(&host.config, &server.token(&server.link_key)).await.expect("enrolled");
    server.state().reject_hello_with = Some(RefusalCode::Revoked);
    assert_eq!(failed_diagnostics(&host).await, ["standing"]);

    let path = host.config.state_dir.join("enrollment.json");
    let record = std::fs::read_to_string(&path).expect("there");
    let pin = hex::encode(server.link_key.verifying_key());
    let wrong_pin = hex::encode(SigningKey::from_bytes(&[99; 32]).verifying_key());
    std::fs::write(&path, record.replace(&pin, &wrong_pin)).expect("written");
    assert_eq!(failed_diagnostics(&host).await, ["pin"]);

    let unresolvable_record = record.replace(&server.address.to_string(), "no-such-host.invalid:1");
    std::fs::write(&path, unresolvable_record).expect("written");
    assert_eq!(failed_diagnostics(&host).await, ["dns"]);
}

#[test]
fn usage_error_hides_a_misplaced_token() {
    for arguments in
        [&["run", "hvt1_secret"][..], &["hvt1_secret"], &["enroll", "--once=hvt1_secret"]]
    {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_hyperverge-agent"));
        let output = command.args(arguments).output().expect("the agent runs");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{stderr}");
        assert!(stderr.contains("<TOKEN>") && !stderr.contains("hvt1_secret"), "{stderr}");
    }
}
