use super::store::{self, AssignmentsAge};
use super::*;
use ed25519_dalek::SigningKey;
use hyperverge_protocol::identity;

const DAY_MS: u64 = 86_400_000;

fn signer() -> SigningKey {
    SigningKey::from_bytes(&[3; 32])
}

fn agent() -> AgentId {
    identity::fingerprint(&SigningKey::from_bytes(&[4; 32]))
}

fn wire_assignment(monitor: u128, spec: &str) -> Assignment {
    Assignment {
        monitor_id: Uuid::from_u128(monitor).into_bytes().to_vec().into(),
        revision: 1,
        spec_json: Bytes::copy_from_slice(spec.as_bytes()),
        traceparent: false,
        anchor_ms: 5,
        interval_ms: 1_000,
        first_slot: 7,
        first_due_ms: None,
    }
}

fn parts() -> Vec<Bytes> {
    let valid_spec = r#"{"name": "a", "target": "https://example.com/"}"#;
    let unknown_field_spec = r#"{"name": "b", "target": "https://example.com/", "quantum": true}"#;
    [wire_assignment(1, valid_spec), wire_assignment(2, unknown_field_spec)]
        .map(|assignment| AssignmentPart { assignments: vec![assignment] }.encode_to_vec().into())
        .to_vec()
}

fn manifest(version: u64, agent_id: AgentId, key: &SigningKey) -> SetManifest {
    let hash = |part: &Bytes| Bytes::copy_from_slice(Sha256::digest(part).as_slice());
    let set = AssignmentSet {
        agent_id: Bytes::copy_from_slice(agent_id.as_bytes()),
        version,
        issued_ms: 1,
        lifetime_ms: DAY_MS,
        region: "eu".into(),
        part_hashes: parts().iter().map(hash).collect(),
        assignment_keys: Vec::new(),
    };
    let payload = set.encode_to_vec().into();
    SetManifest { envelope: Some(envelope::seal(Purpose::AssignmentSet, payload, key)) }
}

fn part(version: u64, index: u32) -> SetPart {
    SetPart { version, index, payload: parts()[index as usize].clone() }
}

fn assembler(current_version: u64) -> AssignmentAssembler {
    AssignmentAssembler::new(vec![signer().verifying_key()], agent(), current_version)
}

fn assemble(version: u64) -> AssembledSet {
    let mut assembler = assembler(0);
    assert!(
        assembler.handle_manifest(manifest(version, agent(), &signer())).expect("good").is_none()
    );
    assert!(assembler.handle_part(part(version, 1)).expect("good").is_none());
    assembler.handle_part(part(version, 0)).expect("good").expect("whole")
}

#[test]
fn assignments_are_assembled_when_last_chunk_arrives() {
    let set = assemble(9).set;
    assert_eq!((set.version, set.lifetime_ms, set.region.as_str()), (9, DAY_MS, "eu"));
    assert_eq!(set.assignments.len(), 2);
    assert!(set.assignments[0].parse_spec().is_ok());
    let error = set.assignments[1].parse_spec().expect_err("not half of it");
    assert!(error.contains("quantum"), "{error}");
}

#[test]
fn forged_misaddressed_and_stale_assignments_are_rejected() {
    let reject = |current_version, manifest| {
        assembler(current_version).handle_manifest(manifest).expect_err("refused")
    };
    let untrusted_key = SigningKey::from_bytes(&[8; 32]);
    assert_eq!(
        reject(0, manifest(5, agent(), &untrusted_key)),
        AssignmentSetError::Signature(EnvelopeError::WrongKey)
    );

    let other_agent = identity::fingerprint(&untrusted_key);
    assert_eq!(reject(0, manifest(5, other_agent, &signer())), AssignmentSetError::WrongAgent);
    for current_version in [5, 6] {
        assert_eq!(
            reject(current_version, manifest(5, agent(), &signer())),
            AssignmentSetError::Rollback { offered: 5, held: current_version }
        );
    }

    let mut tampered = manifest(5, agent(), &signer());
    if let Some(envelope) = tampered.envelope.as_mut() {
        let mut payload = envelope.payload.to_vec();
        payload.push(0);
        envelope.payload = payload.into();
    }
    assert_eq!(reject(0, tampered), AssignmentSetError::Signature(EnvelopeError::BadSignature));
}

#[test]
fn assignment_chunks_not_matching_manifest_are_rejected() {
    let mut assembler = assembler(0);
    assert_eq!(
        assembler.handle_part(part(5, 0)).expect_err("nothing awaited"),
        AssignmentSetError::UnexpectedPart { version: 5, index: 0 }
    );
    assembler.handle_manifest(manifest(5, agent(), &signer())).expect("good");
    let misnumbered_part = SetPart { index: 1, ..part(5, 0) };
    assert_eq!(
        assembler.handle_part(misnumbered_part).expect_err("hash"),
        AssignmentSetError::PartHashMismatch { index: 1 }
    );
    let out_of_range = SetPart { index: 2, ..part(5, 0) };
    assert!(matches!(
        assembler.handle_part(out_of_range),
        Err(AssignmentSetError::UnexpectedPart { .. })
    ));
}

#[test]
fn invalid_assignments_are_skipped() {
    let valid_assignment = wire_assignment(1, "{}");
    for invalid_assignment in [
        Assignment { interval_ms: 0, ..valid_assignment.clone() },
        Assignment { interval_ms: u64::MAX, ..valid_assignment.clone() },
        Assignment { anchor_ms: i64::MIN, ..valid_assignment.clone() },
        Assignment { first_slot: i64::MAX, ..valid_assignment.clone() },
        Assignment { monitor_id: Bytes::from_static(b"short"), ..valid_assignment.clone() },
    ] {
        assert_eq!(parse_assignment(invalid_assignment), None);
    }
    assert!(parse_assignment(valid_assignment).is_some());
}

#[test]
fn cached_assignments_keep_their_age_across_restarts() {
    let dir = tempfile::tempdir().expect("a directory");
    let load = |key: &SigningKey, boot: u8, boot_ms| {
        store::load(dir.path(), vec![key.verifying_key()], agent(), [boot; 16], boot_ms)
    };
    assert!(load(&signer(), 1, 0).expect("nothing there").is_none());

    let assembled = assemble(9);
    store::save(dir.path(), &assembled, &AssignmentsAge::new(9, [1; 16], 1_000)).expect("saved");
    let (set, age) = load(&signer(), 1, 61_000).expect("good").expect("there");
    assert_eq!(set, assembled.set);
    assert_eq!(age.consumed_ms, 60_000);
    assert_eq!(age.expires_boot_ms(DAY_MS), 1_000 + DAY_MS as i64);

    store::save_age(dir.path(), &age).expect("saved");
    let (_, age) = load(&signer(), 2, 5_000).expect("good").expect("there");
    assert_eq!(age.consumed_ms, 60_000, "another boot goes on from what was written");
    assert_eq!(age.expires_boot_ms(DAY_MS), 5_000 + DAY_MS as i64 - 60_000);
    assert!(load(&SigningKey::from_bytes(&[8; 32]), 1, 0).is_err(), "not signed by this key");

    let path = dir.path().join("assignments/current.set");
    let bytes = std::fs::read(&path).expect("there");
    std::fs::write(&path, &bytes[..bytes.len() - 3]).expect("written");
    assert!(matches!(load(&signer(), 1, 0), Err(store::StoreError::Corrupt)));
}
