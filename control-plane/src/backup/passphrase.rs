//! Reads the backup passphrase.
//!
//! The sources, in order of precedence, are `--passphrase-file`, `HYPERVERGE_BACKUP_PASSPHRASE`,
//! `HYPERVERGE_BACKUP_PASSPHRASE_FILE`, the `backup.passphrase` setting, standard input if it isn't
//! a terminal, and an interactive prompt.

use hyperverge_control_base::limits::{PASSPHRASE_MAX_BYTES, PASSPHRASE_MIN_CHARS};
use hyperverge_control_base::settings::Secret;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use std::fs::File;
use std::io::{self, BufRead, IsTerminal, Read, Write};
use std::path::{Path, PathBuf};

const VARIABLE: &str = "HYPERVERGE_BACKUP_PASSPHRASE";
const PASSPHRASE_FILE_ENV: &str = "HYPERVERGE_BACKUP_PASSPHRASE_FILE";
const BYTE_ORDER_MARK: char = '\u{feff}';
/// Enough for the longest passphrase in UTF-16.
const MAX_FILE_BYTES: u64 = 4 * PASSPHRASE_MAX_BYTES as u64;

/// An error that occurred while reading or validating a passphrase.
#[derive(Debug, thiserror::Error)]
pub enum PassphraseError {
    #[error(
        "no passphrase was given; use --passphrase-file FILE or {VARIABLE}, or write it to standard input"
    )]
    Missing,
    #[error("the passphrase must be at least {PASSPHRASE_MIN_CHARS} characters")]
    TooShort,
    #[error("the passphrase must be at most {PASSPHRASE_MAX_BYTES} bytes")]
    TooLong,
    #[error("the passphrases do not match")]
    Mismatch,
    #[error("passphrase file {}", .path.display())]
    ReadFile {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("failed to read the passphrase")]
    ReadStdin(#[source] io::Error),
}

/// The passphrase used to encrypt the keys in a backup.
#[derive(Clone)]
pub struct Passphrase(String);

impl Passphrase {
    /// Validates the length of `text`, after removing a byte order mark and one trailing line
    /// ending.
    pub fn new(text: &str) -> Result<Self, PassphraseError> {
        let text = text.trim_start_matches(BYTE_ORDER_MARK);
        let text = text.strip_suffix('\n').unwrap_or(text);
        let text = text.strip_suffix('\r').unwrap_or(text);
        match text {
            "" => Err(PassphraseError::Missing),
            _ if text.len() > PASSPHRASE_MAX_BYTES => Err(PassphraseError::TooLong),
            _ if text.chars().count() < PASSPHRASE_MIN_CHARS => Err(PassphraseError::TooShort),
            _ => Ok(Self(text.to_owned())),
        }
    }

    /// Reads the passphrase from the first available source. If `confirm` is set, an interactive
    /// prompt asks for it twice.
    pub fn read(
        file: Option<&Path>,
        configured: &Secret,
        confirm: bool,
    ) -> Result<Self, PassphraseError> {
        if let Some(path) = file {
            return Self::from_file(path);
        }
        if let Ok(text) = std::env::var(VARIABLE) {
            return Self::new(&text);
        }
        if let Some(path) = std::env::var_os(PASSPHRASE_FILE_ENV) {
            return Self::from_file(Path::new(&path));
        }
        if !configured.is_empty() {
            return Self::new(configured.expose());
        }

        let input = io::stdin();
        if !input.is_terminal() {
            return Self::new(&read_first_line(input.lock()).map_err(PassphraseError::ReadStdin)?);
        }

        let passphrase =
            Self::new(&prompt_hidden("Backup passphrase: ").map_err(PassphraseError::ReadStdin)?)?;
        if confirm
            && prompt_hidden("Confirm passphrase: ").map_err(PassphraseError::ReadStdin)?
                != passphrase.0
        {
            return Err(PassphraseError::Mismatch);
        }
        Ok(passphrase)
    }

    pub(super) fn from_file(path: &Path) -> Result<Self, PassphraseError> {
        let read_error = |source| PassphraseError::ReadFile { path: path.to_owned(), source };
        let mut bytes = Vec::new();
        File::open(path)
            .and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes))
            .map_err(read_error)?;

        // Only the first line has to be valid text.
        let text = hyperverge_platform::text::decode(&bytes)
            .or_else(|_| read_first_line(bytes.as_slice()))
            .map_err(read_error)?;
        Self::new(text.lines().next().unwrap_or_default())
    }

    /// Returns the passphrase as versions up to 0.5.0 read it from a file with a byte order mark.
    pub(super) fn with_byte_order_mark(&self) -> Self {
        Self(format!("{BYTE_ORDER_MARK}{}", self.0))
    }

    pub(super) fn as_bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }
}

impl std::fmt::Debug for Passphrase {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Passphrase")
    }
}

/// Reads the first line of `input`, bounded by the maximum passphrase length.
fn read_first_line(input: impl BufRead) -> io::Result<String> {
    let mut text = String::new();
    input.take(PASSPHRASE_MAX_BYTES as u64 + 3).read_line(&mut text)?;
    Ok(text)
}

/// Prompts for a line of input on the terminal, with echo disabled.
fn prompt_hidden(prompt: &str) -> io::Result<String> {
    let mut out = io::stderr();
    let input = io::stdin();
    let original_mode = tcgetattr(&input)?;
    let mut no_echo_mode = original_mode.clone();
    no_echo_mode.local_modes.remove(LocalModes::ECHO);
    tcsetattr(&input, OptionalActions::Flush, &no_echo_mode)?;

    // Print the prompt after `tcsetattr`, which discards any pending input.
    write!(out, "{prompt}").and_then(|()| out.flush()).ok();
    let line_result = read_first_line(input.lock());
    tcsetattr(&input, OptionalActions::Flush, &original_mode)?;
    writeln!(out)?;
    Ok(line_result?.trim_end_matches(['\r', '\n']).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passphrase_length_is_validated() {
        let text = |text: &str| {
            Passphrase::new(text).map(|passphrase| passphrase.0).map_err(|e| e.to_string())
        };
        assert_eq!(text("correct horse\r\n").as_deref(), Ok("correct horse"));
        assert_eq!(text(" twelve chars ").as_deref(), Ok(" twelve chars "));
        assert!(text("eleven char").unwrap_err().contains("at least 12 characters"));
        assert!(text("\n").unwrap_err().contains("no passphrase was given"));
        assert!(text(&"x".repeat(1_025)).unwrap_err().contains("at most 1024 bytes"));
    }

    #[test]
    fn file_encoding_does_not_change_the_passphrase() {
        let text = "\u{feff}correct horse\r\nnotes";
        let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [text.as_bytes().to_vec(), utf16, b"correct horse\n\xff".to_vec()] {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, bytes).unwrap();
            assert_eq!(Passphrase::from_file(file.path()).unwrap().0, "correct horse");
        }
    }
}
