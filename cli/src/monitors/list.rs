//! The `hyperverge monitors list` command.

use super::LabelFilter;
use crate::client::{Monitor, Page};
use crate::commands::{ManagedListArgs, Resource};
use crate::print::{self, display_or_empty, row};
use crate::session::client;
use anyhow::Result;
use serde_json::json;

impl Resource for Monitor {
    type List = Page<Self>;
    const PATH: &str = "monitors";
    const TYPE_NAME: &str = "monitor";
    const COLUMNS: &[&str] = &["NAME", "VERDICT", "SCOPE", "KIND", "TARGET"];

    fn id(&self) -> String {
        self.id.to_string()
    }

    fn name(&self) -> String {
        self.spec.name.clone()
    }

    fn row(&self) -> Vec<String> {
        let spec = &self.spec;
        let state = &self.state;
        let verdict = if spec.enabled { state.verdict.to_string() } else { "paused".to_owned() };
        let scope = match &state.scope {
            None if state.failing_unconfirmed => "failing, not yet confirmed".to_owned(),
            scope => display_or_empty(scope),
        };
        row![spec.name, verdict, scope, spec.kind, spec.target]
    }
}

/// Arguments for `hyperverge monitors list`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Filter by label, such as team=payments, or just team to match any value. If repeated, all
    /// labels must match.
    #[arg(long, value_name = "NAME=VALUE")]
    label: Vec<String>,
    #[command(flatten)]
    list: ManagedListArgs,
}

pub(super) async fn run(options: Options) -> Result<()> {
    let ManagedListArgs { source, output } = options.list;
    let items = LabelFilter::parse(&options.label)?.fetch_from_source(&client()?, source).await?;
    output.print(&json!(Page::unpaginated(items)), |page: &Page<Monitor>| {
        // Titles can contain spaces, so put them in the last column, and omit the column if no
        // monitor has a title.
        let has_titles = page.items.iter().any(|monitor| monitor.spec.title.is_some());
        let header: Vec<_> =
            Monitor::COLUMNS.iter().copied().chain(has_titles.then_some("TITLE")).collect();
        let row = |monitor: &Monitor| {
            let title = has_titles.then(|| display_or_empty(&monitor.spec.title));
            monitor.row().into_iter().chain(title).collect()
        };
        print::table(&header, &page.items.iter().map(row).collect::<Vec<Vec<_>>>());
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::session::decode_response;

    #[test]
    fn paused_monitor_is_listed_as_paused() {
        let timestamp = "2026-01-31T12:00:00.000Z";
        for (enabled, expected) in [(false, "paused"), (true, "unknown")] {
            let response = json!({ "id": "00000000-0000-0000-0000-000000000001", "name": "shop",
                "kind": "http", "target": "https://shop.example", "enabled": enabled, "revision": 1,
                "created_at": timestamp, "updated_at": timestamp, "state": { "verdict": "unknown", "scope": null } });
            assert_eq!(decode_response::<Monitor>(&response).unwrap().row()[1], expected);
        }
    }
}
