//! Prometheus `file_sd` and `http_sd` sources, which both provide a list of
//! `{"targets": […], "labels": {…}}` groups.

use super::download::{self, Downloader};
use super::endpoint::{Endpoint, Scheme};
use super::target::{Listing, SharedStringMap, Target};
use crate::client::{Transport, http_client_builder};
use anyhow::{Context, Result, anyhow, ensure};
use hyperverge_control_core::secrets::{MARKER, redact_target};
use hyperverge_import::format_yaml_error;
use hyperverge_import::name;
use serde::Deserialize;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::io::Read;
use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};
use url::{Position, Url};

/// Maximum number of target files in a directory.
const MAX_FILES: usize = 10_000;

/// Arguments for `hyperverge discover file-sd`.
#[derive(Debug, clap::Args)]
pub struct FileSdArgs {
    /// A JSON or YAML file, or a directory of such files.
    #[arg(value_name = "PATH", required = true)]
    pub(super) paths: Vec<PathBuf>,
}

/// Arguments for `hyperverge discover http-sd`.
#[derive(Debug, clap::Args)]
pub struct HttpSdArgs {
    /// URL of the target list.
    #[arg(value_parser = download::parse_server_url)]
    url: Url,
    /// File with a bearer token for this server.
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
}

/// A group of targets. The fields are optional because Go serialises an empty list as `null`.
/// Unknown fields are rejected so that a typo isn't mistaken for an empty group.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct TargetGroup<L> {
    targets: Option<Vec<String>>,
    labels: Option<BTreeMap<String, Option<L>>>,
}

/// A JSON label value. As in YAML, numbers such as `1.10` are preserved verbatim.
#[derive(Debug, Deserialize)]
#[serde(transparent)]
struct JsonLabel(Box<RawValue>);

impl From<JsonLabel> for String {
    fn from(JsonLabel(value): JsonLabel) -> Self {
        serde_json::from_str(value.get()).unwrap_or_else(|_| value.get().to_owned())
    }
}

impl FileSdArgs {
    pub(super) fn list(&self) -> Listing {
        let mut listing = Listing::default();
        for path in &self.paths {
            let result = list_files(path).map(|files| {
                for file in files {
                    let result =
                        read_groups(&file).and_then(|groups| add_targets(groups, &mut listing));
                    listing.record_failure(&file.display().to_string(), result);
                }
            });
            listing.record_failure(&path.display().to_string(), result);
        }
        listing
    }
}

impl HttpSdArgs {
    pub(super) fn downloader(&self) -> Result<Downloader> {
        let url = self.url.as_str();
        let transport = Transport::new(url, || http_client_builder(url, download::TIMEOUT))?;
        Ok(Downloader { transport, token_file: self.token_file.clone() })
    }

    pub(super) async fn list(&self, downloader: &Downloader) -> Listing {
        let mut listing = Listing::default();
        let groups = downloader.get::<Option<Vec<TargetGroup<JsonLabel>>>>(self.url.clone()).await;
        let result =
            groups.and_then(|groups| add_targets(groups.unwrap_or_default(), &mut listing));
        listing.record_failure(&self.url[Position::BeforeHost..Position::AfterPath], result);
        listing
    }
}

fn list_files(path: &Path) -> Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }

    let mut files = Vec::new();
    for entry in std::fs::read_dir(path)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().to_lowercase();
        if !name.starts_with('.')
            && [".json", ".yaml", ".yml"].iter().any(|extension| name.ends_with(extension))
        {
            files.push(entry.path());
        }
        ensure!(files.len() <= MAX_FILES, "the directory contains more than {MAX_FILES} files");
    }
    files.sort();
    Ok(files)
}

fn read_groups(file: &Path) -> Result<Vec<TargetGroup<String>>> {
    let mut bytes = Vec::new();
    std::fs::File::open(file)?.take(download::MAX_BYTES as u64 + 1).read_to_end(&mut bytes)?;
    ensure!(
        bytes.len() <= download::MAX_BYTES,
        "the file is larger than {} bytes",
        download::MAX_BYTES
    );
    let text = hyperverge_platform::text::decode(&bytes)?;
    // Treat an empty file as an error, because another process may be partway through writing it.
    ensure!(!text.trim().is_empty(), "the file is empty. Use [] for an empty target list");

    let options = serde_saphyr::options! { strict_booleans: true, with_snippet: false };
    let groups: Option<Vec<TargetGroup<String>>> =
        serde_saphyr::from_str_with_options(&hyperverge_import::normalise_spaces(&text), options)
            .map_err(|error| anyhow!(format_yaml_error(&error)))
            .context("expected a list of groups with `targets` and `labels`")?;
    Ok(groups.unwrap_or_default())
}

fn add_targets<L: Into<String>>(groups: Vec<TargetGroup<L>>, listing: &mut Listing) -> Result<()> {
    let label_value = |value: Option<L>| value.map(Into::<String>::into).unwrap_or_default();
    for TargetGroup { targets, labels } in groups {
        let labels = labels.into_iter().flatten().map(|(name, value)| (name, label_value(value)));
        let labels = SharedStringMap::new(labels.collect());
        let mut public_labels = BTreeMap::clone(&labels);
        public_labels.retain(|name, _| !name.starts_with("__"));
        let monitor_labels = SharedStringMap::new(public_labels);

        for address in targets.iter().flatten().map(|address| address.trim()) {
            let redacted_address = redact_target(without_secrets(address));
            listing.add(Target {
                origin: format!("target {redacted_address}"),
                name: name::with_hash_suffix(
                    &name::slugify(&redacted_address.replace(MARKER, "")),
                    address,
                ),
                endpoint: parse_endpoint(address, labels.get("__scheme__")),
                monitor_labels: monitor_labels.clone(),
                labels: labels.clone(),
                object: None,
            })?;
        }
    }
    Ok(())
}

/// Strips a target down to its host, port and path, removing any credentials or query string.
fn without_secrets(address: &str) -> &str {
    let rest = address.split_once("://").map_or(address, |(_, rest)| rest);
    let rest = rest.split(['?', '#']).next().unwrap_or(rest);
    let authority = rest.split('/').next().unwrap_or(rest);
    authority.rfind('@').map_or(rest, |at| &rest[at + 1..])
}

/// Parses a target given as a URL, `host:port` or a bare host.
fn parse_endpoint(address: &str, scheme_label: Option<&String>) -> Result<Endpoint, String> {
    let (scheme, rest) = match address.split_once("://") {
        Some((scheme, rest)) if !scheme.contains('/') => (Some(scheme), rest),
        _ => (scheme_label.map(String::as_str), address),
    };

    let rest = rest.parse::<Ipv6Addr>().map_or_else(|_| rest.to_owned(), |ip| format!("[{ip}]"));
    // Parse with the `tcp` scheme, because `http` would drop an explicit port 80.
    let url = Url::parse(&format!("tcp://{rest}")).map_err(|error| error.to_string())?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err(
            "the URL contains credentials. Use a named secret in the template instead".to_owned()
        );
    }

    let path = &url[Position::BeforePath..Position::AfterQuery];
    let scheme = match scheme {
        Some(scheme) => Scheme::parse(scheme)?,
        None if url.port().is_some() && path.is_empty() => Scheme::Tcp,
        None => Scheme::Http,
    };
    Endpoint::new(scheme, url.host_str().unwrap_or_default(), url.port(), path)
}
