//! Creates the demo's monitors, and lets the control plane generate a week of results for them.

use super::screen::say;
use super::services::{CHECKOUT, REGIONS, SERVICES, Service};
use super::target::Target;
use crate::client::Client;
use crate::fleet::ControlPlane;
use anyhow::{Context, Result};
use hyperverge_control_core::generated::{
    Episode, LABEL, MonitorPlan, PastPlan, PhasesMs, SlowdownPlan,
};
use hyperverge_protocol::duration::Span;
use serde::de::IgnoredAny;
use serde_json::json;
use std::path::Path;

/// A shorter one gives more checks to generate, and so a slower start.
const INTERVAL: &str = "2m";
const FAILED_SERVICE: &str = "payments-api";
const OUTAGE: Episode = Episode { ago: minutes(17 * 60), lasts: minutes(38) };
const SLOW_REGION: &str = REGIONS[2];
const SLOW_TEAM: &str = "shop";
const SLOWDOWN: Episode = Episode { ago: minutes(9 * 60), lasts: minutes(150) };
const SLOWDOWN_MS: f64 = 480.0;
/// What connecting and reading an answer take on loopback, ms.
const LOOPBACK_MS: f64 = 0.2;

const fn minutes(count: u64) -> Span {
    Span::from_secs(60 * count)
}

/// Creates a monitor for each service, and returns the id of the one that people break.
pub(super) async fn make_monitors(client: &Client, target: &Target) -> Result<String> {
    let mut checkout = String::new();
    for Service { name, team, .. } in SERVICES {
        let monitor = json!({
            "name": name,
            "target": format!("{}services/{name}", target.url()),
            "interval": INTERVAL,
            "regions": REGIONS,
            "labels": { "team": team, (LABEL.0): LABEL.1 },
            "notify": ["on-call-webhook", "on-call-mail"],
        });
        let id = client.create_monitor(&monitor).await.context("creating a monitor")?;
        if name == CHECKOUT {
            checkout = id;
        }
    }
    // As an edit, the short interval applies only to the last hour of the week.
    let (path, edit) = (format!("monitors/{checkout}"), json!({ "interval": "2s" }));
    client.patch::<IgnoredAny>(&path, &edit).await.context("editing a monitor")?;
    say(&format!(
        "{} monitors check {} from each region, `{CHECKOUT}` every 2 s",
        SERVICES.len(),
        target.url()
    ));
    Ok(checkout)
}

/// Generates the week. No agent may have checked yet. The plan is stored in `dir`.
pub(super) async fn generate(control_plane: &ControlPlane, dir: &Path) -> Result<()> {
    let monitors = SERVICES.map(monitor_plan).into();
    let plan = PastPlan { length: minutes(7 * 24 * 60), recent: minutes(60), monitors };
    let file = dir.join("past.json");
    std::fs::write(&file, serde_json::to_vec_pretty(&plan)?).context("writing the week's plan")?;
    control_plane.run(&["generate-past", &file.display().to_string()], &[]).await?;
    say("Their last week is generated, not measured. It has two events that did not happen:");
    say(&format!("  {} ago, `{FAILED_SERVICE}` was down in all regions", OUTAGE.ago));
    say(&format!("  {} ago, the team `{SLOW_TEAM}` was slow in {SLOW_REGION}", SLOWDOWN.ago));
    Ok(())
}

fn monitor_plan(service: Service) -> MonitorPlan {
    let phases = |region: &str, added_ms: f64| -> PhasesMs {
        let processing = service.usual_ms(Some(region)) + added_ms;
        [None, Some(LOOPBACK_MS), None, Some(processing), Some(LOOPBACK_MS)]
    };
    MonitorPlan {
        name: service.name.to_owned(),
        regions: REGIONS.map(|region| (region.to_owned(), phases(region, 0.0))).into(),
        outage: (service.name == FAILED_SERVICE).then_some(OUTAGE),
        slowdown: (service.team == SLOW_TEAM).then(|| SlowdownPlan {
            region: SLOW_REGION.to_owned(),
            time: SLOWDOWN,
            phases: phases(SLOW_REGION, SLOWDOWN_MS),
        }),
    }
}
