//! Implements `--try`, which runs each new, enabled monitor once and pauses those that fail.

use super::Into;
use super::output::{File, Standing};
use crate::code::read::{self, Resource};
use crate::gate;
use crate::monitors::LabelFilter;
use crate::print::aside;
use crate::session::client;
use anyhow::Result;
use serde_json::json;
use std::collections::BTreeSet;

pub(super) async fn run(files: &mut [File], Into { into, tries }: &Into) -> Result<()> {
    if !tries {
        return Ok(());
    }

    let client = client()?;
    let stored = LabelFilter::default().monitors(&client).await?;
    let active =
        stored.iter().filter(|it| it["enabled"] != false).filter_map(|it| it["name"].as_str());
    let active: BTreeSet<&str> = active.collect();

    let is_due = |file: &File| match file.standing {
        Standing::New => file.fields["enabled"] != false && !active.contains(file.monitor_name()),
        Standing::FailedTry => true,
        Standing::Existing => false,
    };
    let mut due: Vec<&mut File> =
        files.iter_mut().filter(|it| it.fields["kind"] == "Monitor" && is_due(it)).collect();

    let resources = due.iter().map(|file| {
        let mut fields = file.fields.clone();
        fields["enabled"] = json!(true);
        Resource { place: file.name.clone(), fields }
    });
    let failures =
        gate::failures(&client, read::as_in_folder(into.as_deref(), resources.collect())?).await?;

    for file in &mut due {
        match failures.get(file.monitor_name()) {
            Some(why) => {
                aside(&format!("paused: {}: {why}", file.name));
                (file.fields["enabled"], file.standing) = (json!(false), Standing::FailedTry);
                file.pause = Some(format!("its first check failed: {why}"));
            }
            None if file.standing == Standing::FailedTry => {
                aside(&format!("resumed: {}", file.name));
                file.fields.as_object_mut().map(|fields| fields.remove("enabled"));
                file.standing = Standing::Existing;
            }
            None => {}
        }
    }
    aside(&format!("tried {}: {} paused", due.len(), failures.len()));
    Ok(())
}
