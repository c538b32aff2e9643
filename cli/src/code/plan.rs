//! Sends resources to `POST /apply` and prints the result.

use super::read::{self, Resource};
use super::{PlanArgs, diff, rules, source};
use crate::client::{Client, ClientError};
use crate::session::{Output, decode_response, validation_error};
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
pub(super) struct ApplyOutcome {
    response: Value,
    pub(super) result: ApplyResult,
}

impl Plan {
    pub(super) fn new(files: &PlanArgs, resources: Vec<Resource>) -> Result<Self> {
        let paths = &files.paths.file;
        if files.prune {
            read::reject_empty_files(paths)?;
        }
        resources.iter().for_each(rules::print_warnings);

        let options = ApplyRequest {
            source: files.source.clone().map_or_else(|| source::default_name(paths), Ok)?,
            resources: Vec::new(),
            prune: files.prune,
            dry_run: true,
            take_over: Some(files.take_over),
            paths: source::relative_paths(paths),
            repository: source::remote_path(paths),
        };
        Ok(Self { resources, options })
    }

    pub(super) async fn dry_run(&self, client: &Client) -> Result<ApplyOutcome> {
        self.send(client, true).await
    }

    pub(super) async fn apply(&self, client: &Client) -> Result<ApplyOutcome> {
        self.send(client, false).await
    }

    async fn send(&self, client: &Client, dry_run: bool) -> Result<ApplyOutcome> {
        let resources = self.resources.iter().map(|resource| resource.fields.clone()).collect();
        let request = ApplyRequest { resources, dry_run, ..self.options.clone() };
        let response = match client.post("apply", &request).await {
            Err(ClientError::Problem { errors, .. })
                if errors.iter().any(is_unsupported_option) =>
            {
                let request = ApplyRequest {
                    take_over: None,
                    paths: Vec::new(),
                    repository: None,
                    ..request
                };
                client.post("apply", &request).await?
            }
            result => result?,
        };
        Ok(ApplyOutcome { result: decode_response(&response)?, response })
    }

    /// Prints the outcome, and fails if any resource was rejected.
    pub(super) fn report(&self, outcome: &ApplyOutcome, output: Output) -> Result<()> {
        if !output.print_if_structured(&outcome.response) {
            diff::print(&outcome.result, &self.resources);
        }

        let mut errors = Vec::new();
        for item in outcome.result.items.iter().filter(|item| item.action.is(ApplyAction::Refused))
        {
            let resource = item.index.and_then(|index| self.resources.get(index));
            errors
                .extend(item.errors.iter().map(|error| with_location(resource, &item.name, error)));
        }

        let detail = if outcome.result.truncated {
            "nothing was applied; correct these fields, and run it again to see further errors"
        } else {
            "nothing was applied; correct these fields"
        };
        if errors.is_empty() {
            Ok(())
        } else {
            Err(validation_error("Refused", detail, errors).into())
        }
    }
}

/// Detects an older control plane that doesn't support `take_over`, `paths` or `repository`. Newer
/// versions never reject `take_over`.
fn is_unsupported_option(problem: &FieldProblem) -> bool {
    problem.field == "take_over"
}

/// Prefixes a validation error with the resource's file, line and name.
pub(super) fn with_location(
    resource: Option<&Resource>,
    name: &str,
    error: &FieldProblem,
) -> FieldProblem {
    let location = resource.map(|resource| format!("{}: ", resource.location)).unwrap_or_default();
    // Avoid `FieldProblem::new`, which would redact the location because it doesn't look like a
    // field name.
    let field = format!("{location}{name} {}", error.field).trim().to_owned();
    FieldProblem { field, rule: error.rule.clone() }
}
