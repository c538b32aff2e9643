//! Reads a document from a file or URL, along with the files it references.

use crate::client;
use anyhow::{Context, Result, anyhow, bail, ensure};
use hyperverge_import::openapi::{Bundle, MAX_BUNDLE_BYTES};
use serde_json::Value;
use std::io::Read;
use std::path::Path;
use std::time::Duration;
use url::Url;

/// Timeout for one download.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(60);
const MAX_REDIRECTS: usize = 5;

/// Reads a file, or standard input if `path` is `-`.
pub(super) fn read_bytes(path: &Path) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let limit = MAX_BUNDLE_BYTES as u64 + 1;
    let result = match path.to_str() {
        Some("-") => std::io::stdin().take(limit).read_to_end(&mut bytes),
        _ => std::fs::File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes)),
    };
    let length = result.with_context(|| format!("could not read {}", path.display()))?;
    ensure!(
        length <= MAX_BUNDLE_BYTES,
        "{} is larger than {MAX_BUNDLE_BYTES} bytes",
        path.display()
    );
    Ok(bytes)
}

/// Loads a document and bundles the files it references. Also returns the URL if the document was
/// downloaded.
pub(super) async fn load_document(source: &str) -> Result<(Value, Option<Url>)> {
    let Some(url) = Url::parse(source).ok().filter(|url| matches!(url.scheme(), "http" | "https"))
    else {
        return Ok((load_from_disk(Path::new(source)).with_context(|| source.to_owned())?, None));
    };

    let redacted_url = super::identity::without_secrets(&url);
    let http = client::http_client_builder(url.as_str(), DOWNLOAD_TIMEOUT)
        .redirect(reqwest::redirect::Policy::none())
        .build()?;
    let (content, url) =
        download(&http, url).await.with_context(|| format!("could not read {redacted_url}"))?;
    let mut bundle = Bundle::new(&content, url.clone()).context(redacted_url)?;

    while let Some(file) = bundle.next_file() {
        // Only tolerate files that are permanently missing. Ignoring a transient failure would
        // change the generated monitors.
        let content = match download(&http, file.clone()).await {
            Err(error) if error.is::<MissingFileError>() => Err(error),
            other => Ok(other.with_context(|| format!("could not read {}", file.path()))?.0),
        };
        bundle.add(&file, content)?;
    }
    Ok((bundle.into_document(), Some(url)))
}

fn load_from_disk(path: &Path) -> Result<Value> {
    let content = read_bytes(path)?;
    let absolute_path = std::path::absolute(path)?;
    let dir = absolute_path.parent().unwrap_or(&absolute_path).canonicalize()?;
    let location = Url::from_file_path(dir.join(absolute_path.file_name().unwrap_or_default()));
    let mut bundle = Bundle::new(
        &content,
        location.map_err(|()| anyhow!("could not resolve the file's absolute path"))?,
    )?;

    while let Some(file) = bundle.next_file() {
        // Resolve symbolic links first, because they could point outside the document's directory.
        let content = match file.to_file_path().ok().and_then(|path| path.canonicalize().ok()) {
            None => Err(anyhow!("the file does not exist")),
            Some(resolved) if resolved.starts_with(&dir) && resolved.is_file() => {
                Ok(read_bytes(&resolved)?)
            }
            Some(_) => {
                Err(anyhow!("references must point to a file inside the document's directory"))
            }
        };
        bundle.add(&file, content)?;
    }
    Ok(bundle.into_document())
}

/// An error for a file that doesn't exist at the document's origin.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct MissingFileError(String);

/// Downloads `url`, following only same-origin redirects. Returns the content and the final URL.
async fn download(http: &reqwest::Client, mut url: Url) -> Result<(Vec<u8>, Url)> {
    for _ in 0..=MAX_REDIRECTS {
        let request =
            http.get(url.clone()).header("accept", "application/json, application/yaml, */*");
        // Strip the URL from errors, because it may contain a password.
        let mut response = request.send().await.map_err(reqwest::Error::without_url)?;
        let status = response.status();
        let location = response
            .headers()
            .get("location")
            .and_then(|header| url.join(header.to_str().ok()?).ok());
        match location.filter(|_| status.is_redirection()) {
            Some(next) if next.origin() == url.origin() => url = next,
            Some(next) => bail!(MissingFileError(format!(
                "the URL redirects to another origin, {}",
                next.origin().ascii_serialization()
            ))),
            None if matches!(status.as_u16(), 404 | 410) => {
                bail!(MissingFileError(format!("the server returned HTTP {status}")))
            }
            None if matches!(status.as_u16(), 401 | 407) => bail!(
                "the server or a proxy returned HTTP {status}; check the credentials in the URL and in HTTP_PROXY"
            ),
            None if !status.is_success() => bail!("the server returned HTTP {status}"),
            None => {
                let mut content = Vec::new();
                while let Some(chunk) =
                    response.chunk().await.map_err(reqwest::Error::without_url)?
                {
                    ensure!(
                        content.len() + chunk.len() <= MAX_BUNDLE_BYTES,
                        "the document is larger than {MAX_BUNDLE_BYTES} bytes"
                    );
                    content.extend_from_slice(&chunk);
                }
                return Ok((content, url));
            }
        }
    }
    bail!("the URL redirects more than {MAX_REDIRECTS} times")
}
