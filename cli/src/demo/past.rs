//! Creates a monitor for each service, and has the control plane generate 90 days of results.

use super::resources;
use super::screen::say;
use super::services::{CHECKOUT, REGIONS, SERVICES, SLOW_MS, Service};
use super::target::Target;
use crate::client::Client;
use crate::fleet::ControlPlane;
use anyhow::{Context, Result};
use hyperverge_control_core::generated::{
    RelativeRange, LABEL, MonitorPlan, HistoryPlan, PhasesMs, SlowdownPlan,
};
use hyperverge_protocol::duration::Span;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::Path;

const HOUR: u64 = 60;
const DAY: u64 = 24 * HOUR;
const LENGTH: Span = minutes(90 * DAY);
const RECENT: Span = minutes(HOUR);

/// A check interval and the point in the history at which it takes effect.
struct Stage {
    ago: Span,
    interval: Span,
}

/// Check intervals over time. Every generated check slows startup, so older history is only as
/// dense as its charts need. The last stage only applies to `checkout`.
const STAGES: [Stage; 3] = [
    Stage { ago: LENGTH, interval: minutes(20) },
    Stage { ago: minutes(26 * HOUR), interval: minutes(2) },
    Stage { ago: RECENT, interval: Span::from_secs(2) },
];

/// Generated outages, spaced less than 28 days apart so that last month's report always contains
/// one.
const OUTAGES: [(&str, RelativeRange); 6] = [
    ("payments-api", episode(17 * HOUR, 38)),
    (CHECKOUT, episode(12 * DAY + 5 * HOUR, 65)),
    ("login", episode(33 * DAY + 9 * HOUR, 85)),
    ("search", episode(41 * DAY + 2 * HOUR, 65)),
    ("image-cache", episode(58 * DAY + 14 * HOUR, 130)),
    ("invoices", episode(76 * DAY + 7 * HOUR, 70)),
];
/// Generated slowdowns, each affecting one team's services in one region.
const SLOWDOWNS: [(&str, &str, RelativeRange); 2] = [
    ("shop", REGIONS[2], episode(9 * HOUR, 150)),
    ("payments", REGIONS[1], episode(24 * DAY, 7 * HOUR)),
];
/// Typical connect time and transfer time over loopback, in milliseconds.
const LOOPBACK_MS: f64 = 0.2;
/// How long a flapping monitor must stay up. The default of ten minutes is too long for a demo.
const FLAP_SETTLE: Span = Span::from_secs(30);

const fn minutes(count: u64) -> Span {
    Span::from_secs(60 * count)
}

const fn episode(minutes_ago: u64, lasts_minutes: u64) -> RelativeRange {
    RelativeRange { ago: minutes(minutes_ago), duration: minutes(lasts_minutes) }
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

fn stages(service: Service) -> &'static [Stage] {
    if service.name == CHECKOUT { &STAGES } else { &STAGES[..2] }
}

/// Creates the monitors, then updates their intervals once for each later stage.
pub(super) async fn make_monitors(client: &Client, target: &Target) -> Result<()> {
    for stage in 0..STAGES.len() {
        let monitor = |service: Service| {
            Some(Monitor {
                name: service.name,
                target: format!("{}services/{}", target.url(), service.name),
                interval: stages(service).get(stage)?.interval,
                labels: [("team", service.team), LABEL].into(),
                policy: Policy { flap: Flap { settle: FLAP_SETTLE } },
            })
        };
        let monitors = SERVICES.into_iter().filter_map(monitor).collect();
        resources::apply(client, monitors).await.context("creating the monitors")?;
    }
    Ok(())
}

/// Generates the history, writing the plan file to `dir`. This must run before any agent has
/// reported a check.
pub(super) async fn generate(control_plane: &ControlPlane, dir: &Path) -> Result<()> {
    say(&format!(
        "{} monitors get 90 days that are generated, not measured. Their {} outages did not happen",
        SERVICES.len(),
        OUTAGES.len()
    ));
    let monitors = SERVICES.map(monitor_plan).into();
    let plan = HistoryPlan { length: LENGTH, recent: RECENT, monitors };
    let file = dir.join("past.json");
    std::fs::write(&file, serde_json::to_vec_pretty(&plan)?).context("writing the past's plan")?;
    control_plane.run(&["generate-past", &file.display().to_string()], &[]).await.map(drop)
}

fn monitor_plan(service: Service) -> MonitorPlan {
    let phases = |region: &str, added_ms: f64| -> PhasesMs {
        let processing = service.usual_ms(Some(region)) + added_ms;
        [None, Some(LOOPBACK_MS), None, Some(processing), Some(LOOPBACK_MS)]
    };
    let slowdown = SLOWDOWNS.into_iter().find(|(team, ..)| *team == service.team);
    MonitorPlan {
        name: service.name.to_owned(),
        edits: stages(service).iter().skip(1).map(|stage| stage.ago).collect(),
        regions: REGIONS.map(|region| (region.to_owned(), phases(region, 0.0))).into(),
        outage: OUTAGES.into_iter().find(|(name, _)| *name == service.name).map(|(_, time)| time),
        slowdown: slowdown.map(|(_, region, time)| SlowdownPlan {
            region: region.to_owned(),
            time,
            phases: phases(region, SLOW_MS),
        }),
    }
}
