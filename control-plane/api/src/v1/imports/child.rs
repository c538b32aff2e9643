//! The converter child process, which reads one request from stdin and writes the result or an
//! error to stdout.

use super::{ImportError, ImportFile, ImportFormat, ImportOmission, ImportRequest, ImportResult};
use crate::limits::{
    IMPORT_MEMORY_LIMIT, IMPORT_TIMEOUT, MAX_IMPORT_FILE_NAME_BYTES, MAX_IMPORT_FILES,
};
use base64::prelude::{BASE64_STANDARD, Engine};
use hyperverge_import::detect::{OWN_FORMAT, detect_contents};
use hyperverge_import::upload::{self, File, Format};
use hyperverge_import::{openapi, postman};
use hyperverge_platform::os::{limit_memory, lower_rlimit};
use rustix::process::Resource;
use std::io::{self, BufWriter, Write};
use std::mem::take;

/// Applies resource limits to the current process, then converts the upload read from stdin.
pub fn convert_upload() -> io::Result<()> {
    limit_memory(IMPORT_MEMORY_LIMIT)?;
    // The parent normally enforces the timeout. This CPU limit is a fallback in case the parent is
    // killed.
    lower_rlimit(Resource::Cpu, IMPORT_TIMEOUT.as_secs() + 1)?;
    // Disable core dumps, because uploads may contain secrets.
    lower_rlimit(Resource::Core, 0)?;

    let request = serde_json::from_reader(io::stdin().lock())?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut out = BufWriter::new(io::stdout().lock());
    serde_json::to_writer(&mut out, &runtime.block_on(convert_request(request)))?;
    out.flush()
}

async fn convert_request(mut request: ImportRequest) -> Result<ImportResult, ImportError> {
    let files = take(&mut request.files);
    let variables = take(&mut request.variables);
    if !(1..=MAX_IMPORT_FILES).contains(&files.len()) {
        return Err(ImportError::new(
            "files",
            format!("must contain between 1 and {MAX_IMPORT_FILES} files"),
        ));
    }

    let files: Vec<_> = files.into_iter().enumerate().map(decode_file).collect::<Result<_, _>>()?;
    let (format, note) = match request.format {
        Some(format) => (format, String::new()),
        None => detect_format(&files).map(|(format, name)| (format, format!(" as {name}")))?,
    };
    let conversion = upload::convert(with_options(format, request)?, files, &variables).await;
    let conversion = conversion.map_err(|error| {
        ImportError::new("files", format!("cannot be imported{note}: {error:#}"))
    })?;

    let to_omissions = |lines: Vec<_>| {
        lines
            .into_iter()
            .map(|(name, description)| ImportOmission { name, what: description })
            .collect()
    };
    Ok(ImportResult {
        format,
        resources: conversion.resources,
        left_out: to_omissions(conversion.skipped),
        warnings: to_omissions(conversion.warnings),
        report: conversion.report.into_iter().map(Into::into).collect(),
        variables: Vec::from_iter(conversion.unset_variables),
    })
}

/// Returns the format of `files`, and its name.
fn detect_format(files: &[File]) -> Result<(ImportFormat, &'static str), ImportError> {
    let name = detect_contents(files.iter().map(|file| &file.content[..]));
    let advice = match serde_json::from_value(name.into()) {
        Ok(format) => return Ok((format, name)),
        Err(_) if name == OWN_FORMAT => "use `hyperverge apply` for HyperVerge's own files",
        Err(_) => "paste a curl command into a new monitor, or use `hyperverge import curl`",
    };
    Err(ImportError::new("files", format!("cannot be imported: {advice}")))
}

fn with_options(format: ImportFormat, request: ImportRequest) -> Result<Format, ImportError> {
    let non_empty = |text: Option<String>| {
        text.map(|value| value.trim().to_owned()).filter(|value| !value.is_empty())
    };
    let values = Vec::from_iter(request.values);
    let prefix = non_empty(request.prefix);

    Ok(match format {
        ImportFormat::UptimeKuma => Format::UptimeKuma,
        ImportFormat::Gatus => Format::Gatus,
        ImportFormat::Openstatus => Format::Openstatus,
        ImportFormat::Blackbox => Format::Blackbox,
        ImportFormat::Urls => Format::Urls,
        ImportFormat::Postman => Format::Postman(postman::Options {
            environments: Vec::new(),
            values,
            prefix,
            exclude: request.exclude,
            allow_writes: request.allow_writes,
            approved_writes: Vec::new(),
            all_methods: request.all_methods,
        }),
        ImportFormat::Openapi => {
            let base_url =
                non_empty(request.base_url).as_deref().map(openapi::base_url).transpose();
            let base_url =
                base_url.map_err(|error| ImportError::new("base_url", error.to_string()))?;
            Format::Openapi(openapi::Options {
                base_url,
                values,
                prefix,
                tags: request.tags,
                paths: request.paths,
                operations: request.operations,
                exclude: request.exclude,
                credentials: non_empty(request.credentials),
                no_formats: request.no_formats,
                no_content_type: request.no_content_type,
            })
        }
    })
}

fn decode_file((index, file): (usize, ImportFile)) -> Result<File, ImportError> {
    let ImportFile { name, mut content } = file;
    let field_error =
        |field: &str, message: &str| ImportError::new(format!("files[{index}].{field}"), message);
    if name.len() > MAX_IMPORT_FILE_NAME_BYTES {
        return Err(field_error(
            "name",
            &format!("must be at most {MAX_IMPORT_FILE_NAME_BYTES} bytes"),
        ));
    }
    content.retain(|c| !c.is_ascii_whitespace());
    let content = BASE64_STANDARD
        .decode(content)
        .map_err(|_| field_error("content", "must be Base64-encoded"))?;
    Ok(File { name, content })
}
