//! Imports a curl command, using the same parser as the console (`hyperverge_protocol::curl`).

use super::draft::Draft;
use super::imported::ImportOutput;
use anyhow::{Context, Result, anyhow, bail};
use hyperverge_platform::text;
use hyperverge_protocol::curl::{self, COMMAND_BYTES, Conversion};
use std::io::Read;
use std::path::Path;

/// Maximum input size, large enough for the longest allowed command encoded as UTF-16.
const MAX_INPUT_BYTES: u64 = 2 * COMMAND_BYTES as u64 + 2;

/// Options for `import curl`.
#[derive(Debug, clap::Args)]
pub struct Options {
    /// A quoted curl command, or a file containing one. Defaults to standard input.
    #[arg(value_name = "COMMAND_OR_FILE", default_value = "-", hide_default_value = true)]
    source: String,
    /// Name of the monitor. Defaults to a name derived from the host and path.
    #[arg(long)]
    name: Option<String>,
}

pub fn import(options: &Options) -> Result<ImportOutput> {
    convert(&read_command(&options.source)?, options.name.as_deref())
}

fn read_command(source: &str) -> Result<String> {
    let input: Box<dyn Read> = match source {
        "-" => Box::new(std::io::stdin()),
        _ if source.contains(char::is_whitespace) && !Path::new(source).exists() => {
            return Ok(source.to_owned());
        }
        _ => {
            Box::new(std::fs::File::open(source).with_context(|| format!("cannot read {source}"))?)
        }
    };

    let mut bytes = Vec::new();
    input.take(MAX_INPUT_BYTES + 1).read_to_end(&mut bytes).context("cannot read the command")?;
    if bytes.len() as u64 > MAX_INPUT_BYTES {
        bail!("the command {}", curl::CurlError::Length);
    }
    text::decode(&bytes).context("cannot read the command")
}

fn convert(command: &str, name: Option<&str>) -> Result<ImportOutput> {
    let Conversion { monitor, left_out: omissions } =
        curl::convert(command).map_err(|error| anyhow!("the command {error}"))?;
    let title = name.unwrap_or(&monitor.name).to_owned();
    let mut imported = ImportOutput::default();
    imported.add_monitor(&title, Ok(Draft { omissions, ..Draft::from_spec(monitor) }));
    Ok(imported)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::assert_imported;

    #[test]
    fn curl_import_escapes_variable_syntax() {
        let command = "curl -L https://a.example/cart -H 'X-A: ${a}' --retry 2";
        let monitors = r#"
- { name: my-cart, target: "https://a.example/cart", http: { headers: { X-A: "$${a}" } } }
"#;
        let imported = convert(command, Some("My Cart")).expect("a monitor");
        assert_imported(&imported, monitors, &["My Cart: the `--retry` option"]);
    }

    #[test]
    fn argument_is_read_as_file_if_it_exists() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("my request.txt");
        std::fs::write(&path, "\u{feff}curl a.example").expect("written");
        assert_eq!(read_command(path.to_str().expect("text")).expect("read"), "curl a.example");
        assert_eq!(read_command("curl b.example").expect("read"), "curl b.example");
        assert_eq!(
            read_command("missing.txt").expect_err("no file").to_string(),
            "cannot read missing.txt"
        );
    }
}
