//! Sends resources to `POST /apply` and prints the result.

use super::read::{self, Resource};
use super::{Files, diff, rules, source};
use crate::client::{Client, ClientError};
use crate::session::{Output, invalid, typed};
use anyhow::Result;
use hyperverge_api_types::{ApplyAction, ApplyRequest, ApplyResult};
use hyperverge_protocol::problem::FieldProblem;
use serde_json::Value;

/// A set of resources and the options for applying them.
pub(super) struct Plan {
    pub(super) resources: Vec<Resource>,
    /// The request options. The `resources` field is left empty until the request is sent.
    options: ApplyRequest,
}

/// The response to an apply request. The control plane computes the diff, because only it can
/// compare secrets.
pub(super) struct Outcome {
    answer: Value,
    pub(super) result: ApplyResult,
}

impl Plan {
    pub(super) fn new(files: &Files, resources: Vec<Resource>) -> Result<Self> {
        let paths = &files.paths.file;
        if files.prune {
            read::refuse_empty(paths)?;
        }
        resources.iter().for_each(rules::warn);

        let options = ApplyRequest {
            source: files.source.clone().map_or_else(|| source::name(paths), Ok)?,
            resources: Vec::new(),
            prune: files.prune,
            dry_run: true,
            take_over: Some(files.take_over),
            paths: source::paths(paths),
            repository: source::remote_path(paths),
        };
        Ok(Self { resources, options })
    }

    pub(super) async fn compare(&self, client: &Client) -> Result<Outcome> {
        self.send(client, true).await
    }

    pub(super) async fn apply(&self, client: &Client) -> Result<Outcome> {
        self.send(client, false).await
    }

    async fn send(&self, client: &Client, dry_run: bool) -> Result<Outcome> {
        let resources = self.resources.iter().map(|one| one.fields.clone()).collect();
        let request = ApplyRequest { resources, dry_run, ..self.options.clone() };
        let answer = match client.post("apply", &request).await {
            Err(ClientError::Problem { errors, .. }) if errors.iter().any(is_unknown_option) => {
                let request = ApplyRequest {
                    take_over: None,
                    paths: Vec::new(),
                    repository: None,
                    ..request
                };
                client.post("apply", &request).await?
            }
            answer => answer?,
        };
        Ok(Outcome { result: typed(&answer)?, answer })
    }

    /// Prints the outcome, and fails if any resource was rejected.
    pub(super) fn report(&self, outcome: &Outcome, output: Output) -> Result<()> {
        if !output.printed(&outcome.answer) {
            diff::print(&outcome.result, &self.resources);
        }

        let mut errors = Vec::new();
        for item in outcome.result.items.iter().filter(|one| one.action.is(ApplyAction::Refused)) {
            let written = item.index.and_then(|index| self.resources.get(index));
            errors.extend(item.errors.iter().map(|error| placed(written, &item.name, error)));
        }

        let detail = match outcome.result.truncated {
            true => {
                "nothing was applied; correct these fields, and run it again to see further errors"
            }
            false => "nothing was applied; correct these fields",
        };
        if errors.is_empty() { Ok(()) } else { Err(invalid("Refused", detail, errors).into()) }
    }
}

/// Detects an older control plane that doesn't support `take_over`, `paths` or `repository`. Newer
/// versions never reject `take_over`.
fn is_unknown_option(problem: &FieldProblem) -> bool {
    problem.field == "take_over"
}

/// Prefixes a validation error with the resource's file, line and name.
pub(super) fn placed(written: Option<&Resource>, name: &str, error: &FieldProblem) -> FieldProblem {
    let place = written.map(|one| format!("{}: ", one.place)).unwrap_or_default();
    // Avoid `FieldProblem::new`, which would redact the location because it doesn't look like a
    // field name.
    let field = format!("{place}{name} {}", error.field).trim().to_owned();
    FieldProblem { field, rule: error.rule.clone() }
}
