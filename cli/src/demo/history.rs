//! Creates a monitor for each service, and has the control plane generate 90 days of results.

use super::screen::print_line;
use super::services::{CHECKOUT, REGIONS, SERVICES, SLOWDOWN_DELAY_MS, Service, round_trip_ms};
use super::target::Target;
use super::{job, resources};
use crate::client::Client;
use crate::fleet::ControlPlane;
use anyhow::{Context, Result};
use hyperverge_control_core::generated::{
    HistoryPlan, LABEL, MonitorPlan, PhasesMs, RelativeRange, SlowdownPlan,
};
use hyperverge_protocol::duration::Span;
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const MINUTES_PER_HOUR: u64 = 60;
const MINUTES_PER_DAY: u64 = 24 * MINUTES_PER_HOUR;
const HISTORY_LENGTH: Span = minutes(90 * MINUTES_PER_DAY);
const RECENT_HISTORY_LENGTH: Span = minutes(MINUTES_PER_HOUR);

/// A check interval and the point in the history at which it takes effect.
struct IntervalStage {
    starts_ago: Span,
    interval: Span,
}

/// Check intervals for each period of the generated history. Every generated check slows startup,
/// so older periods have only as many checks as their charts need. The last interval only applies
/// to the `checkout` monitor.
const INTERVAL_STAGES: [IntervalStage; 3] = [
    IntervalStage { starts_ago: HISTORY_LENGTH, interval: minutes(20) },
    IntervalStage { starts_ago: minutes(26 * MINUTES_PER_HOUR), interval: minutes(2) },
    IntervalStage { starts_ago: RECENT_HISTORY_LENGTH, interval: Span::from_secs(2) },
];

/// Generated outages, spaced less than 28 days apart so that last month's report always contains
/// one.
const OUTAGES: [(&str, RelativeRange); 6] = [
    ("payments-api", past_range(17 * MINUTES_PER_HOUR, 38)),
    (CHECKOUT, past_range(12 * MINUTES_PER_DAY + 5 * MINUTES_PER_HOUR, 65)),
    ("login", past_range(33 * MINUTES_PER_DAY + 9 * MINUTES_PER_HOUR, 85)),
    ("search", past_range(41 * MINUTES_PER_DAY + 2 * MINUTES_PER_HOUR, 65)),
    ("image-cache", past_range(58 * MINUTES_PER_DAY + 14 * MINUTES_PER_HOUR, 130)),
    ("invoices", past_range(76 * MINUTES_PER_DAY + 7 * MINUTES_PER_HOUR, 70)),
];
/// Generated slowdowns, each affecting one team's services in one region.
const SLOWDOWNS: [(&str, &str, RelativeRange); 2] = [
    ("shop", REGIONS[2], past_range(9 * MINUTES_PER_HOUR, 150)),
    ("payments", REGIONS[1], past_range(24 * MINUTES_PER_DAY, 7 * MINUTES_PER_HOUR)),
];
/// Typical transfer time over loopback, in milliseconds.
const LOOPBACK_LATENCY_MS: f64 = 0.2;
/// How long a flapping monitor must stay up. The default of ten minutes is too long for a demo.
const FLAP_SETTLE_TIME: Span = Span::from_secs(30);

const fn minutes(count: u64) -> Span {
    Span::from_secs(60 * count)
}

const fn past_range(minutes_ago: u64, duration_minutes: u64) -> RelativeRange {
    RelativeRange { ago: minutes(minutes_ago), duration: minutes(duration_minutes) }
}

#[derive(Serialize)]
#[serde(tag = "kind")]
struct Monitor {
    name: &'static str,
    target: String,
    interval: Span,
    labels: BTreeMap<&'static str, &'static str>,
    policy: Policy,
}

#[derive(Serialize)]
struct Policy {
    flap: Flap,
}

#[derive(Serialize)]
struct Flap {
    settle: Span,
}

fn stages(service: Service) -> &'static [IntervalStage] {
    if service.name == CHECKOUT { &INTERVAL_STAGES } else { &INTERVAL_STAGES[..2] }
}

/// Creates the monitors, then updates their check intervals once for each later entry in
/// `INTERVAL_STAGES`.
pub(super) async fn create_monitors(client: &Client, target: &Target) -> Result<()> {
    for stage in 0..INTERVAL_STAGES.len() {
        let monitor = |service: Service| {
            Some(Monitor {
                name: service.name,
                target: format!("{}services/{}", target.url(), service.name),
                interval: stages(service).get(stage)?.interval,
                labels: [("team", service.team), LABEL].into(),
                policy: Policy { flap: Flap { settle: FLAP_SETTLE_TIME } },
            })
        };
        let monitors = SERVICES.into_iter().filter_map(monitor).collect();
        resources::apply(client, monitors).await.context("could not create the monitors")?;
    }
    Ok(())
}

/// Generates the history, writing the plan file to `dir`. This must run before any agent has
/// reported a check.
pub(super) async fn generate(control_plane: &ControlPlane, dir: &Path) -> Result<()> {
    let heartbeats = BTreeSet::from([job::MONITOR.to_owned()]);
    print_line(&format!(
        "Generating 90 days of sample history for {} monitors, including {} simulated outages",
        SERVICES.len() + heartbeats.len(),
        OUTAGES.len()
    ));

    // Generate the oldest outage first, because notifications are listed in order of creation.
    let mut monitors = Vec::from(SERVICES.map(monitor_plan));
    monitors.sort_by_key(|monitor| Reverse(monitor.outage.map(|outage| outage.ago.0)));
    let plan =
        HistoryPlan { length: HISTORY_LENGTH, recent: RECENT_HISTORY_LENGTH, monitors, heartbeats };
    let file = dir.join("past.json");
    std::fs::write(&file, serde_json::to_vec_pretty(&plan)?)
        .context("could not write the history plan")?;
    control_plane.run_command(&["generate-past", &file.display().to_string()], &[]).await.map(drop)
}

fn monitor_plan(service: Service) -> MonitorPlan {
    let phases = |region: &str, added_ms: f64| -> PhasesMs {
        let connect = round_trip_ms(Some(region));
        let processing = service.first_byte_ms(Some(region)) + added_ms;
        [None, Some(connect), None, Some(processing), Some(LOOPBACK_LATENCY_MS)]
    };
    let slowdown = SLOWDOWNS.into_iter().find(|(team, ..)| *team == service.team);
    MonitorPlan {
        name: service.name.to_owned(),
        edits: stages(service).iter().skip(1).map(|stage| stage.starts_ago).collect(),
        regions: REGIONS.map(|region| (region.to_owned(), phases(region, 0.0))).into(),
        outage: OUTAGES.into_iter().find(|(name, _)| *name == service.name).map(|(_, time)| time),
        slowdown: slowdown.map(|(_, region, time)| SlowdownPlan {
            region: region.to_owned(),
            time,
            phases: phases(region, SLOWDOWN_DELAY_MS),
        }),
    }
}
