//! `hyperverge export`: writes resources as files for `apply`.

use crate::client::{Client, ClientError, Monitor, Pages};
use crate::commands::Resource;
use crate::print;
use crate::session::{client, typed, yaml};
use anyhow::{Context, Result};
use hyperverge_api_types::{
    Channel, MaintenanceWindow, Route, Secret, StatusPage, SuppressionState,
};
use serde_json::{Map, Value, json};
use std::path::PathBuf;

/// Fields that only the control plane sets.
const OWN: [&str; 18] = [
    "id",
    "revision",
    "created_at",
    "created_by",
    "updated_at",
    "state",
    "warnings",
    "disabled_reason",
    "failing_since",
    "old_secret_until",
    "public_key",
    "unknown_monitors",
    "next_starts_at",
    "uses",
    "used_by",
    "value_changed_at",
    "refreshed_at",
    "failure",
];

/// Options of `hyperverge export`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// Write a file for each resource into this folder, instead of printing all.
    #[arg(long, value_name = "FOLDER")]
    into: Option<PathBuf>,
}

pub(crate) async fn run(options: Options) -> Result<()> {
    let export = Export { client: client()?, into: options.into };
    match export.write::<Secret>("Secret", |_| true).await {
        // A released control plane has no secrets.
        Err(error) if error.downcast_ref().is_some_and(ClientError::is_not_found) => {}
        written => written?,
    }
    export.write::<Channel>("Channel", |_| true).await?;
    export.write::<Monitor>("Monitor", |_| true).await?;
    export.write::<Route>("Route", |_| true).await?;
    let lasts = |window: &MaintenanceWindow| !window.shared.state.is(SuppressionState::Expired);
    export.write("MaintenanceWindow", lasts).await?;
    export.write::<StatusPage>("StatusPage", |_| true).await
}

struct Export {
    client: Client,
    into: Option<PathBuf>,
}

impl Export {
    /// Writes the resources of one kind. It keeps fields that this version does not know.
    async fn write<R: Resource>(&self, kind: &str, is_wanted: fn(&R) -> bool) -> Result<()> {
        for item in Pages::of(&self.client, R::PATH).raw().await? {
            let known: R = typed(&item)?;
            if !is_wanted(&known) {
                continue;
            }
            let text = yaml(&Value::Object(resource(kind, &item)));
            let Some(folder) = &self.into else {
                print::text(&format!("---\n{text}"));
                continue;
            };
            let folder = folder.join(R::PATH);
            let file = folder.join(format!("{}.yaml", known.name().replace(['/', '\\'], "-")));
            std::fs::create_dir_all(&folder)
                .and_then(|()| std::fs::write(&file, text))
                .with_context(|| format!("writing {}", file.display()))?;
        }
        Ok(())
    }
}

/// The fields that a file may set. `apply` keeps the stored secret where it finds `__redacted__`.
fn resource(kind: &str, item: &Value) -> Map<String, Value> {
    let mut fields = Map::new();
    fields.insert("kind".to_owned(), json!(kind));
    for (name, value) in item.as_object().into_iter().flatten() {
        if !OWN.contains(&name.as_str()) && !value.is_null() {
            let name = if name == "kind" { "type" } else { name };
            fields.insert(name.to_owned(), value.clone());
        }
    }
    fields
}
