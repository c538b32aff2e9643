//! The converter child process, which reads one request from stdin and writes the result or an
//! error to stdout.

use super::{ImportFile, ImportFormat, ImportOmission, ImportRequest, ImportResult, Refusal};
use crate::limits::{IMPORT_FILES, IMPORT_MEMORY, IMPORT_NAME_BYTES, IMPORT_TIME};
use base64::prelude::{BASE64_STANDARD, Engine};
use hyperverge_import::upload::{self, File, Format};
use hyperverge_import::{openapi, postman};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io::{self, BufWriter, Write};
use std::mem::take;

/// Applies resource limits to the current process, then converts the upload read from stdin.
pub fn convert_upload() -> io::Result<()> {
    lower(Resource::Data, IMPORT_MEMORY)?;
    // The parent normally enforces the timeout. This CPU limit is a fallback in case the parent is
    // killed.
    lower(Resource::Cpu, IMPORT_TIME.as_secs() + 1)?;
    // Disable core dumps, because uploads may contain secrets.
    lower(Resource::Core, 0)?;
    // Make this process the OOM killer's first choice. Errors are ignored because some hosts don't
    // allow this.
    std::fs::write("/proc/self/oom_score_adj", "1000").ok();

    let request = serde_json::from_reader(io::stdin().lock())?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut out = BufWriter::new(io::stdout().lock());
    serde_json::to_writer(&mut out, &runtime.block_on(result(request)))?;
    out.flush()
}

fn lower(resource: Resource, most: u64) -> io::Result<()> {
    let most = Some(getrlimit(resource).current.map_or(most, |present| present.min(most)));
    Ok(setrlimit(resource, Rlimit { current: most, maximum: most })?)
}

async fn result(mut request: ImportRequest) -> Result<ImportResult, Refusal> {
    let (files, variables) = (take(&mut request.files), take(&mut request.variables));
    if !(1..=IMPORT_FILES).contains(&files.len()) {
        return Err(Refusal::new("files", format!("must be 1 to {IMPORT_FILES} files")));
    }

    let format = format(request)?;
    let files = files.into_iter().enumerate().map(decode).collect::<Result<_, _>>()?;
    let done = upload::convert(format, files, &variables).await;
    let done = done.map_err(|why| Refusal::new("files", format!("cannot be imported: {why:#}")))?;

    let listed = |lines: Vec<_>| {
        lines.into_iter().map(|(name, what)| ImportOmission { name, what }).collect()
    };
    Ok(ImportResult {
        resources: done.resources,
        left_out: listed(done.left_out),
        warnings: listed(done.warnings),
        variables: Vec::from_iter(done.unset),
    })
}

fn format(request: ImportRequest) -> Result<Format, Refusal> {
    let given =
        |text: Option<String>| text.map(|it| it.trim().to_owned()).filter(|it| !it.is_empty());
    let ImportRequest {
        tags,
        paths,
        operations,
        exclude,
        no_formats,
        no_content_type,
        all_methods,
        ..
    } = request;
    let (values, prefix) = (Vec::from_iter(request.values), given(request.prefix));

    Ok(match request.format {
        ImportFormat::UptimeKuma => Format::UptimeKuma,
        ImportFormat::Gatus => Format::Gatus,
        ImportFormat::Openstatus => Format::Openstatus,
        ImportFormat::Blackbox => Format::Blackbox,
        ImportFormat::Urls => Format::Urls,
        ImportFormat::Postman => Format::Postman(postman::Options {
            environments: Vec::new(),
            values,
            prefix,
            exclude,
            all_methods,
        }),
        ImportFormat::Openapi => {
            let base_url = given(request.base_url).as_deref().map(openapi::base_url).transpose();
            let base_url = base_url.map_err(|why| Refusal::new("base_url", why.to_string()))?;
            let credentials = given(request.credentials);
            Format::Openapi(openapi::Options {
                base_url,
                values,
                prefix,
                tags,
                paths,
                operations,
                exclude,
                credentials,
                no_formats,
                no_content_type,
            })
        }
    })
}

fn decode((index, file): (usize, ImportFile)) -> Result<File, Refusal> {
    let ImportFile { name, mut content } = file;
    let refused = |field: &str, rule: &str| Refusal::new(format!("files[{index}].{field}"), rule);
    if name.len() > IMPORT_NAME_BYTES {
        return Err(refused("name", &format!("must be at most {IMPORT_NAME_BYTES} bytes")));
    }
    content.retain(|c| !c.is_ascii_whitespace());
    let content =
        BASE64_STANDARD.decode(content).map_err(|_| refused("content", "must be Base64"))?;
    Ok(File { name, content })
}
