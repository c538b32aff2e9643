//! Reads a document from a file or URL, along with the files it references.

use crate::client;
use anyhow::{Context, Result, anyhow, bail, ensure};
use hyperverge_import::openapi::{MAX_BUNDLE_BYTES, Bundle};
use serde_json::Value;
use std::io::Read;
use std::path::Path;
use std::time::Duration;
use url::Url;

/// Timeout for one download.
const TIMEOUT: Duration = Duration::from_secs(60);
const REDIRECTS: usize = 5;

/// Reads a file, or standard input if `path` is `-`.
pub(super) fn bytes(path: &Path) -> Result<Vec<u8>> {
    let (mut bytes, most) = (Vec::new(), MAX_BUNDLE_BYTES as u64 + 1);
    let read = match path.to_str() {
        Some("-") => std::io::stdin().take(most).read_to_end(&mut bytes),
        _ => std::fs::File::open(path).and_then(|it| it.take(most).read_to_end(&mut bytes)),
    };
    let length = read.with_context(|| format!("reading {}", path.display()))?;
    ensure!(length <= MAX_BUNDLE_BYTES, "{} is longer than {MAX_BUNDLE_BYTES} bytes", path.display());
    Ok(bytes)
}

/// Loads a document and bundles the files it references. Also returns the URL if the document was
/// downloaded.
pub(super) async fn document(source: &str) -> Result<(Value, Option<Url>)> {
    let Some(url) = Url::parse(source).ok().filter(|url| matches!(url.scheme(), "http" | "https"))
    else {
        return Ok((from_disk(Path::new(source)).with_context(|| source.to_owned())?, None));
    };

    let shown = super::identity::without_secrets(&url);
    let http = client::builder(url.as_str(), TIMEOUT)
        .redirect(reqwest::redirect::Policy::none())
        .build()?;
    let (content, url) = download(&http, url).await.with_context(|| format!("reading {shown}"))?;
    let mut bundle = Bundle::new(&content, url.clone()).context(shown)?;

    while let Some(file) = bundle.next_file() {
        // Only tolerate files that are permanently missing. Ignoring a transient failure would
        // change the generated monitors.
        let content = match download(&http, file.clone()).await {
            Err(error) if error.is::<Missing>() => Err(error),
            other => Ok(other.with_context(|| format!("reading {}", file.path()))?.0),
        };
        bundle.add(&file, content)?;
    }
    Ok((bundle.into_document(), Some(url)))
}

fn from_disk(path: &Path) -> Result<Value> {
    let (content, whole) = (bytes(path)?, std::path::absolute(path)?);
    let folder = whole.parent().unwrap_or(&whole).canonicalize()?;
    let location = Url::from_file_path(folder.join(whole.file_name().unwrap_or_default()));
    let mut bundle =
        Bundle::new(&content, location.map_err(|()| anyhow!("it has no absolute path"))?)?;

    while let Some(file) = bundle.next_file() {
        // Resolve symbolic links first, because they could point outside the document's directory.
        let content = match file.to_file_path().ok().and_then(|path| path.canonicalize().ok()) {
            None => Err(anyhow!("it does not exist")),
            Some(real) if real.starts_with(&folder) && real.is_file() => Ok(bytes(&real)?),
            Some(_) => Err(anyhow!("it is not a file below the folder of the document")),
        };
        bundle.add(&file, content)?;
    }
    Ok(bundle.into_document())
}

/// An error for a file that doesn't exist at the document's origin.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Missing(String);

/// Downloads `url`, following only same-origin redirects. Returns the content and the final URL.
async fn download(http: &reqwest::Client, mut url: Url) -> Result<(Vec<u8>, Url)> {
    for _ in 0..=REDIRECTS {
        let request =
            http.get(url.clone()).header("accept", "application/json, application/yaml, */*");
        // Strip the URL from errors, because it may contain a password.
        let mut response = request.send().await.map_err(reqwest::Error::without_url)?;
        let status = response.status();
        let location =
            response.headers().get("location").and_then(|it| url.join(it.to_str().ok()?).ok());
        match location.filter(|_| status.is_redirection()) {
            Some(next) if next.origin() == url.origin() => url = next,
            Some(next) => bail!(Missing(format!(
                "it redirects to another origin, {}",
                next.origin().ascii_serialization()
            ))),
            None if matches!(status.as_u16(), 404 | 410) => {
                bail!(Missing(format!("the server answered {status}")))
            }
            None if !status.is_success() => bail!("the server answered {status}"),
            None => {
                let mut content = Vec::new();
                while let Some(chunk) =
                    response.chunk().await.map_err(reqwest::Error::without_url)?
                {
                    ensure!(
                        content.len() + chunk.len() <= MAX_BUNDLE_BYTES,
                        "it is longer than {MAX_BUNDLE_BYTES} bytes"
                    );
                    content.extend_from_slice(&chunk);
                }
                return Ok((content, url));
            }
        }
    }
    bail!("it redirects more than {REDIRECTS} times")
}
