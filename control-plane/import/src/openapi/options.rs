//! The choices of `import openapi`. An import into a folder keeps them for the next one.

use super::server;
use crate::values;
use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Clone, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct Options {
    /// Where the API runs. A URL without a path keeps the base path of the document. The default
    /// is the document's server.
    #[arg(long, value_name = "URL", value_parser = base_url)]
    pub base_url: Option<String>,
    /// The value of a parameter, such as `id=42`, or `getOrder.id=42` for one operation. Can be
    /// repeated.
    #[arg(long = "value", value_name = "NAME=VALUE", value_parser = values::pair)]
    #[serde(with = "values")]
    pub values: Vec<(String, String)>,
    /// The beginning of each monitor's name. The default is the document's title.
    #[arg(long, value_name = "NAME")]
    pub prefix: Option<String>,
    /// Import the operations with this tag. Can be repeated, and adds to --path and --operation.
    #[arg(long = "tag", value_name = "TAG")]
    pub tags: Vec<String>,
    /// Import the operations at this path and below it. `*` stands for any one part.
    #[arg(long = "path", value_name = "PATH")]
    pub paths: Vec<String>,
    /// Import the operation with this id or path, even if it is deprecated or seems to change something.
    #[arg(long = "operation", value_name = "ID")]
    pub operations: Vec<String>,
    /// Leave out the operations with this tag or id, or at this path and below it.
    #[arg(long, value_name = "TAG_PATH_OR_ID")]
    pub exclude: Vec<String>,
    /// The security scheme to use, or `none`. The default prefers a token to a password or a cookie.
    #[arg(long, value_name = "SCHEME")]
    pub credentials: Option<String>,
    /// Do not check formats such as `date-time` and `email`.
    #[arg(long)]
    pub no_formats: bool,
    /// Do not check the content type of answers.
    #[arg(long)]
    pub no_content_type: bool,
}

/// Checks `--base-url`.
pub fn base_url(text: &str) -> Result<String, server::BaseUrlError> {
    server::base_url(text).map(|_| text.trim().to_owned())
}
