//! The `hyperverge monitors label` command, which follows `kubectl label`.

use super::definition::print_saved;
use crate::client::Monitor;
use crate::resource::{Selection, patch_selected};
use crate::session::client;
use crate::syntax::UsageError;
use anyhow::{Result, bail};
use clap::Arg;
use serde_json::{Value, json};

/// Documents that the positional arguments also contain the labels.
pub(super) fn describe_arguments(names: Arg) -> Arg {
    names.required(true).value_name("ARGUMENT").help(
        "The monitor's name or ID (unless you use --label), followed by NAME=VALUE to set a label, \
         or NAME- to remove one",
    )
}

fn parse_label(text: &str) -> Result<(&str, Value), UsageError> {
    if let Some((name, value)) = text.split_once('=') {
        return Ok((name, json!(value)));
    }
    let error = || UsageError(format!("'{text}' must be NAME=VALUE, or NAME- to remove a label"));
    Ok((text.strip_suffix('-').ok_or_else(error)?, Value::Null))
}

pub(super) async fn run(mut selection: Selection) -> Result<()> {
    let arguments = selection.split_off_arguments();
    if arguments.is_empty() {
        bail!(UsageError::new("specify NAME=VALUE to set a label, or NAME- to remove one"));
    }
    let labels = arguments.iter().map(|text| parse_label(text)).collect::<Result<Value, _>>()?;
    let patch = json!({ "labels": labels });
    patch_selected::<Monitor>(&client()?, &selection, &patch, |_, saved| print_saved(saved)).await
}
