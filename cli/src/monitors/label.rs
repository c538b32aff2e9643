//! The `hyperverge monitors label` command, which follows `kubectl label`.

use super::definition::print_saved;
use crate::client::Monitor;
use crate::resource::{Selection, patch_selected};
use crate::session::client;
use crate::syntax::UsageError;
use anyhow::{Result, bail};
use clap::{Arg, ArgAction};
use serde_json::{Value, json};

/// Arguments for `hyperverge monitors label`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    selection: Selection,
    /// NAME=VALUE to set a label, or NAME- to remove one.
    #[arg(index = 2, value_name = "LABEL")]
    changes: Vec<String>,
}

/// Limits the selection to one name. With `--label`, that argument is the first label instead.
pub(super) fn describe_arguments(names: Arg) -> Arg {
    let name = names.index(1).num_args(1).action(ArgAction::Set).required(true);
    name.value_name("MONITOR").help("Name or ID of the monitor. Omit it if you use --label")
}

fn parse_label(text: &str) -> Result<(&str, Value), UsageError> {
    if let Some((name, value)) = text.split_once('=') {
        return Ok((name, json!(value)));
    }
    let error = || UsageError(format!("'{text}' must be NAME=VALUE, or NAME- to remove a label"));
    Ok((text.strip_suffix('-').ok_or_else(error)?, Value::Null))
}

pub(super) async fn run(Options { mut selection, changes }: Options) -> Result<()> {
    let arguments = [selection.split_off_arguments(), changes].concat();
    if arguments.is_empty() {
        bail!(UsageError::new("specify NAME=VALUE to set a label, or NAME- to remove one"));
    }
    let labels = arguments.iter().map(|text| parse_label(text)).collect::<Result<Value, _>>()?;
    let patch = json!({ "labels": labels });
    patch_selected::<Monitor>(&client()?, &selection, &patch, |_, saved| print_saved(saved)).await
}
