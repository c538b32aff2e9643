//! The `doctor` command, which tests everything the agent needs, from disk access to its enrolment
//! status on the control plane. It makes no changes.

mod network;

use crate::config::Config;
use crate::identity;
use crate::key::AgentKey;
use crate::probe::icmp::{self, PingPermission};
use crate::{clock, durable};
use hyperverge_platform::atomic_file;
use std::path::Path;

/// The result of diagnosing one layer, such as the disk or DNS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub layer: &'static str,
    pub status: FindingStatus,
    pub message: String,
}

/// The outcome of a diagnostic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FindingStatus {
    Ok,
    /// The diagnostic failed, but the agent can still run.
    Warn,
    Fail,
}

impl FindingStatus {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Warn => "warn",
            Self::Fail => "FAIL",
        }
    }
}

fn pass(layer: &'static str, message: impl Into<String>) -> Finding {
    Finding { layer, status: FindingStatus::Ok, message: message.into() }
}

fn fail(layer: &'static str, message: impl Into<String>) -> Finding {
    Finding { layer, status: FindingStatus::Fail, message: message.into() }
}

/// Runs all diagnostics, stopping early if a prerequisite is missing.
pub async fn diagnose(config: &Config) -> Vec<Finding> {
    let mut findings = vec![check_disk(&config.state_dir), check_ping()];
    let key = match AgentKey::load(&config.state_dir) {
        Ok(Some(key)) => key,
        Ok(None) => {
            findings.push(fail("key", format!("no agent key found; {}", enrolment_advice(config))));
            return findings;
        }
        Err(error) => {
            findings.push(fail("key", format_error_chain(&error)));
            return findings;
        }
    };
    findings.push(pass("key", format!("agent {}", key.agent_id)));

    let enrolment = match identity::load_enrollment(&config.state_dir, &key) {
        Ok(Some(enrolment)) => enrolment,
        Ok(None) => {
            findings.push(fail("token", format!("not enrolled; {}", enrolment_advice(config))));
            return findings;
        }
        Err(error) => {
            findings.push(fail("token", format_error_chain(&error)));
            return findings;
        }
    };
    findings.push(pass("token", format!("enrolled with a token for region {}", enrolment.region)));

    findings.extend(network::diagnose(config, key, &enrolment).await);
    findings.push(check_clock_skew(&config.state_dir));
    findings
}

fn enrolment_advice(config: &Config) -> String {
    match config.enrollment.read_token() {
        Ok(None) => "run `hyperverge-agent enroll TOKEN` to enrol this host".to_owned(),
        Ok(Some(token)) => format!(
            "`hyperverge-agent run` enrols this host in region {}, and logs the cause if it can't",
            token.region
        ),
        Err(error) => format_error_chain(&error),
    }
}

fn check_disk(state_dir: &Path) -> Finding {
    let test_file = state_dir.join("doctor.probe");
    let write_result = durable::create_private_dir(state_dir)
        .and_then(|()| atomic_file::replace(&test_file, b"ok"))
        .and_then(|()| std::fs::remove_file(&test_file));
    match write_result {
        Ok(()) => pass("disk", format!("{} is writable", state_dir.display())),
        Err(error) => fail("disk", format!("{} is not writable: {error}", state_dir.display())),
    }
}

fn check_ping() -> Finding {
    match icmp::check_ping_permission() {
        Ok(PingPermission::PingSockets) => {
            pass("ping", "ICMP checks are available (using unprivileged ping sockets)")
        }
        Ok(PingPermission::RawSockets) => {
            pass("ping", "ICMP checks are available (using raw sockets)")
        }
        Err(failure) => fail("ping", failure.message),
    }
}

/// Compares the wall clock with the last known control-plane time.
fn check_clock_skew(state_dir: &Path) -> Finding {
    let Some(saved_offset) = crate::engine::load_offset(state_dir) else {
        return pass("clock", "skipped, because the agent has not connected since the last reboot");
    };
    if saved_offset.boot_id != clock::kernel_boot_id() {
        return pass("clock", "skipped, because the agent has not connected since the last reboot");
    }

    let control_ms = (clock::boot_us() + saved_offset.offset_us) / 1_000;
    let skew_ms = clock::wall_ms() - control_ms;
    // Skew matters because the wall clock timestamps logs, and may be used to validate
    // certificates.
    if skew_ms.abs() > MAX_CLOCK_SKEW_MS {
        return fail(
            "clock",
            format!("the system clock differs from the control plane's by {skew_ms} ms"),
        );
    }
    pass("clock", format!("the system clock differs from the control plane's by {skew_ms} ms"))
}

const MAX_CLOCK_SKEW_MS: i64 = 30_000;

fn format_error_chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        text = format!("{text}: {inner}");
        cause = inner.source();
    }
    text
}
