//! Traceroute output for `hyperverge monitors trace` and `hyperverge incidents show`.

use crate::client::Client;
use crate::print::{self, display_or_empty};
use crate::session::Output;
use anyhow::Result;
use hyperverge_api_types::{Hop, Paths, RegionPath};
use serde_json::json;

pub(crate) async fn trace(client: &Client, id: &str, output: Output) -> Result<()> {
    let response = client.post(&format!("monitors/{id}/trace"), &json!({})).await?;
    output.print(&response, |paths: &Paths| paths.items.iter().for_each(print_path))
}

/// Prints a network path, one hop per line.
pub(crate) fn print_path(path: &RegionPath) {
    let destination =
        display_or_empty(&path.address.as_ref().map(|address| format!(" to {address}")));
    print::line(&format!("{}{destination}: {}.", path.region, path.summary));
    for Hop { number, address, round_trip_ms } in &path.hops {
        let address = address.as_deref().unwrap_or("hidden");
        let reply = round_trip_ms.map(|ms| format!("{address:<15}  {ms:.1} ms"));
        print::line(&format!("{number:>4}  {}", reply.as_deref().unwrap_or("no response")));
    }
}
