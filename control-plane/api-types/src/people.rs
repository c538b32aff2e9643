//! The people of an organisation.

use crate::{ApiToken, EnrollmentToken, Page, Timestamp, Word};
use hyperverge_control_core::people::Role;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// The people of the organisation, and open invitations.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct People {
    pub items: Vec<Member>,
    pub invited: Vec<OpenInvitation>,
}

impl From<People> for Page<Member> {
    fn from(people: People) -> Self {
        Self::whole(people.items)
    }
}

/// A person with an account.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Member {
    pub id: Uuid,
    pub email: String,
    #[cfg_attr(feature = "openapi", schema(value_type = Role, example = "editor"))]
    pub role: Word<Role>,
    /// Whether the person needs a code of an authenticator to sign in.
    pub second_factor: bool,
    pub created_at: Timestamp,
    /// When the person last used a session, to a quarter of an hour. Null if they never signed in.
    pub seen_at: Option<Timestamp>,
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = PersonStanding, required = true))]
    pub standing: Word<PersonStanding>,
    /// The person's `sub` at the sign-in provider. Null if the account is not linked.
    pub subject: Option<String>,
    /// When the sign-in provider last admitted the person.
    pub confirmed_at: Option<Timestamp>,
}

/// What the sign-in provider says of a person. `local`: nothing, they use a password. `confirmed`:
/// it admitted them within two days. `unconfirmed`: it did not, so they may have left, and their
/// access goes on. `suspended`: it refused them, and they have no access.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum PersonStanding {
    Local,
    Confirmed,
    Unconfirmed,
    Suspended,
}

/// A person who has not accepted the invitation yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = Invited))]
pub struct OpenInvitation {
    pub email: String,
    #[cfg_attr(feature = "openapi", schema(value_type = Role, example = "editor"))]
    pub role: Word<Role>,
    pub expires_at: Timestamp,
}

/// The person to invite.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewPerson {
    #[cfg_attr(
        feature = "openapi",
        schema(format = "email", max_length = 254, example = "ann@example.com")
    )]
    pub email: String,
    #[cfg_attr(feature = "openapi", schema(example = "editor"))]
    pub role: Role,
}

/// The invitation. Its link is shown only once.
#[derive(Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Invitation {
    pub email: String,
    #[cfg_attr(feature = "openapi", schema(value_type = Role))]
    pub role: Word<Role>,
    /// The link, with which the person chooses a password. Keep it secret.
    pub invitation: String,
    /// Whether the mail server accepted a mail with the link.
    pub mailed: bool,
    /// Why the mail was not sent.
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub mail_error: Option<String>,
    pub expires_at: Timestamp,
}
debug_without_fields!(Invitation);

/// The new role.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct PersonChange {
    #[cfg_attr(feature = "openapi", schema(example = "admin"))]
    pub role: Role,
}

/// An account at the sign-in provider.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct ProviderAccount {
    /// Its claim `sub`. A refused sign-in shows it, and so does the audit log.
    #[cfg_attr(
        feature = "openapi",
        schema(min_length = 1, max_length = 255, example = "00u1a2b3c4")
    )]
    pub subject: String,
}

/// What a person holds and issued, by themselves or with their API tokens.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PersonAccess {
    /// How many sessions the person has.
    pub sessions: usize,
    /// To keep one, call `POST /api-tokens/{id}/take-over`.
    pub api_tokens: Vec<ApiToken>,
    pub invitations: Vec<OpenInvitation>,
    /// Only unused ones. Enrolled agents stay.
    pub enrollment_tokens: Vec<EnrollmentToken>,
}
