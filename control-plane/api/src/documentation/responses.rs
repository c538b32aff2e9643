//! Documents each operation's success and error responses.
//!
//! The possible errors are inferred from the operation, such as whether it requires authentication,
//! a body or a path ID. Handlers therefore only document their special cases. To document a new
//! status code for many operations, add it to [`SHARED_PROBLEMS`].

use super::ProblemBody;
use utoipa::ToSchema;
use utoipa::openapi::header::{Header, HeaderBuilder};
use utoipa::openapi::path::{Operation, ParameterIn};
use utoipa::openapi::{
    Components, Content, Object, Ref, RefOr, Response, ResponseBuilder, Schema, Type,
};

/// The name of the shared HTTP 304 response.
const NOT_MODIFIED: &str = "NotModified";
const PROBLEM_CONTENT_TYPE: &str = "application/problem+json";

/// An error that several operations can return.
struct SharedProblem {
    status: &'static str,
    /// The response's name in the OpenAPI document.
    name: &'static str,
    description: &'static str,
    applies_to: fn(&OperationShape) -> bool,
}

/// The properties of an operation that determine which errors it can return.
struct OperationShape {
    is_write: bool,
    requires_auth: bool,
    has_body: bool,
    has_path_id: bool,
    /// Whether the path accepts a name that several resources can share.
    has_ambiguous_name: bool,
    has_query: bool,
    has_precondition: bool,
}

#[rustfmt::skip]
const SHARED_PROBLEMS: [SharedProblem; 13] = [
    problem("400", "Malformed", "The request body, the query string or a header is malformed.",
        |shape| shape.has_body || shape.has_query || shape.has_precondition),
    problem("401", "Unauthenticated", "The access token is missing, invalid or expired. Sign in, or refresh the session.",
        |shape| shape.requires_auth),
    problem("403", "Forbidden", "You do not have permission to perform this action.",
        |shape| shape.requires_auth || shape.is_write),
    problem("404", "NotFound", "The resource was not found in your organisation.",
        |shape| shape.has_path_id),
    problem("408", "TimedOut", "The server timed out waiting for the request body.",
        |shape| shape.has_body),
    problem("409", "Conflict", "The request conflicts with the resource's current state. For example, the name is \
         already in use.",
        |shape| (shape.is_write && shape.requires_auth) || shape.has_ambiguous_name),
    problem("412", "PreconditionFailed", "The resource was modified after you fetched it. Fetch it again and retry.",
        |shape| shape.has_precondition),
    problem("413", "TooLarge", "The request body is too large.",
        |shape| shape.has_body),
    problem("415", "UnsupportedMediaType", "The Content-Type is not JSON.",
        |shape| shape.has_body),
    problem("422", "Invalid", "Validation failed. `errors` lists the invalid fields and parameters.",
        |shape| shape.is_write || shape.has_query),
    problem("429", "TooManyRequests", "Rate limit exceeded. Try again after `Retry-After` seconds.",
        |_| true),
    problem("500", "Internal", "Internal server error. Search the server log for the request ID in `instance`.",
        |_| true),
    problem("503", "Unavailable", "The server or its database is busy. Try again after `Retry-After` seconds.",
        |_| true),
];

const fn problem(
    status: &'static str,
    name: &'static str,
    description: &'static str,
    applies_to: fn(&OperationShape) -> bool,
) -> SharedProblem {
    SharedProblem { status, name, description, applies_to }
}

/// Registers the shared responses as reusable components.
pub(super) fn add_shared_responses(components: &mut Components) {
    let not_modified = ResponseBuilder::new()
        .description("Not modified. The resource still matches the ETag in `If-None-Match`.");
    components.responses.insert(NOT_MODIFIED.to_owned(), not_modified.build().into());

    for problem in &SHARED_PROBLEMS {
        let mut response = ResponseBuilder::new().description(problem.description).build();
        add_problem_body(&mut response);
        let header = match problem.status {
            "401" => Some(("WWW-Authenticate", text_header("`Bearer`"))),
            "429" | "503" => Some(("Retry-After", seconds_header())),
            _ => None,
        };
        response.headers.extend(header.map(|(name, header)| (name.to_owned(), header.into())));
        components.responses.insert(problem.name.to_owned(), response.into());
    }
}

/// Fills in the responses declared by the handler, and adds the shared errors that apply.
pub(super) fn complete_responses(
    path: &str,
    is_write: bool,
    operation: &mut Operation,
    components: &Components,
) {
    let shape = OperationShape::new(path, is_write, operation);
    let responses = &mut operation.responses.responses;
    for (status, response) in responses.iter_mut() {
        let RefOr::T(response) = response else { continue };
        if status.starts_with('2') {
            describe_success(status, response, components);
        } else if !status.starts_with('3') && response.content.is_empty() {
            add_problem_body(response);
        }
    }

    if !is_write {
        let not_modified = Ref::from_response_name(NOT_MODIFIED).into();
        responses.insert("304".to_owned(), not_modified);
    }
    for problem in SHARED_PROBLEMS.iter().filter(|problem| (problem.applies_to)(&shape)) {
        let reference = || Ref::from_response_name(problem.name).into();
        responses.entry(problem.status.to_owned()).or_insert_with(reference);
    }
}

impl OperationShape {
    fn new(path: &str, is_write: bool, operation: &Operation) -> Self {
        let parameters = operation.parameters.iter().flatten().filter_map(|parameter| {
            let RefOr::T(parameter) = parameter else { return None };
            Some((&parameter.parameter_in, parameter.name.as_str()))
        });
        let parameters: Vec<_> = parameters.collect();
        let has_header = |name| parameters.contains(&(&ParameterIn::Header, name));

        Self {
            is_write,
            // Authentication is required by default, and only public operations override
            // `security`.
            requires_auth: operation.security.is_none(),
            has_body: operation.request_body.is_some(),
            has_path_id: path.contains('{'),
            has_ambiguous_name: path.contains("/maintenance-windows/{"),
            has_query: parameters.iter().any(|(location, _)| **location == ParameterIn::Query),
            has_precondition: has_header("If-Match"),
        }
    }
}

fn add_problem_body(response: &mut Response) {
    let schema = Ref::from_schema_name(ProblemBody::name());
    response.content.insert(PROBLEM_CONTENT_TYPE.to_owned(), Content::new(Some(schema)).into());
}

/// Gives a success response a default description, taken from the first sentence of its schema's
/// description.
fn describe_success(status: &str, response: &mut Response, components: &Components) {
    if status == "201" {
        let location = text_header("The URL path of the created resource, if available");
        response.headers.entry("Location".to_owned()).or_insert(location.into());
    }
    if !response.description.is_empty() {
        return;
    }

    let content = response.content.values().find_map(|content| match content {
        RefOr::T(content) => content.schema.as_ref(),
        RefOr::Ref(_) => None,
    });
    let body_summary = content.and_then(|schema| schema_summary(schema, components));
    response.description = match (status, body_summary) {
        (_, Some(text)) => text,
        ("204", None) => "Success. The response has no body.".to_owned(),
        (_, None) => "Success.".to_owned(),
    };
}

/// Returns the first sentence of a referenced schema's description.
fn schema_summary(schema: &RefOr<Schema>, components: &Components) -> Option<String> {
    let RefOr::Ref(reference) = schema else { return None };
    let name = reference.ref_location.rsplit('/').next()?;
    let RefOr::T(Schema::Object(object)) = components.schemas.get(name)? else { return None };
    let description = object.description.as_deref()?;
    let sentence = description.split(". ").next().unwrap_or(description).replace('\n', " ");
    Some(sentence.trim_end_matches('.').to_owned() + ".")
}

fn text_header(description: &str) -> Header {
    HeaderBuilder::from(Header::default()).description(Some(description)).build()
}

fn seconds_header() -> Header {
    let header = Header::new(Object::with_type(Type::Integer));
    HeaderBuilder::from(header)
        .description(Some("The number of seconds to wait before retrying"))
        .build()
}
