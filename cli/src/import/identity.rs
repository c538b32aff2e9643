//! What tells one API from another.

use std::path::{Path, absolute};
use url::Url;

#[derive(Debug)]
pub(super) struct Identity {
    pub(super) format: &'static str,
    pub(super) title: String,
    /// A URL or a path.
    pub(super) source: String,
    /// `--prefix`.
    pub(super) prefix: Option<String>,
}

impl Identity {
    pub(super) fn new(
        format: &'static str,
        title: &str,
        source: &str,
        prefix: Option<String>,
    ) -> Self {
        Self { format, title: title.to_owned(), source: source.to_owned(), prefix }
    }

    /// Gives the source a form that is the same in each copy of a repository.
    pub(super) fn seen_from(self, folder: &Path) -> Self {
        let relative = || {
            let folder = Url::from_directory_path(absolute(folder).ok()?).ok()?;
            folder.make_relative(&Url::from_file_path(absolute(&self.source).ok()?).ok()?)
        };
        let url = Url::parse(&self.source).ok().filter(Url::has_host);
        let source = url.as_ref().map(without_secrets).or_else(relative).unwrap_or_default();
        Self { source, ..self }
    }
}

/// A URL without its user, password and query.
pub(super) fn without_secrets(url: &Url) -> String {
    format!("{}{}", url.origin().ascii_serialization(), url.path())
}
