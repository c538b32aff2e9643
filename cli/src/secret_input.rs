//! Reads passwords and other secrets from standard input, a prompt or a file, which keeps them out
//! of the shell's history and the process list.

use crate::print;
use anyhow::{Context, Result, ensure};
use hyperverge_control_core::secrets::named::MAX_VALUE_BYTES;
use hyperverge_platform::text;
use std::fs::File;
use std::io::{IsTerminal, Read};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

/// The argument that stands for standard input.
pub(crate) const STDIN: &str = "-";
/// Reading beyond the limit, even in UTF-16, lets the control plane reject an oversized value.
const MAX_INPUT_BYTES: u64 = 4 * MAX_VALUE_BYTES as u64;

static IS_STDIN_CONSUMED: AtomicBool = AtomicBool::new(false);

/// Prompts for a line of input on the terminal, with echo disabled.
pub(crate) fn prompt_hidden(prompt: &str) -> Result<String> {
    rpassword::prompt_password(prompt).context("could not read from the terminal")
}

/// Reads a secret from standard input, prompting for it on a terminal.
pub(crate) fn read_secret(prompt: &str) -> Result<String> {
    let stdin = std::io::stdin();
    let value = if stdin.is_terminal() {
        prompt_hidden(prompt)?
    } else {
        ensure!(
            !IS_STDIN_CONSUMED.swap(true, Ordering::Relaxed),
            "only one value can be read from standard input"
        );
        text::read(stdin.take(MAX_INPUT_BYTES))
            .context("could not read the secret from standard input")?
    };

    // The value is never shown again, so a copied space would be hard to find later.
    let line = value.trim_end_matches(['\r', '\n']);
    if line.trim() != line {
        print::stderr_line("Warning: the value starts or ends with whitespace, which is kept.");
    }
    Ok(value)
}

/// Reads a password from the first line of a file, or of standard input if `path` is `-`.
pub(crate) fn read_password(path: &Path, prompt: &str) -> Result<String> {
    let content = if path == STDIN {
        read_secret(prompt)?
    } else {
        File::open(path)
            .and_then(|file| text::read(file.take(MAX_INPUT_BYTES)))
            .with_context(|| format!("could not read {}", path.display()))?
    };
    Ok(content.lines().next().unwrap_or_default().to_owned())
}
