//! The `hyperverge validate` command, which validates resource files without contacting a control
//! plane.

use super::kind::Kind;
use super::plan::with_location;
use super::read::{self, Resource};
use super::{PathArgs, rules, unset};
use crate::malformed::MalformedFileError;
use crate::print;
use crate::session::{Output, validation_error};
use anyhow::Result;
use hyperverge_import::variables::UnsetVariable;
use hyperverge_protocol::problem::FieldProblem;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;

/// Maximum number of errors to report.
const MAX_ERRORS: usize = 1_000;
/// Fields that affect how other fields are validated.
const PREREQUISITE_FIELDS: [&str; 4] = ["type", "target", "interval", "timeout"];

/// Arguments for `hyperverge validate`.
#[derive(Debug, clap::Args)]
pub struct Options {
    #[command(flatten)]
    paths: PathArgs,
    #[command(flatten)]
    output: Output,
}

#[derive(Serialize)]
struct Report {
    valid: bool,
    /// Number of resources read, or 0 if a file was malformed.
    resources: usize,
    errors: Vec<FieldProblem>,
}

pub(crate) fn run(Options { paths, output }: &Options) -> Result<()> {
    let (resources, errors) = match read::load_allowing_unset(&paths.file) {
        Ok(loaded) if loaded.is_empty() => {
            (0, vec![FieldProblem::new("files", "must contain at least one resource")])
        }
        Ok(loaded_resources) => {
            unset::warn_about_unset("checked", &loaded_resources);
            loaded_resources.iter().for_each(|(resource, _)| rules::print_warnings(resource));
            (loaded_resources.len(), collect_errors(&loaded_resources))
        }
        Err(error) => {
            let MalformedFileError { location, cause } = error.downcast::<MalformedFileError>()?;
            (0, vec![FieldProblem { field: format!("{location}:"), rule: cause }])
        }
    };

    let report = Report { valid: errors.is_empty(), resources, errors };
    let is_printed = output.print_if_structured(&json!(report));
    if !report.valid {
        return Err(validation_error("Validation failed", "fix these errors", report.errors).into());
    }
    if !is_printed {
        print::line(&match resources {
            1 => "1 resource is valid.".to_owned(),
            count => format!("{count} resources are valid."),
        });
    }
    Ok(())
}

pub(super) fn collect_errors(resources: &[(Resource, Vec<UnsetVariable>)]) -> Vec<FieldProblem> {
    let mut errors = Vec::new();
    let mut locations = BTreeMap::new();
    for (resource, unset_variables) in resources {
        let name = resource.fields["name"].as_str().unwrap_or_default();
        let Some(kind) = Kind::from_resource(&resource.fields) else {
            errors.push(with_location(
                Some(resource),
                name,
                &FieldProblem::new("kind", Kind::unknown_kind_message()),
            ));
            continue;
        };

        let mut problems = resource_errors(kind, resource, unset_variables);
        let has_known_name =
            !name.is_empty() && unset_variables.iter().all(|variable| variable.field != "name");
        // Maintenance windows can share a name, as long as they aren't identical.
        let window_fields = (kind == Kind::MaintenanceWindow).then(|| {
            ["matchers", "starts_at", "ends_at", "repeats"]
                .map(|field| resource.fields[field].to_string())
        });
        let duplicate =
            locations.insert((kind, kind.normalise_name(name), window_fields), &resource.location);
        if let Some(duplicate) = duplicate.filter(|_| has_known_name) {
            problems.push(FieldProblem::new("name", format!("is also used in {duplicate}")));
        }
        errors.extend(problems.iter().map(|problem| with_location(Some(resource), name, problem)));
        if errors.len() >= MAX_ERRORS {
            break;
        }
    }
    errors.truncate(MAX_ERRORS);
    errors
}

/// Returns a resource's errors, excluding those caused by the placeholder for an unset variable.
fn resource_errors(
    kind: Kind,
    resource: &Resource,
    unset_variables: &[UnsetVariable],
) -> Vec<FieldProblem> {
    let is_unset = |problem: &FieldProblem| {
        unset_variables.iter().any(|variable| refers_to_field(problem, &variable.field))
    };
    let rules::ValidationErrors { parse_errors, all_errors } =
        rules::validate_resource(kind, &resource.fields);
    let has_unset_prerequisite = all_errors
        .iter()
        .any(|problem| is_unset(problem) && PREREQUISITE_FIELDS.contains(&problem.field.as_str()));
    let mut problems = if has_unset_prerequisite { parse_errors } else { all_errors };
    problems.retain(|problem| !is_unset(problem) || is_unknown_field(problem));
    problems
}

/// Returns `true` if the error refers to `field`, including when a single value stands for a
/// one-item list.
pub(super) fn refers_to_field(problem: &FieldProblem, field: &str) -> bool {
    let is_quorum_error = problem.field == "policy.quorum" && field.starts_with(&problem.field);
    is_quorum_error || problem.field == field || problem.field.strip_suffix("[0]") == Some(field)
}

/// Returns `true` for an unknown-field error, which applies regardless of the field's value.
fn is_unknown_field(problem: &FieldProblem) -> bool {
    problem.rule.starts_with("is not a known field")
}
