//! Runs checks without a control plane. Used by `testing/harness/servers/`.
//!
//! Reads one JSON monitor per line from standard input, and prints each check's outcome, reason and
//! message on one line. The argument is the only private network that checks may reach.

use anyhow::{Context, anyhow};
use hyperverge_agent::probe::{CheckId, PreparedMonitor, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::HashMap;
use std::io::Write;

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let network = std::env::args().nth(1).context("name a network, such as 127.0.0.0/8")?;
    let egress = EgressPolicy { allow: vec![network.parse()?] };
    let context = ProbeContext::new(ProbeSettings { egress, ..ProbeSettings::default() })?;
    let mut probes = HashMap::new();
    for (slot, line) in (0..).zip(std::io::stdin().lines()) {
        let line = line?;
        let spec = MonitorSpec::from_json(line.as_bytes()).map_err(|error| anyhow!("{error:?}"))?;
        let probe = probes.entry(line).or_insert_with(|| PreparedMonitor::new(&context, &spec));
        let observation = probe
            .run(&context, &CheckId { monitor_name: &spec.name, region: "here", slot, trace: None })
            .await;
        let reason = observation.reason.map(|reason| reason.as_str());
        writeln!(
            std::io::stdout(),
            "{}",
            serde_json::to_string(&(observation.outcome, reason, observation.message))?
        )?;
    }
    Ok(())
}
