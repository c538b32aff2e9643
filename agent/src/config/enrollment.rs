//! The `[enrollment]` section, which lets `run` enrol a new host.

use crate::{durable, limits};
use hyperverge_protocol::token::{EnrollmentToken, TokenError};
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::{fmt, io};

/// The source of the enrolment token. It is validated only when it is needed, so that an enrolled
/// host still starts after its token file has been removed.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EnrollmentSettings {
    token: String,
    token_file: String,
}

/// An error reading the configured token. The messages omit the file's path, because it may be a
/// token that was pasted into the wrong setting.
#[derive(Debug, thiserror::Error)]
pub enum TokenSettingError {
    #[error("enrollment.token and enrollment.token_file are both set; remove one of them")]
    Conflict,
    #[error("enrollment.token_file must be the path of an existing file")]
    MissingFile,
    #[error("cannot read enrollment.token_file as the agent's user (UID 65532 in the image)")]
    Read(#[from] io::Error),
    #[error("cannot decode enrollment.token_file")]
    Encoding(#[source] io::Error),
    #[error("{key} does not contain a valid enrolment token")]
    Invalid { key: &'static str, source: TokenError },
}

impl EnrollmentSettings {
    /// Reads and validates the token. Returns `None` if neither setting is used.
    pub fn read_token(&self) -> Result<Option<EnrollmentToken>, TokenSettingError> {
        let (key, text) = match (self.token.trim(), self.token_file.trim()) {
            ("", "") => return Ok(None),
            (token, "") => ("enrollment.token", token.to_owned()),
            ("", path) => {
                let bytes = durable::read(Path::new(path), limits::MAX_STATE_FILE_BYTES)?
                    .ok_or(TokenSettingError::MissingFile)?;
                (
                    "enrollment.token_file",
                    hyperverge_platform::text::decode(&bytes)
                        .map_err(TokenSettingError::Encoding)?,
                )
            }
            _ => return Err(TokenSettingError::Conflict),
        };

        // `docker run --env-file` keeps the quotes around a value.
        let text = text.trim().trim_matches(['"', '\'']);
        EnrollmentToken::parse(text)
            .map(Some)
            .map_err(|source| TokenSettingError::Invalid { key, source })
    }
}

impl fmt::Debug for EnrollmentSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EnrollmentSettings").finish_non_exhaustive()
    }
}
