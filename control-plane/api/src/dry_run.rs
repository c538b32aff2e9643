//! Rejects a write with an option that its handler wouldn't notice: an unknown query parameter, or
//! a request for a dry run.
//!
//! Operations with a request body either support `dry_run` there, or reject it as an unknown field.
//! Routes outside `/api/v1` accept other parameters, because jobs, email clients and users of the
//! Node system add their own.

use crate::admission::RequestMemory;
use crate::input::query_pairs;
use crate::limits::MAX_UNEXPECTED_BODY_BYTES;
use crate::{Problem, body};
use axum::body::HttpBody;
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::Method;
use http::header::CONTENT_ENCODING;
use serde_json::value::RawValue;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use url::form_urlencoded;
use utoipa::openapi::path::{Parameter, ParameterIn};
use utoipa::openapi::{OpenApi, RefOr};

/// The usual names of the option, in lower case and without punctuation.
const OPTION_NAMES: [&str; 6] =
    ["dryrun", "xdryrun", "validateonly", "preview", "simulate", "whatif"];
const FALSE_VALUES: [&str; 6] = ["false", "0", "no", "off", "none", "null"];

/// What the write operations of the API accept, according to the OpenAPI document.
pub(crate) struct WriteOperations {
    /// The routes whose `POST` operation takes no request body, without the `/api/v1` prefix.
    bodiless_routes: BTreeSet<String>,
    /// The names of each operation's query parameters, keyed by method and route.
    query_parameters: HashMap<(Method, String), Vec<String>>,
}

impl WriteOperations {
    pub(crate) fn new(document: &OpenApi) -> Arc<Self> {
        let mut bodiless_routes = BTreeSet::new();
        let mut query_parameters = HashMap::new();
        for (route, item) in &document.paths.paths {
            if item.post.as_ref().is_some_and(|post| post.request_body.is_none()) {
                bodiless_routes.insert(route.trim_start_matches("/api/v1").to_owned());
            }

            for (method, operation) in [
                (Method::POST, &item.post),
                (Method::PUT, &item.put),
                (Method::PATCH, &item.patch),
                (Method::DELETE, &item.delete),
            ] {
                let Some(operation) = operation else { continue };
                let names =
                    operation.parameters.iter().flatten().filter_map(|parameter| match parameter {
                        RefOr::T(Parameter { name, parameter_in: ParameterIn::Query, .. }) => {
                            Some(name.clone())
                        }
                        _ => None,
                    });
                query_parameters.insert((method, route.clone()), names.collect());
            }
        }
        Arc::new(Self { bodiless_routes, query_parameters })
    }

    fn check_parameter(&self, method: &Method, route: &str, name: &str) -> Result<(), Problem> {
        let Some(known_names) = self.query_parameters.get(&(method.clone(), route.to_owned()))
        else {
            return Ok(());
        };
        // Clients may send `merge` with every patch. It has no effect on a flat resource.
        if known_names.iter().any(|known| known == name)
            || (method == Method::PATCH && name == "merge")
        {
            return Ok(());
        }

        let advice = if known_names.is_empty() {
            "remove it".to_owned()
        } else {
            format!("expected {}", known_names.join(" or "))
        };
        let rule = format!("is not a known query parameter, so nothing was changed; {advice}");
        Err(Problem::invalid_field(name, rule))
    }
}

pub(crate) async fn reject_unsupported(
    State(operations): State<Arc<WriteOperations>>,
    matched_path: MatchedPath,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let route = matched_path.as_str().trim_start_matches("/api/v1");
    // A ping is a write even if it uses GET.
    if request.method().is_safe() && !route.starts_with("/ping/") {
        return Ok(next.run(request).await);
    }

    for (name, value) in query_pairs(request.uri()) {
        // For a one-off check, `preview` requests the target's response.
        if route != "/checks" || name != "preview" {
            check_option(&name, &value)?;
        }
        operations.check_parameter(request.method(), matched_path.as_str(), &name)?;
    }
    for (name, value) in request.headers() {
        check_option(name.as_str(), value.to_str().unwrap_or_default())?;
    }
    for header in request.headers().get_all("prefer") {
        for preference in header.to_str().unwrap_or_default().split([',', ';']) {
            let (name, value) = preference.split_once('=').unwrap_or((preference, ""));
            check_option(name.trim(), value.trim_matches([' ', '"']))?;
        }
    }

    let ignores_body =
        request.method() == Method::DELETE || operations.bodiless_routes.contains(route);
    if !ignores_body || request.body().is_end_stream() {
        return Ok(next.run(request).await);
    }

    let memory = request.extensions().get::<RequestMemory>().cloned();
    let reserve = |bytes| memory.as_ref().map_or(Ok(()), |memory| memory.reserve(bytes));
    let (mut parts, body) = request.into_parts();
    let request = Request::from_parts(parts.clone(), body);
    let body = body::read(request, MAX_UNEXPECTED_BODY_BYTES, reserve).await?;
    check_body(&body)?;
    parts.headers.remove(CONTENT_ENCODING);
    Ok(next.run(Request::from_parts(parts, body.into())).await)
}

/// Checks a JSON object or a form. The content type is no guide, because `curl --data` labels
/// both as a form.
fn check_body(body: &[u8]) -> Result<(), Problem> {
    match serde_json::from_slice::<BTreeMap<String, &RawValue>>(body) {
        Ok(fields) => fields
            .iter()
            .try_for_each(|(name, value)| check_option(name, value.get().trim_matches('"'))),
        Err(_) if body.starts_with(b"--") => check_multipart(&String::from_utf8_lossy(body)),
        Err(_) => {
            form_urlencoded::parse(body).try_for_each(|(name, value)| check_option(&name, &value))
        }
    }
}

/// Checks the fields of a `multipart/form-data` body, which `curl --form` sends.
fn check_multipart(body: &str) -> Result<(), Problem> {
    for part in body.split("\r\n--") {
        if let Some((headers, value)) = part.split_once("\r\n\r\n")
            && let Some(name) =
                headers.split([';', '\n']).find_map(|item| item.trim().strip_prefix("name="))
        {
            check_option(name.trim_matches('"'), value)?;
        }
    }
    Ok(())
}

fn check_option(name: &str, value: &str) -> Result<(), Problem> {
    let letters =
        name.bytes().filter(u8::is_ascii_alphabetic).map(|byte| byte.to_ascii_lowercase());
    let is_dry_run = OPTION_NAMES.iter().any(|option| letters.clone().eq(option.bytes()))
        && !FALSE_VALUES.iter().any(|text| text.eq_ignore_ascii_case(value.trim()));
    if is_dry_run {
        let rule = "is not supported here, so nothing was changed; to preview a change, set \
                    `dry_run` in the body of `POST /apply` or `PATCH /monitors`";
        return Err(Problem::invalid_field(name, rule));
    }
    Ok(())
}
