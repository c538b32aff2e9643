//! The `hyperverge terraform` commands, which install and run this binary as a Terraform provider.

use crate::client::{Client, ClientError, Paginator};
use crate::code::{self, kind::Kind, rules::validate_resource, schema::OPENAPI};
use crate::environment::Environment;
use crate::print;
use anyhow::{Context, Result, ensure};
use hyperverge_platform::atomic_file;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_terraform::{self as provider, ApiError, Backend, Server};
use reqwest::{Method, StatusCode};
use serde_json::Value;
use std::fs::File;
use std::path::{Path, PathBuf};

const PLUGIN_NAME: &str = "terraform-provider-hyperverge";
const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The hosts that Terraform and OpenTofu assume for the source `hyperverge/hyperverge`.
const SOURCE_HOSTS: [&str; 2] = ["registry.terraform.io", "registry.opentofu.org"];
const EXECUTABLE_MODE: u32 = 0o777;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Copy the provider to ~/.terraform.d/plugins, where Terraform and OpenTofu find it.
    Install {
        /// Write a filesystem mirror for `init -plugin-dir DIR` instead.
        #[arg(long)]
        dir: Option<PathBuf>,
    },
    /// Run the provider. Terraform starts this command.
    #[command(hide = true)]
    Serve,
}

impl Command {
    pub(crate) async fn run(self) -> Result<()> {
        match self {
            Self::Install { dir } => install(dir),
            Self::Serve => serve().await,
        }
    }
}

/// Selects `terraform serve` if this is an installed copy, which Terraform starts without arguments.
pub(crate) fn rewrite_plugin_arguments(arguments: Vec<String>) -> Vec<String> {
    let is_plugin = |program: &str| {
        Path::new(program)
            .file_name()
            .is_some_and(|name| name.to_string_lossy().starts_with(PLUGIN_NAME))
    };
    match arguments.as_slice() {
        [program] if is_plugin(program) => {
            ["hyperverge", "terraform", "serve"].map(String::from).into()
        }
        _ => arguments,
    }
}

/// Copies the binary instead of linking to it, so that an upgrade of the CLI doesn't invalidate the
/// checksums in Terraform's lock files.
fn install(dir: Option<PathBuf>) -> Result<()> {
    let dir = dir.or_else(|| Some(std::env::home_dir()?.join(".terraform.d/plugins")));
    let dir = dir.context("could not find your home directory; specify a directory with --dir")?;
    let program = std::env::current_exe().context("could not find the CLI's binary")?;

    for host in SOURCE_HOSTS {
        let package = dir.join(format!("{host}/hyperverge/hyperverge/{VERSION}/{}", go_platform()));
        let file = package.join(format!("{PLUGIN_NAME}_v{VERSION}"));
        let copy = |target: &mut File| std::io::copy(&mut File::open(&program)?, target).map(drop);
        std::fs::create_dir_all(&package)
            .and_then(|()| atomic_file::replace_with(&file, EXECUTABLE_MODE, copy))
            .with_context(|| format!("could not write {}", file.display()))?;
    }
    print::line(&format!("Installed hyperverge/hyperverge {VERSION} in {}.", dir.display()));
    Ok(())
}

/// Returns the platform as Go names it, such as `linux_amd64`.
fn go_platform() -> String {
    let system = std::env::consts::OS.replace("macos", "darwin");
    let architecture = match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    format!("{system}_{architecture}")
}

async fn serve() -> Result<()> {
    ensure!(
        std::env::var_os("TF_PLUGIN_MAGIC_COOKIE").is_some(),
        "this is a provider, which Terraform or OpenTofu starts; see `hyperverge terraform install --help`"
    );
    let kinds = Kind::all().map(|kind| provider::Kind { name: kind.name(), path: kind.api_path() });
    let server = Server::<Client>::bind(OPENAPI, &Vec::from_iter(kinds))?;
    print::line(server.handshake());
    server.run().await
}

impl Backend for Client {
    /// Never uses the saved session, so that `context use` can't redirect a plan to another installation.
    fn connect(url: &str, token: &str) -> Result<Self> {
        crate::command::select_certificates(None, None)?;
        Environment::read().with_overrides(url, token).token_client()?.context(
            "set HYPERVERGE_URL and HYPERVERGE_TOKEN, or `url` and `token` in the provider block",
        )
    }

    async fn request(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value, ApiError> {
        self.request_json(method, path, body).await.map_err(to_api_error)
    }

    async fn list(&self, path: &str) -> Result<Vec<Value>, ApiError> {
        Paginator::new(self, path).fetch_all_json().await.map_err(to_api_error)
    }

    fn validate(kind: provider::Kind, resource: &Value) -> Vec<FieldProblem> {
        Kind::from_name(kind.name)
            .map_or_default(|kind| validate_resource(kind, resource).all_errors)
    }

    fn minimal_settings(kind: provider::Kind, response: Value) -> Value {
        Kind::from_name(kind.name).map_or_default(|kind| code::minimal_settings(kind, response))
    }

    fn normalise_name(kind: provider::Kind, name: &str) -> String {
        Kind::from_name(kind.name).map_or_default(|kind| kind.normalise_name(name))
    }
}

fn to_api_error(error: ClientError) -> ApiError {
    match error {
        // Only the API's own problem, such as "monitor not found", means that a resource is gone.
        ClientError::Problem { status: StatusCode::NOT_FOUND, ref detail, .. }
            if !detail.contains(" not found") =>
        {
            ApiError::Failed(format!(
                "{error}; check the control plane's URL, which must not end with /api/v1"
            ))
        }
        ClientError::Problem { status: status @ StatusCode::UNAUTHORIZED, .. } => {
            let detail = "the token is invalid, expired or revoked; check HYPERVERGE_TOKEN, or `token` in the provider block";
            ApiError::Rejected { status, detail: detail.to_owned(), errors: Vec::new() }
        }
        ClientError::Problem { status, detail, errors, title: Some(title), .. }
            if status.is_client_error() && title != format!("HTTP {status}") =>
        {
            ApiError::Rejected { status, detail, errors }
        }
        other => ApiError::Failed(
            // The provider has no flags or saved session.
            format!("{:#}", anyhow::Error::from(other))
                .replace("--ca-file", "HYPERVERGE_CA_FILE")
                .replace("--fingerprint", "HYPERVERGE_FINGERPRINT")
                .replace(". If it has changed, run `hyperverge login` again", ""),
        ),
    }
}
