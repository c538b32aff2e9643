//! Converts the GET operations in a Swagger 2.0, OpenAPI 3.0 or OpenAPI 3.1 document to monitors.
//!
//! This module does no file I/O. The CLI first uses `bundle` to inline any referenced files.
//!
//! | Concern | Modules |
//! |---|---|
//! | Selecting operations | `selection` |
//! | Monitor names | `name` |
//! | Target and headers | `server`, `parameter`, `example`, `style`, `request` |
//! | Credentials | `security` |
//! | Expected status and content type | `response` |
//! | Response schema | `schema`, `translation`, `keyword`, `composition` |
//! | Unknown fields and unresolved references | `unread` |

mod bundle;
#[cfg(test)]
mod choice_tests;
mod composition;
mod dialect;
mod document;
mod example;
mod keyword;
mod name;
mod options;
mod parameter;
mod request;
mod response;
mod schema;
mod scheme;
mod security;
mod selection;
mod server;
mod structured;
mod style;
#[cfg(test)]
mod tests;
mod translation;
mod unread;

use super::draft::Draft;
use super::imported::ImportOutput;
use anyhow::{Result, ensure};
use dialect::SchemaSupport;
use document::{Document, Operation};
use hyperverge_protocol::monitor::Kind;
use parameter::ParameterValues;
use request::RequestBuilder;
use security::CredentialSelector;
use serde_json::Value;
use server::ServerSelector;
use std::cell::RefCell;
use url::Url;

pub use bundle::{Bundle, MAX_BUNDLE_BYTES};
pub(crate) use document::{extract_document, parse};
pub use options::{Options, base_url};
pub use server::BaseUrlError;

/// Maximum number of operations in a document.
const MAX_OPERATIONS: usize = 50_000;

/// State shared while converting a document's operations.
struct Importer<'a> {
    document: Document<'a>,
    options: &'a Options,
    servers: ServerSelector,
    values: ParameterValues<'a>,
    schema_support: SchemaSupport,
    credentials: CredentialSelector<'a>,
    prefix: String,
}

pub fn title(root: &Value) -> &str {
    root["info"]["title"].as_str().unwrap_or("api")
}

/// Converts an OpenAPI document to monitors. `location` is the document's URL, if any, and is used
/// to resolve relative server URLs.
pub fn convert(root: &Value, location: Option<&Url>, options: &Options) -> Result<ImportOutput> {
    convert_into(root, location, options, ImportOutput::default())
}

pub(crate) fn convert_into(
    root: &Value,
    location: Option<&Url>,
    options: &Options,
    mut output: ImportOutput,
) -> Result<ImportOutput> {
    let unresolved = RefCell::default();
    let document = Document { unresolved: Some(&unresolved), ..Document::new(root)? };
    let operations = document.operations(&mut output);
    ensure!(
        operations.len() <= MAX_OPERATIONS,
        "the document has more than {MAX_OPERATIONS} operations"
    );

    let (get_operations, other_operations): (Vec<_>, Vec<_>) =
        operations.iter().partition(|operation| operation.method == "get");
    let mut importer = Importer {
        document,
        options,
        servers: ServerSelector::new(
            document,
            options.base_url.as_deref(),
            location,
            &get_operations,
        )?,
        values: ParameterValues::new(&options.values),
        schema_support: SchemaSupport::new(!options.no_formats),
        credentials: CredentialSelector::new(document, options.credentials.as_deref())?,
        prefix: output.choose_prefix(options.prefix.as_deref(), title(root)),
    };

    for operation in
        other_operations.into_iter().filter(|operation| selection::is_selected(options, operation))
    {
        output.skip(&operation.title(), "only GET operations are imported");
    }
    // Generate names for all GET operations before filtering, so that names don't depend on the
    // selection.
    for (operation, name) in
        get_operations.iter().zip(name::monitor_names(&importer.prefix, &get_operations))
    {
        if selection::is_selected(options, operation) {
            output.add_named_monitor(
                &name,
                &operation.title(),
                importer.convert_operation(operation),
            );
        }
    }

    unread::ensure_files_loaded(&unresolved.borrow())?;

    for name in importer.values.unused() {
        output.add_omission(&format!("--value {name}"), "no GET operation has this parameter");
    }
    for selector in selection::unmatched_filters(options, &operations) {
        output.warn(&selector, "no operation matches this filter");
    }
    let warnings = importer.servers.warning().into_iter().map(|message| ("the server", message));
    let warnings = warnings.chain(
        importer.credentials.warnings.into_iter().map(|message| ("the credentials", message)),
    );
    for (topic, message) in
        warnings.chain(importer.schema_support.warning().map(|warning| ("the schemas", warning)))
    {
        output.warn(topic, message);
    }
    Ok(output)
}

impl<'a> Importer<'a> {
    fn convert_operation(&mut self, operation: &Operation<'a>) -> Result<Draft, String> {
        selection::ensure_importable(self.options, operation)?;
        let document = self.document;
        // Discard the errors of earlier operations that were skipped.
        unread::take_reference_errors(document);
        let mut request =
            RequestBuilder::new(self.servers.base_url_for(operation)?, operation.path);
        let mut draft = Draft::new(Kind::Http, "");

        self.credentials.apply(operation, &self.prefix, &mut request, &mut draft)?;
        if self.options.base_url.is_some() {
            security::pause_for_other_token_server(&request.base, &mut draft);
        }
        parameter::add_to_request(document, operation, &mut self.values, &mut request, &mut draft)?;
        let response_schema =
            response::apply_expectations(document, operation, &mut request, &mut draft)?;
        if self.options.no_content_type {
            draft.spec.warn.headers.clear();
        }

        request.apply_to(&mut draft);
        security::note_unredacted_secrets(&mut draft);
        if let Some(response_schema) = response_schema {
            schema::attach(document, &response_schema, &mut self.schema_support, &mut draft);
        }
        unread::report(document, operation, &mut draft);
        draft.spec.labels.insert("api".to_owned(), self.prefix.clone());
        Ok(draft)
    }
}
