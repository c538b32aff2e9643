//! Sends resources to `POST /apply` and prints the result.

use super::read::{self, Resource};
use super::{PlanArgs, diff, other_jobs, rules, source};
use crate::client::{Client, ClientError, Paginator};
use crate::malformed::MalformedFileError;
use crate::session::{Output, client, decode_response, validation_error};
use crate::{print, teams};
use anyhow::{Result, bail, ensure};
use hyperverge_api_types::{AppliedChange, ApplyAction, ApplyRequest, ApplyResult, Source};
use hyperverge_control_core::audit::Changes;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The API requires a source name even if it isn't stored.
const UNMANAGED_SOURCE: &str = "local-files";

/// The control plane stops validating after this many errors.
const MAX_REPORTED_ERRORS: usize = 1_000;

/// A set of resources and the options for applying them.
pub(super) struct Plan {
    pub(super) resources: Vec<Resource>,
    /// The request options. The `resources` field is left empty until the request is sent.
    options: ApplyRequest,
    /// Whether the resources are assigned to a source.
    pub(super) is_managed: bool,
}

/// The response to an apply request. The control plane computes the diff, because only it can
/// compare secrets.
pub(super) struct ApplyOutcome {
    response: Value,
    pub(super) result: ApplyResult,
}

impl Plan {
    pub(super) async fn new(files: &PlanArgs, resources: Vec<Resource>) -> Result<Self> {
        let paths = &files.paths.file;
        let source = source::name(files);
        let is_managed = source.is_some();
        if files.prune {
            ensure!(
                is_managed,
                "these files are not in a Git repository, so --prune needs --source NAME"
            );
            read::reject_empty_files(paths)?;
        }
        resources.iter().for_each(rules::print_warnings);

        let source = source.unwrap_or_else(|| UNMANAGED_SOURCE.to_owned());
        let mut stored_paths = Vec::new();
        if files.prune {
            let sources = Paginator::new(&client()?, "sources").fetch_all::<Source>().await?;
            if let Some(stored) = sources.into_iter().find(|stored| stored.name == source) {
                stored_paths = stored.paths;
            }
        }

        let removed_paths = source::removed_paths(paths, stored_paths.clone());
        let others = other_jobs::load(paths, &stored_paths, !removed_paths.is_empty());
        // A search of the whole repository also finds files for other installations.
        let mut duplicates = BTreeMap::new();
        if removed_paths.is_empty() && !files.take_over {
            duplicates = other_jobs::find_duplicates(&resources, &others);
        }

        let options = ApplyRequest {
            source,
            defined_elsewhere: other_jobs::list_names(&others),
            removed_paths,
            resources: Vec::new(),
            prune: files.prune,
            dry_run: true,
            take_over: Some(files.take_over),
            paths: source::relative_paths(paths),
            repository: source::remote_path(paths),
            strict: Some(true),
            // Without a source, the resources of an earlier run look as if they were created manually.
            adopt: Some(files.adopt || files.take_over || (!is_managed && !files.strict)),
            // The stored resources can include a webhook's secret, which must stay out of CI logs.
            return_resources: Some(false),
        };
        let plan = Self { resources, options, is_managed };
        if !duplicates.is_empty() {
            plan.reject_conflicts(&duplicates).await?;
        }
        Ok(plan)
    }

    /// Fails if the plan changes a resource that another job also defines, because each job would undo
    /// the other's changes. `duplicates` maps indices of resources to the other job's file.
    async fn reject_conflicts(&self, duplicates: &BTreeMap<usize, &str>) -> Result<()> {
        for item in self.dry_run(&client()?).await?.result.items {
            if let Some(index) = item.index
                && let Some(other) = duplicates.get(&index)
                && item.action.is(ApplyAction::Changed)
            {
                let message = format!(
                    "{other} defines the same name differently; rename or remove one of them"
                );
                bail!(MalformedFileError::new(&self.resources[index].location, message));
            }
        }
        Ok(())
    }

    pub(super) async fn dry_run(&self, client: &Client) -> Result<ApplyOutcome> {
        self.send(client, true).await
    }

    pub(super) async fn apply(&self, client: &Client) -> Result<ApplyOutcome> {
        self.send(client, false).await
    }

    async fn send(&self, client: &Client, dry_run: bool) -> Result<ApplyOutcome> {
        let mut resources =
            Vec::from_iter(self.resources.iter().map(|resource| resource.fields.clone()));
        teams::fill_resources(client, &self.options.source, &mut resources).await?;
        let request = ApplyRequest { resources, dry_run, ..self.options.clone() };
        let path = if self.is_managed { "apply" } else { "apply?managed=false" };
        let response = match client.post(path, &request).await {
            Err(ClientError::Problem { errors, .. }) if errors.iter().any(is_rejection) => {
                self.rejection_response(errors)
            }
            result => result?,
        };
        Ok(ApplyOutcome { result: decode_response(&response)?, response })
    }

    /// Converts the errors of a request to an apply response, which is the format of `--json`.
    fn rejection_response(&self, errors: Vec<FieldProblem>) -> Value {
        let mut errors_by_index: BTreeMap<Option<usize>, Vec<FieldProblem>> = BTreeMap::new();
        for FieldProblem { field: path, rule } in errors {
            let (index, field) = split_resource_field(&path).unzip();
            let field = field.unwrap_or(&path).to_owned();
            errors_by_index.entry(index).or_default().push(FieldProblem { field, rule });
        }

        let items = errors_by_index.into_iter().map(|(index, errors)| {
            let text = |field: &str| self.resources.get(index?)?.fields[field].as_str();
            AppliedChange {
                index,
                kind: text("kind").unwrap_or_default().to_owned(),
                name: text("name").unwrap_or_default().to_owned(),
                action: ApplyAction::Refused.into(),
                changes: Changes::new(),
                errors,
                matched_monitors: None,
                warnings: Vec::new(),
            }
        });
        json!({ "applied": false, "unchanged": 0, "items": Vec::from_iter(items) })
    }

    /// Prints the outcome, and fails if any resource was rejected.
    pub(super) fn report(&self, outcome: &ApplyOutcome, output: Output) -> Result<()> {
        if !output.print_if_structured(&outcome.response) {
            diff::print(&outcome.result, &self.resources);
        }

        if !outcome.result.unread_paths.is_empty() {
            print::stderr_line(&format!(
                "Resources from {} aren't pruned, because this command didn't read \
                 those paths.",
                outcome.result.unread_paths.join(", ")
            ));
        }

        let mut errors = Vec::new();
        for item in outcome.result.items.iter().filter(|item| item.action.is(ApplyAction::Refused))
        {
            let resource = item.index.and_then(|index| self.resources.get(index));
            for error in &item.errors {
                // Without a colon, "shop name belongs to" would be hard to read.
                let colon = if error.field == "name" && !item.name.is_empty() { ":" } else { "" };
                errors.push(with_location(resource, &format!("{}{colon}", item.name), error));
            }
        }

        let detail = if errors.len() >= MAX_REPORTED_ERRORS {
            "nothing was applied; fix these errors, then run the command again to check for more"
        } else {
            "nothing was applied; fix these errors"
        };
        if errors.is_empty() {
            Ok(())
        } else {
            Err(validation_error("Refused", detail, errors).into())
        }
    }
}

/// Returns `true` if the error is about a resource, rather than the request as a whole.
fn is_rejection(error: &FieldProblem) -> bool {
    error.field == "prune" || split_resource_field(&error.field).is_some()
}

/// Splits a field path such as `resources[2].name` into the resource's index and its own field.
fn split_resource_field(path: &str) -> Option<(usize, &str)> {
    let (index, field) = path.strip_prefix("resources[")?.split_once(']')?;
    Some((index.parse().ok()?, field.trim_start_matches('.')))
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
