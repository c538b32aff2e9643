//! Implements `--try`, which runs each new, enabled monitor once and pauses those that fail.

use super::DestinationArgs;
use super::output::{FAILED_TEST_REASON, FileStatus, OutputFile};
use crate::code::read::{self, Resource};
use crate::gate;
use crate::monitors::LabelFilter;
use crate::print::stderr_line;
use crate::session::client;
use anyhow::Result;
use serde_json::json;
use std::collections::BTreeSet;

pub(super) async fn run(
    files: &mut [OutputFile],
    DestinationArgs { output_dir, test_run, .. }: &DestinationArgs,
) -> Result<()> {
    if !test_run {
        return Ok(());
    }

    let client = client()?;
    let stored_monitors = LabelFilter::default().fetch_matching(&client).await?;
    let enabled_names = stored_monitors
        .iter()
        .filter(|monitor| monitor["enabled"] != false)
        .filter_map(|monitor| monitor["name"].as_str());
    let enabled_names: BTreeSet<&str> = enabled_names.collect();

    let needs_test = |file: &OutputFile| match file.status {
        FileStatus::New => {
            file.fields["enabled"] != false && !enabled_names.contains(file.monitor_name())
        }
        FileStatus::FailedTestRun => true,
        FileStatus::Existing => false,
    };
    let mut files_to_test: Vec<&mut OutputFile> = files
        .iter_mut()
        .filter(|file| file.fields["kind"] == "Monitor" && needs_test(file))
        .collect();

    let resources = files_to_test.iter().map(|file| {
        let mut fields = file.fields.clone();
        fields["enabled"] = json!(true);
        Resource { location: file.name.clone(), fields }
    });
    let failures = gate::find_failing_monitors(
        &client,
        read::resolve_in_dir(output_dir.as_deref(), resources.collect())?,
    )
    .await?;

    for file in &mut files_to_test {
        match failures.get(file.monitor_name()) {
            Some(reason) => {
                stderr_line(&format!("paused: {}: {reason}", file.name));
                (file.fields["enabled"], file.status) = (json!(false), FileStatus::FailedTestRun);
                file.pause_reason = Some(format!("{FAILED_TEST_REASON}: {reason}"));
            }
            None if file.status == FileStatus::FailedTestRun => {
                stderr_line(&format!("resumed: {}", file.name));
                file.fields.as_object_mut().map(|fields| fields.remove("enabled"));
                (file.status, file.pause_reason) = (FileStatus::Existing, None);
            }
            None => {}
        }
    }
    stderr_line(&format!(
        "new monitors: {} tested, {} paused",
        files_to_test.len(),
        failures.len()
    ));
    Ok(())
}
