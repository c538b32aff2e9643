//! The `hyperverge validate` command, which validates resource files without contacting a control
//! plane.

use super::kind::Kind;
use super::plan::placed;
use super::read::{self, Resource};
use super::{Paths, rules, unset};
use crate::malformed::Malformed;
use crate::print;
use crate::session::{Output, invalid};
use anyhow::Result;
use hyperverge_import::variables::UnsetVariable;
use hyperverge_protocol::problem::FieldProblem;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;

/// Maximum number of errors to report.
const ERRORS: usize = 1_000;
/// Fields that affect how other fields are validated.
const DECISIVE: [&str; 4] = ["type", "target", "interval", "timeout"];

/// Arguments for `hyperverge validate`.
#[derive(Debug, clap::Args)]
pub struct Options {
    #[command(flatten)]
    paths: Paths,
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
    let (resources, errors) = match read::with_unset(&paths.file) {
        Ok(found) if found.is_empty() => {
            (0, vec![FieldProblem::new("files", "must have a resource")])
        }
        Ok(found) => {
            unset::warn("checked", &found);
            found.iter().for_each(|(resource, _)| rules::warn(resource));
            (found.len(), errors(&found))
        }
        Err(error) => {
            let Malformed { place, cause } = error.downcast::<Malformed>()?;
            (0, vec![FieldProblem { field: format!("{place}:"), rule: cause }])
        }
    };

    let report = Report { valid: errors.is_empty(), resources, errors };
    let is_printed = output.printed(&json!(report));
    if !report.valid {
        return Err(invalid("Invalid", "correct these errors", report.errors).into());
    }
    if !is_printed {
        print::line(&match resources {
            1 => "1 resource is valid.".to_owned(),
            count => format!("{count} resources are valid."),
        });
    }
    Ok(())
}

pub(super) fn errors(found: &[(Resource, Vec<UnsetVariable>)]) -> Vec<FieldProblem> {
    let (mut errors, mut places) = (Vec::new(), BTreeMap::new());
    for (resource, unset) in found {
        let name = resource.fields["name"].as_str().unwrap_or_default();
        let Some(kind) = Kind::of(&resource.fields) else {
            errors.push(placed(Some(resource), name, &FieldProblem::new("kind", Kind::rule())));
            continue;
        };

        let mut problems = problems(kind, resource, unset);
        let is_known = !name.is_empty() && unset.iter().all(|one| one.field != "name");
        let other = places.insert((kind, kind.stored_name(name)), &resource.place);
        if let Some(other) = other.filter(|_| is_known) {
            problems.push(FieldProblem::new("name", format!("is also used in {other}")));
        }
        errors.extend(problems.iter().map(|problem| placed(Some(resource), name, problem)));
        if errors.len() >= ERRORS {
            break;
        }
    }
    errors.truncate(ERRORS);
    errors
}

/// Returns a resource's errors, excluding those caused by the placeholder for an unset variable.
fn problems(kind: Kind, resource: &Resource, unset: &[UnsetVariable]) -> Vec<FieldProblem> {
    let is_unset = |problem: &FieldProblem| unset.iter().any(|one| is_about(problem, &one.field));
    let rules::Problems { form, all } = rules::check(kind, &resource.fields);
    let is_open = all.iter().any(|one| is_unset(one) && DECISIVE.contains(&one.field.as_str()));
    let mut problems = if is_open { form } else { all };
    problems.retain(|problem| !is_unset(problem) || is_unknown_field(problem));
    problems
}

/// Returns `true` if the error refers to `field`, including when a single value stands for a
/// one-item list.
fn is_about(problem: &FieldProblem, field: &str) -> bool {
    let is_whole = problem.field == "policy.quorum" && field.starts_with(&problem.field);
    is_whole || problem.field == field || problem.field.strip_suffix("[0]") == Some(field)
}

/// Returns `true` for an unknown-field error, which applies regardless of the field's value.
fn is_unknown_field(problem: &FieldProblem) -> bool {
    problem.rule.starts_with("is not a known field")
}
