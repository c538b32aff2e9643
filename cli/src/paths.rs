//! Traceroute output for `hyperverge monitors trace` and `hyperverge incidents show`.

use crate::print::{self, optional};
use crate::session::{Output, client, monitor_id};
use anyhow::Result;
use hyperverge_api_types::{Hop, Paths, RegionPath};
use serde_json::json;

pub(crate) async fn trace(monitor: &str, output: Output) -> Result<()> {
    let client = client()?;
    let path = format!("monitors/{}/trace", monitor_id(&client, monitor).await?);
    let answer = client.post(&path, &json!({})).await?;
    output.print(&answer, |paths: &Paths| paths.items.iter().for_each(show))
}

/// Prints a network path, one hop per line.
pub(crate) fn show(path: &RegionPath) {
    let to = optional(&path.address.as_ref().map(|address| format!(" to {address}")));
    print::line(&format!("{}{to}: {}.", path.region, path.summary));
    for Hop { number, address, round_trip_ms } in &path.hops {
        let address = address.as_deref().unwrap_or("hidden");
        let seen = round_trip_ms.map(|ms| format!("{address:<15}  {ms:.1} ms"));
        print::line(&format!("{number:>4}  {}", seen.as_deref().unwrap_or("no answer")));
    }
}
