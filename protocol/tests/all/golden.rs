//! Golden tests that pin version 1 of the wire format between agents and the control plane.
//!
//! Agents that are never upgraded keep using this format. Each file in `golden/v1/` contains one
//! hex-encoded message, which must decode to the value below, and vice versa.
//!
//! Never modify a file that has been released. For a schema change, add a new message here and a
//! new file alongside the old ones. The failing test prints the new file's content.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use bytes::Bytes;
use ed25519_dalek::SigningKey;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::frame;
use hyperverge_protocol::wire::*;
use prost::Message;
use std::fmt::Debug;
use std::path::Path;

/// Field number 1000, which no message uses, encoded as a varint and as bytes.
const UNKNOWN_FIELDS: [&[u8]; 2] =
    [&[0xc0, 0x3e, 0x96, 0x01], &[0xc2, 0x3e, 0x03, 0x66, 0x6f, 0x6f]];

fn assert_golden<M: Message + Default + PartialEq + Debug>(name: &str, value: &M) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/v1/{name}.hex"));
    let encoded = value.encode_to_vec();
    let golden = std::fs::read_to_string(&path).unwrap_or_default();
    let golden: String = golden.split_whitespace().collect();
    assert_eq!(hex::encode(&encoded), golden, "{name}: encoded value and {}", path.display());

    let golden = hex::decode(golden).unwrap();
    assert_eq!(&M::decode(golden.as_slice()).unwrap(), value, "{name}");
    for unknown_field in UNKNOWN_FIELDS {
        for bytes in [[unknown_field, &golden].concat(), [&golden, unknown_field].concat()] {
            assert_eq!(&M::decode(bytes.as_slice()).unwrap(), value, "{name} with unknown field");
        }
    }
}

fn assert_agent_frame(name: &str, body: agent_frame::Body) {
    assert_golden(name, &AgentFrame { body: Some(body) });
}

fn assert_control_frame(name: &str, body: control_frame::Body) {
    assert_golden(name, &ControlFrame { body: Some(body) });
}

/// Returns `length` consecutive byte values, starting at `first`.
fn byte_sequence(first: u8, length: u8) -> Bytes {
    (first..first + length).collect::<Vec<_>>().into()
}

fn signing_key() -> SigningKey {
    SigningKey::from_bytes(&[42; 32])
}

fn result_batch() -> ResultBatch {
    let phases = Phases {
        resolve_us: Some(1_200),
        connect_us: Some(15_000),
        tls_us: None,
        processing_us: Some(0),
        transfer_us: Some(350),
    };
    let row = ResultRow {
        monitor_id: byte_sequence(16, 16),
        revision: 3,
        slot: 29_000_001,
        due_us: 1_764_000_000_000_000,
        started_us: 1_764_000_000_000_150,
        ended_us: 1_764_000_000_250_000,
        outcome: Outcome::Fail.into(),
        reason: "status".into(),
        phases: Some(phases),
        address: "192.0.2.7:443".into(),
        status: 503,
        certificate_expires_s: 1_780_000_000,
        message: "status 503 is not one of 200-299".into(),
        sample: Bytes::from_static(b"<h1>unavailable</h1>"),
        burst_id: byte_sequence(64, 16),
        burst_index: 1,
        redirects: 2,
        body_bytes: 20,
        details: None,
    };
    ResultBatch {
        agent_id: byte_sequence(0, 32),
        boot_id: byte_sequence(32, 16),
        lane: Lane::Live.into(),
        number: 300,
        set_version: 1_764_000_000_123,
        complete_through_ms: Some(1_764_000_000_000),
        rows: vec![row],
        missed: vec![MissedSlots {
            monitor_id: byte_sequence(16, 16),
            revision: 3,
            first_slot: 28_999_990,
            last_slot: 29_000_000,
            reason: MissedReason::Overload.into(),
        }],
        redacted: false,
        undated: true,
    }
}

fn assignment_set() -> AssignmentSet {
    AssignmentSet {
        agent_id: byte_sequence(0, 32),
        version: 1_764_000_000_123,
        issued_ms: 1_764_000_000_000,
        lifetime_ms: 86_400_000,
        region: "eu-west".into(),
        part_hashes: vec![byte_sequence(0, 32), byte_sequence(32, 32)],
        assignment_keys: Vec::new(),
    }
}

fn sample_confirmation_request() -> BurstOrder {
    BurstOrder {
        agent_id: byte_sequence(0, 32),
        burst_id: byte_sequence(64, 16),
        monitor_id: byte_sequence(16, 16),
        revision: 3,
        failures: 2,
        asked_ms: 1_764_000_000_000,
        expires_ms: 1_764_000_037_000,
    }
}

fn sample_test_run_request() -> TrialOrder {
    TrialOrder {
        agent_id: byte_sequence(0, 32),
        trial_id: byte_sequence(64, 16),
        region: "eu-west".into(),
        spec_json: Bytes::from_static(br#"{"name":"checkout"}"#),
        traceparent: false,
        expires_ms: 1_764_000_013_000,
        preview: false,
    }
}

#[test]
fn agent_frames_match_golden_files() {
    let row = ResultRow { monitor_id: byte_sequence(64, 16), status: 200, ..ResultRow::default() };
    let response = TrialAnswer {
        trial_id: byte_sequence(64, 16),
        row: row.encode_to_vec().into(),
        preview: None,
    };
    assert_agent_frame("agent_trial", agent_frame::Body::Trial(response));
    assert_agent_frame(
        "agent_enroll",
        agent_frame::Body::Enroll(EnrollRequest {
            token_secret: byte_sequence(0, 32),
            host_name: "probe-1".into(),
            version: "0.1.0".into(),
        }),
    );
    assert_agent_frame(
        "agent_hello",
        agent_frame::Body::Hello(Hello {
            version: "0.1.0".into(),
            capabilities: vec!["probe:http".into(), "probe:tcp".into()],
            boot_id: byte_sequence(0, 16),
            process_id: byte_sequence(16, 16),
            set_version: 1_764_000_000_123,
            lanes: vec![
                LaneState { lane: Lane::Live.into(), next_number: 300, waiting_batches: 2 },
                LaneState { lane: Lane::Backlog.into(), next_number: 1, waiting_batches: 0 },
            ],
            boot_time_ms: 86_400_000,
            wall_time_ms: -1,
            host_name: "probe-1".into(),
        }),
    );
    assert_agent_frame(
        "agent_heartbeat",
        agent_frame::Body::Heartbeat(Heartbeat {
            boot_time_ms: 86_410_000,
            wall_time_ms: 1_764_000_000_000,
            probes_in_flight: 12,
            spool_bytes: 268_435_456,
        }),
    );
    assert_agent_frame(
        "agent_set_accepted",
        agent_frame::Body::SetAccepted(SetAccepted { version: 1_764_000_000_123 }),
    );
    assert_agent_frame(
        "agent_goodbye",
        agent_frame::Body::Goodbye(Goodbye { reason: "stopped".into() }),
    );
}

#[test]
fn control_plane_frames_match_golden_files() {
    assert_control_frame(
        "control_enrolled",
        control_frame::Body::Enrolled(Enrolled {
            agent_id: byte_sequence(0, 32),
            region: "eu-west".into(),
        }),
    );
    assert_control_frame(
        "control_welcome",
        control_frame::Body::Welcome(Welcome {
            control_time_ms: 1_764_000_000_000,
            boot_time_ms: 86_400_000,
            lanes: vec![LaneState {
                lane: Lane::Backlog.into(),
                next_number: 7,
                waiting_batches: 0,
            }],
            region: "eu-west".into(),
            control_version: "0.1.0".into(),
            heartbeat_interval_ms: 10_000,
            capabilities: Vec::new(),
        }),
    );
    assert_control_frame(
        "control_heartbeat",
        control_frame::Body::Heartbeat(HeartbeatReply {
            boot_time_ms: 86_410_000,
            control_time_ms: 1_764_000_000_000,
            backlog_credit: 4,
        }),
    );
    assert_control_frame(
        "control_acknowledged",
        control_frame::Body::Acknowledged(BatchAcknowledged {
            lane: Lane::Live.into(),
            number: 300,
            stored: 120,
            duplicates: 3,
            refused: 1,
        }),
    );
    assert_control_frame(
        "control_refusal",
        control_frame::Body::Refusal(Refusal {
            code: RefusalCode::WrongNumber.into(),
            message: "number must be 299".into(),
            lane: Lane::Live.into(),
            number: 300,
            expected_number: 299,
            fatal: true,
            retry_after_ms: 500,
        }),
    );
    assert_control_frame(
        "control_set_part",
        control_frame::Body::SetPart(SetPart {
            version: 1_764_000_000_123,
            index: 1,
            payload: byte_sequence(0, 16),
        }),
    );
}

#[test]
fn signed_payloads_match_golden_files() {
    assert_golden("result_batch", &result_batch());
    assert_golden("assignment_set", &assignment_set());
    let assignment = Assignment {
        monitor_id: byte_sequence(16, 16),
        revision: 3,
        spec_json: Bytes::from_static(br#"{"name":"checkout"}"#),
        traceparent: false,
        anchor_ms: 1_764_000_000_000,
        interval_ms: 30_000,
        first_slot: 29_000_001,
        first_due_ms: None,
    };
    assert_golden("assignment_part", &AssignmentPart { assignments: vec![assignment] });

    // Ed25519 is deterministic, so signatures can be compared with golden files too.
    let batch = result_batch().encode_to_vec().into();
    let batch = envelope::seal(Purpose::ResultBatch, batch, &signing_key());
    assert_agent_frame("agent_result_batch", agent_frame::Body::ResultBatch(batch));

    let encoded_assignments = assignment_set().encode_to_vec().into();
    let signed_assignments =
        envelope::seal(Purpose::AssignmentSet, encoded_assignments, &signing_key());
    let manifest = SetManifest { envelope: Some(signed_assignments) };
    assert_control_frame("control_set_manifest", control_frame::Body::SetManifest(manifest));

    assert_golden("trial_order", &sample_test_run_request());
    assert_golden("burst_order", &sample_confirmation_request());
    let encoded_request = sample_confirmation_request().encode_to_vec().into();
    let signed_request = envelope::seal(Purpose::BurstOrder, encoded_request, &signing_key());
    assert_control_frame("control_burst", control_frame::Body::Burst(signed_request));
}

#[test]
fn traceroute_messages_match_golden_files() {
    let request = TraceOrder {
        agent_id: byte_sequence(0, 2),
        trace_id: byte_sequence(64, 2),
        address: "[::1]:1".into(),
        expires_ms: 5,
    };
    assert_golden("trace_order", &request);

    let hops = vec![Hop::default(), Hop { address: "::1".into(), round_trip_us: Some(7) }];
    let end = TraceEnd::Refused.into();
    let message = "a".into();
    let response = TraceAnswer { trace_id: byte_sequence(64, 2), hops, end, message };
    assert_agent_frame("agent_trace", agent_frame::Body::Trace(response));
}

#[test]
fn frame_has_four_byte_length_prefix() {
    let goodbye = agent_frame::Body::Goodbye(Goodbye { reason: "stopped".into() });
    let framed = frame::encode(&AgentFrame { body: Some(goodbye) }).unwrap();
    assert_eq!(hex::encode(framed), "0000000b32090a0773746f70706564");
}

#[test]
fn every_golden_file_is_tested() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/v1");
    let test_source = include_str!("golden.rs");
    for file in std::fs::read_dir(dir).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        let quoted_name = format!("\"{}\"", name.trim_end_matches(".hex"));
        assert!(test_source.contains(&quoted_name), "{name} is replayed by no test");
    }
}

#[test]
fn enum_wire_values_are_stable() {
    let codes: Vec<_> = (0..=13).map(|n| RefusalCode::try_from(n).unwrap().as_str_name()).collect();
    assert_eq!(codes[7], "REFUSAL_CODE_BUSY");
    assert_eq!(codes[12], "REFUSAL_CODE_INTERNAL");
    assert_eq!(codes[13], "REFUSAL_CODE_UNSUPPORTED_VERSION");
    let outcomes: Vec<_> = (0..=5).map(|n| Outcome::try_from(n).unwrap().as_str_name()).collect();
    assert_eq!(outcomes[4], "OUTCOME_POLICY");
    assert_eq!(MissedReason::try_from(4), Ok(MissedReason::SpoolFull));
}
