//! The `doctor` command, which tests everything the agent needs, from disk access to its enrolment
//! status on the control plane. It makes no changes.

mod network;

use crate::config::Config;
use crate::identity;
use crate::key::AgentKey;
use crate::probe::icmp::{self, Right};
use crate::{clock, durable};
use std::path::Path;

/// The result of diagnosing one layer, such as the disk or DNS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub layer: &'static str,
    pub mark: Mark,
    pub says: String,
}

/// The outcome of a diagnostic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    Ok,
    /// The diagnostic failed, but the agent can still run.
    Warn,
    Fail,
}

impl Mark {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Warn => "warn",
            Self::Fail => "FAIL",
        }
    }
}

fn good(layer: &'static str, says: impl Into<String>) -> Finding {
    Finding { layer, mark: Mark::Ok, says: says.into() }
}

fn bad(layer: &'static str, says: impl Into<String>) -> Finding {
    Finding { layer, mark: Mark::Fail, says: says.into() }
}

/// Runs all diagnostics, stopping early if a prerequisite is missing.
pub async fn examine(config: &Config) -> Vec<Finding> {
    let mut findings = vec![disk(&config.state_dir), ping()];
    let key = match AgentKey::load(&config.state_dir) {
        Ok(Some(key)) => key,
        Ok(None) => {
            findings.push(bad("key", "this host has none yet: enrol it with `enroll TOKEN`"));
            return findings;
        }
        Err(error) => {
            findings.push(bad("key", chain(&error)));
            return findings;
        }
    };
    findings.push(good("key", format!("agent {}", key.agent_id)));

    let enrolled = match identity::load_enrollment(&config.state_dir, &key) {
        Ok(Some(enrolled)) => enrolled,
        Ok(None) => {
            findings.push(bad("token", "not enrolled: ask for a token and run `enroll TOKEN`"));
            return findings;
        }
        Err(error) => {
            findings.push(bad("token", chain(&error)));
            return findings;
        }
    };
    findings.push(good("token", format!("enrolled with a token for {}", enrolled.region)));

    findings.extend(network::examine(config, key, &enrolled).await);
    findings.push(clock_skew(&config.state_dir));
    findings
}

fn disk(state_dir: &Path) -> Finding {
    let probe = state_dir.join("doctor.probe");
    let written = durable::private_dir(state_dir)
        .and_then(|()| durable::replace(&probe, b"ok"))
        .and_then(|()| std::fs::remove_file(&probe));
    match written {
        Ok(()) => good("disk", format!("{} can be written and synced", state_dir.display())),
        Err(error) => bad("disk", format!("{} cannot be written: {error}", state_dir.display())),
    }
}

fn ping() -> Finding {
    match icmp::right_to_ping() {
        Ok(Right::PingSockets) => good("ping", "may ping through ping sockets"),
        Ok(Right::RawSockets) => good("ping", "may ping through raw sockets"),
        Err(failure) => bad("ping", failure.message),
    }
}

/// Compares the wall clock with the last known control-plane time.
fn clock_skew(state_dir: &Path) -> Finding {
    let Some(saved) = crate::engine::load_offset(state_dir) else {
        return good("clock", "not compared yet: no session in this boot");
    };
    if saved.boot_id != clock::kernel_boot_id() {
        return good("clock", "not compared yet: no session in this boot");
    }

    let control_ms = (clock::boot_us() + saved.offset_us) / 1_000;
    let skew_ms = clock::wall_ms() - control_ms;
    // Skew matters because the wall clock timestamps logs, and may be used to validate
    // certificates.
    if skew_ms.abs() > SKEW_MS {
        return bad("clock", format!("the wall clock is {skew_ms} ms off control-plane time"));
    }
    good("clock", format!("the wall clock is {skew_ms} ms off control-plane time"))
}

const SKEW_MS: i64 = 30_000;

fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(inner) = cause {
        text = format!("{text}: {inner}");
        cause = inner.source();
    }
    text
}
