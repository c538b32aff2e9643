//! Tests that running out of file descriptors is reported as an agent fault rather than a target
//! failure.
//!
//! This is a separate test binary because the descriptor limit applies to the whole process.

use hyperverge_agent::probe::{self, CheckId, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Outcome, Reason};
use rustix::process::{Resource, Rlimit, setrlimit};
use std::fs::File;

#[tokio::test]
async fn descriptor_exhaustion_reports_agent_fault() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let target = format!("http://{}/", listener.local_addr().expect("its address"));
    let egress = EgressPolicy { allow: vec!["127.0.0.0/8".parse().expect("a network")] };
    let context = ProbeContext::new(ProbeSettings { egress, ..ProbeSettings::default() });
    let context = context.expect("a context");
    let spec = format!(r#"{{"name": "shop", "target": "{target}", "timeout": "2s"}}"#);
    let spec = MonitorSpec::from_json(spec.as_bytes()).expect("a good monitor");
    let check = CheckId { monitor_name: "shop", region: "eu", slot: 1, trace: None };

    setrlimit(Resource::Nofile, Rlimit { current: Some(64), maximum: Some(64) }).expect("a limit");
    let mut open_files = Vec::new();
    while let Ok(file) = File::open("/dev/null") {
        open_files.push(file);
    }

    let observation = probe::run(&context, &spec, &check).await;
    drop(open_files);
    assert_eq!(
        (observation.outcome, observation.reason),
        (Outcome::Unsupported, Some(Reason::AgentFault))
    );
    assert!(observation.message.contains("file descriptor"), "{}", observation.message);
}
