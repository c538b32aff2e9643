//! Converts files uploaded to the control plane, without reading the host's files or environment
//! variables.

mod budget;

pub(crate) use budget::MemoryBudget;
pub use budget::TOO_LARGE_MESSAGE;

use crate::documents::{Document, Origin};
use crate::report::{Group, group_by_cause};
use crate::{
    ImportOutput, blackbox, file, gatus, openapi, openstatus, postman, uptime_kuma, urls, variables,
};
use anyhow::{Context, Result, anyhow, ensure};
use hyperverge_platform::text;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::rc::Rc;

/// Maximum total size of the converted monitors, in bytes of JSON.
const MAX_OUTPUT_BYTES: usize = 16 * 1024 * 1024;

type ParseFn = fn(&str, usize) -> Result<Vec<Value>, String>;

#[derive(Debug)]
pub struct File {
    pub name: String,
    pub content: Vec<u8>,
}

#[derive(Debug)]
pub enum Format {
    UptimeKuma,
    Gatus,
    Openstatus,
    Blackbox,
    Openapi(openapi::Options),
    /// A collection, and optionally an environment.
    Postman(postman::Options),
    Urls,
}

#[derive(Debug)]
pub struct Conversion {
    /// The resources to send to `POST /apply`, with variables expanded.
    pub resources: Vec<Value>,
    /// Items that weren't converted, as pairs of monitor or section name and description.
    pub skipped: Vec<(String, String)>,
    /// Items that were converted but need review, as pairs of monitor or section name and
    /// description.
    pub warnings: Vec<(String, String)>,
    /// The same items as `skipped` and `warnings`, grouped by cause.
    pub report: Vec<Group>,
    /// Names of the variables that have no value.
    pub unset_variables: BTreeSet<String>,
}

/// Converts the uploaded files, looking up variables in `values` instead of the environment.
pub async fn convert(
    format: Format,
    files: Vec<File>,
    values: &BTreeMap<String, String>,
) -> Result<Conversion> {
    let budget = MemoryBudget::default();
    let imported = import(format, files, &budget).await;
    ensure!(!budget.is_exhausted(), TOO_LARGE_MESSAGE);
    let imported = imported?;

    let lookup =
        |name: &str| values.get(name).filter(|value| budget.consume_bytes(value.len())).cloned();
    let mut resources = Vec::new();
    let mut unset_variables = BTreeSet::new();
    ensure!(!imported.is_full(), TOO_LARGE_MESSAGE);
    for (name, mut resource) in imported.resources() {
        let unset_references = variables::expand(&mut resource, &lookup).context(name)?;
        unset_variables.extend(unset_references.into_iter().map(|reference| reference.variable));
        resources.push(resource);
    }

    ensure!(!budget.is_exhausted(), TOO_LARGE_MESSAGE);
    Ok(Conversion {
        resources,
        skipped: imported.omissions(),
        warnings: imported.warnings(),
        report: group_by_cause(&imported.findings),
        unset_variables,
    })
}

async fn import(format: Format, files: Vec<File>, budget: &MemoryBudget) -> Result<ImportOutput> {
    let mut imported = ImportOutput::with_size_limit(MAX_OUTPUT_BYTES);
    let parse_document =
        |file: File, parse: ParseFn| exactly_one(parse_file(&file, parse, budget)?, "document");
    match format {
        Format::Gatus => gatus::import(&parse_documents(&files, budget)?, &mut imported),
        Format::Blackbox => blackbox::import(&parse_documents(&files, budget)?, &mut imported),
        Format::Openstatus => {
            imported = openstatus::convert_into(
                &parse_document(exactly_one(files, "file")?, file::parse)?,
                imported,
            );
        }
        Format::Openapi(options) => {
            let parse: ParseFn = |text, max_nodes| Ok(vec![openapi::parse(text, max_nodes)?]);
            let root =
                openapi::extract_document(parse_document(exactly_one(files, "file")?, parse)?);
            imported = openapi::convert_into(&root, None, &options, imported)?;
        }
        Format::Postman(options) => {
            let parsed_files = files.into_iter().map(|upload| parse_document(upload, file::parse));
            let (environments, collections) = parsed_files
                .collect::<Result<Vec<_>>>()?
                .into_iter()
                .partition::<Vec<_>, _>(postman::is_environment);
            ensure!(
                collections.iter().all(|file| file.get("$kind").is_none()),
                postman::EXPORT_HINT
            );
            imported = postman::convert_into(
                &exactly_one(collections, "collection")?,
                &environments,
                &options,
                imported,
            )?;
        }
        Format::Urls => {
            let file = exactly_one(files, "file")?;
            imported = urls::import_into(&decode_file(&file)?, &file.name, imported)?;
        }
        Format::UptimeKuma => {
            let file = exactly_one(files, "file")?;
            let backup = if file.content.starts_with(uptime_kuma::SQLITE_MAGIC) {
                uptime_kuma::database::read_upload(file, budget).await?
            } else {
                parse_document(file, file::parse)?
            };
            imported = uptime_kuma::import_into(&backup, imported);
        }
    }
    Ok(imported)
}

fn exactly_one<T>(items: Vec<T>, item_name: &str) -> Result<T> {
    let [item] = <[T; 1]>::try_from(items).map_err(|items| {
        anyhow!("this format requires exactly one {item_name}, but got {}", items.len())
    })?;
    Ok(item)
}

fn decode_file(file: &File) -> Result<String> {
    text::decode(&file.content).map_err(|error| anyhow!("cannot read {}: {error}", file.name))
}

fn parse_file(file: &File, parse: ParseFn, budget: &MemoryBudget) -> Result<Vec<Value>> {
    let values = budget.parse(&decode_file(file)?, parse);
    values.map_err(|error| anyhow!("{} is not valid YAML or JSON: {error}", file.name))
}

fn parse_documents(files: &[File], budget: &MemoryBudget) -> Result<Vec<Document>> {
    let mut parsed_documents = Vec::new();
    for file in files {
        let values = parse_file(file, file::parse, budget)?;
        parsed_documents.extend(values.into_iter().map(|value| (PathBuf::from(&file.name), value)));
    }
    let origin =
        Origin::Upload { documents: Rc::from(parsed_documents.as_slice()), budget: budget.clone() };
    Ok(parsed_documents.into_iter().map(|(path, value)| origin.document(&path, value)).collect())
}
