//! Converts the GET operations of a Swagger 2.0, OpenAPI 3.0 or OpenAPI 3.1 document.
//!
//! Only the given file is read. References to other files and URLs are never followed.
//!
//! | part of a monitor | module |
//! |---|---|
//! | name | `name` |
//! | target and headers | `server`, `parameter`, `example`, `style`, `request` |
//! | credentials | `security` |
//! | expected status | `response` |
//! | schema | `schema`, `translation`, `keyword`, `composition` |

mod composition;
mod document;
mod example;
mod keyword;
mod name;
mod parameter;
mod request;
mod response;
mod schema;
mod security;
mod server;
mod style;
#[cfg(test)]
mod tests;
mod translation;

use super::draft::Draft;
use super::imported::Imported;
use anyhow::{Result, ensure};
use document::{Document, Operation};
use hyperverge_protocol::monitor::Kind;
use parameter::Values;
use request::Request;
use serde_json::Value;
use server::Servers;
use std::path::PathBuf;
use translation::Patterns;
use url::Url;

pub(crate) use document::parse;

/// The most operations of a document.
const OPERATIONS: usize = 50_000;

/// Options of `import openapi`.
#[derive(Debug, Default, clap::Args)]
pub struct Options {
    /// The document, as JSON or YAML.
    file: PathBuf,
    /// Where the API runs. A URL without a path keeps the base path of the document. The default
    /// is the document's server.
    #[arg(long, value_name = "URL", value_parser = server::base_url)]
    base_url: Option<Url>,
    /// The value of a parameter, such as `id=42`, or `getOrder.id=42` for one operation. Can be
    /// repeated.
    #[arg(long = "value", value_name = "NAME=VALUE", value_parser = parameter::pair)]
    values: Vec<(String, String)>,
    /// The beginning of each monitor's name. The default is the document's title.
    #[arg(long, value_name = "NAME")]
    prefix: Option<String>,
}

impl Options {
    /// The options for an uploaded document. The error says what is wrong with `base_url`.
    pub fn of_upload(
        base_url: Option<&str>,
        values: Vec<(String, String)>,
        prefix: Option<String>,
    ) -> Result<Self, String> {
        let base_url = base_url.map(server::base_url).transpose()?;
        Ok(Self { file: PathBuf::new(), base_url, values, prefix })
    }
}

/// What the operations of one document share.
struct Importer<'a> {
    document: Document<'a>,
    servers: Servers,
    values: Values<'a>,
    patterns: Patterns,
    prefix: String,
}

pub fn read(options: &Options) -> Result<Imported> {
    convert(&document::read(&options.file)?, options)
}

fn convert(root: &Value, options: &Options) -> Result<Imported> {
    add(root, options, Imported::default())
}

pub(crate) fn add(root: &Value, options: &Options, mut imported: Imported) -> Result<Imported> {
    let document = Document::new(root)?;
    let operations = document.operations(&mut imported);
    ensure!(operations.len() <= OPERATIONS, "the document has more than {OPERATIONS} operations");
    let (reads, others): (Vec<_>, Vec<_>) = operations.iter().partition(|one| one.method == "get");
    let title = options.prefix.as_deref().or(root["info"]["title"].as_str());
    let mut importer = Importer {
        document,
        servers: Servers::new(document, options.base_url.clone(), &reads)?,
        values: Values::new(&options.values),
        patterns: Patterns::default(),
        prefix: name::prefix(title.unwrap_or("api")),
    };
    for operation in others {
        imported.leave_out(&operation.title(), "only GET operations are imported");
    }
    for (operation, name) in reads.iter().zip(name::all(&importer.prefix, &reads)) {
        imported.add_as(&name, &operation.title(), importer.monitor(operation));
    }
    for name in importer.values.unused() {
        imported.leave_out(&format!("--value {name}"), "no GET operation has this parameter");
    }
    Ok(imported)
}

impl Importer<'_> {
    fn monitor(&mut self, operation: &Operation<'_>) -> Result<Draft, String> {
        let document = self.document;
        let mut request = Request::new(self.servers.of(operation)?, operation.path);
        let mut draft = Draft::new(Kind::Http, "");
        security::add(document, operation, &self.prefix, &mut request, &mut draft)?;
        parameter::add(document, operation, &mut self.values, &mut request, &mut draft)?;
        let source = response::add(document, operation, &mut request, &mut draft)?;
        request.add_to(&mut draft);
        security::note_visible_keys(&mut draft);
        if let Some(source) = source {
            schema::add(document, &source, &mut self.patterns, &mut draft);
        }
        draft.spec.labels.insert("api".to_owned(), self.prefix.clone());
        Ok(draft)
    }
}
