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
mod style;
#[cfg(test)]
mod tests;
mod translation;

use super::draft::Draft;
use super::imported::Imported;
use anyhow::{Result, ensure};
use dialect::Dialect;
use document::{Document, Operation};
use hyperverge_protocol::monitor::Kind;
use parameter::Values;
use request::Request;
use security::Credentials;
use serde_json::Value;
use server::Servers;
use url::Url;

pub use bundle::{BYTES, Bundle};
pub(crate) use document::{embedded, parse};
pub use options::{Options, base_url};
pub use server::BaseUrlError;

/// Maximum number of operations in a document.
const OPERATIONS: usize = 50_000;

/// State shared while converting a document's operations.
struct Importer<'a> {
    document: Document<'a>,
    options: &'a Options,
    servers: Servers,
    values: Values<'a>,
    dialect: Dialect,
    credentials: Credentials<'a>,
    prefix: String,
}

pub fn title(root: &Value) -> &str {
    root["info"]["title"].as_str().unwrap_or("api")
}

/// Converts an OpenAPI document to monitors. `location` is the document's URL, if any, and is used
/// to resolve relative server URLs.
pub fn convert(root: &Value, location: Option<&Url>, options: &Options) -> Result<Imported> {
    add(root, location, options, Imported::default())
}

pub(crate) fn add(
    root: &Value,
    location: Option<&Url>,
    options: &Options,
    mut imported: Imported,
) -> Result<Imported> {
    let document = Document::new(root)?;
    let operations = document.operations(&mut imported);
    ensure!(operations.len() <= OPERATIONS, "the document has more than {OPERATIONS} operations");

    let (reads, others): (Vec<_>, Vec<_>) = operations.iter().partition(|one| one.method == "get");
    let mut importer = Importer {
        document,
        options,
        servers: Servers::new(document, (options.base_url.as_deref(), location), &reads)?,
        values: Values::new(&options.values),
        dialect: Dialect::new(!options.no_formats),
        credentials: Credentials::new(document, options.credentials.as_deref())?,
        prefix: imported.prefix(options.prefix.as_deref(), title(root)),
    };

    for operation in others.into_iter().filter(|one| selection::is_chosen(options, one)) {
        imported.leave_out(&operation.title(), "only GET operations are imported");
    }
    // Generate names for all GET operations before filtering, so that names don't depend on the
    // selection.
    for (operation, name) in reads.iter().zip(name::all(&importer.prefix, &reads)) {
        if selection::is_chosen(options, operation) {
            imported.add_as(&name, &operation.title(), importer.monitor(operation));
        }
    }

    for name in importer.values.unused() {
        imported.leave_out(&format!("--value {name}"), "no GET operation has this parameter");
    }
    for choice in selection::unused(options, &operations) {
        imported.warn(&choice, "it matches no operation");
    }
    let warnings = importer.servers.warning().into_iter().map(|what| ("the server", what));
    let warnings =
        warnings.chain(importer.credentials.warnings.into_iter().map(|it| ("the credentials", it)));
    for (whose, what) in warnings.chain(importer.dialect.warning().map(|it| ("the schemas", it))) {
        imported.warn(whose, what);
    }
    Ok(imported)
}

impl<'a> Importer<'a> {
    fn monitor(&mut self, operation: &Operation<'a>) -> Result<Draft, String> {
        selection::judge(self.options, operation)?;
        let document = self.document;
        let mut request = Request::new(self.servers.of(operation)?, operation.path);
        let mut draft = Draft::new(Kind::Http, "");

        self.credentials.add(operation, &self.prefix, &mut request, &mut draft)?;
        parameter::add(document, operation, &mut self.values, &mut request, &mut draft)?;
        let source = response::add(document, operation, &mut request, &mut draft)?;
        if self.options.no_content_type {
            draft.spec.warn.headers.clear();
        }

        request.add_to(&mut draft);
        security::note_visible_keys(&mut draft);
        if let Some(source) = source {
            schema::add(document, &source, &mut self.dialect, &mut draft);
        }
        draft.spec.labels.insert("api".to_owned(), self.prefix.clone());
        Ok(draft)
    }
}
