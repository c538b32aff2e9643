//! Turns errors into Terraform diagnostics, which point to the attribute that caused them.

use crate::backend::ApiError;
use crate::exceptions::attribute_name;
use crate::messages::{AttributePath, Diagnostic, SEVERITY_ERROR, SEVERITY_WARNING};
use crate::schema::Attributes;
use hyperverge_protocol::problem::FieldProblem;

impl Diagnostic {
    pub(crate) fn error(summary: &str, detail: String) -> Self {
        Self { severity: SEVERITY_ERROR, summary: summary.to_owned(), detail, attribute: None }
    }

    pub(crate) fn warning(detail: String) -> Self {
        Self { severity: SEVERITY_WARNING, ..Self::error("Warning from HyperVerge", detail) }
    }

    /// `problem` refers to a field of a resource in `POST /apply`.
    pub(crate) fn invalid_value(attributes: &Attributes, problem: &FieldProblem) -> Self {
        let (first, rest) = split_path(problem);
        // With the path of a nested attribute, OpenTofu points to the whole resource instead.
        let attribute = attributes.contains_key(first).then(|| AttributePath::top_level(first));
        let detail = format!("{first}{rest} {}", problem.rule).trim().to_owned();
        Self { attribute, ..Self::error("Invalid value", detail) }
    }
}

/// Returns the top-level attribute that `problem` refers to, and the rest of its path.
pub(crate) fn split_path(problem: &FieldProblem) -> (&str, &str) {
    let field = problem.field.strip_prefix("resources[0]").unwrap_or(&problem.field);
    let field = field.trim_start_matches('.');
    let (first, rest) = field.split_at(field.find(['.', '[']).unwrap_or(field.len()));
    (if first == "type" { "kind" } else { attribute_name(first) }, rest)
}

pub(crate) fn from_api_error(attributes: &Attributes, error: &ApiError) -> Vec<Diagnostic> {
    match error {
        ApiError::Rejected { errors, .. } if !errors.is_empty() => {
            errors.iter().map(|problem| Diagnostic::invalid_value(attributes, problem)).collect()
        }
        _ => vec![Diagnostic::error("The request to HyperVerge failed", error.to_string())],
    }
}
