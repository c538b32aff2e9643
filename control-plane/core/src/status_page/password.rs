//! The password of a page, and what a request does with it.

use crate::secrets::MARKER;
use crate::time::Timestamp;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};

/// What is stored of a password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PagePassword {
    /// In the PHC format. Its salt makes it differ for each page and each change.
    pub hash: String,
    /// ms.
    pub set_at: Timestamp,
}

/// What a request wants.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PasswordChange {
    Keep,
    Remove,
    Set,
}

impl PasswordChange {
    /// Only `remove` removes a password, so that an empty variable in a file opens no page.
    pub fn of(text: Option<&str>, remove: bool, is_protected: bool) -> Result<Self, FieldProblem> {
        match (text, remove) {
            (None | Some(MARKER), true) => Ok(Self::Remove),
            (Some(_), true) => {
                Err(FieldProblem::new("password", "cannot be used together with `remove_password`"))
            }
            // The copy of a protected page must not be open.
            (Some(MARKER), false) if !is_protected => Err(FieldProblem::new(
                "password",
                "must be the password itself; this page has none yet",
            )),
            (None | Some(MARKER), false) => Ok(Self::Keep),
            (Some(_), false) => Ok(Self::Set),
        }
    }
}
