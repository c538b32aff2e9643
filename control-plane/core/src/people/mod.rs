//! Users, roles and the access rules for single sign-on (SSO).
//!
//! | Purpose | Item |
//! |---|---|
//! | Identifying who made a request | [`Caller`] |
//! | Validating email addresses and 2FA codes | [`email`], [`second_factor`] |
//! | Warning before an API token expires | [`token_expiry`] |
//! | Ending what an API token created | [`delegation`] |
//! | Parsing the identity provider's claims | [`Claims`] |
//! | Limiting changes to the owning team | [`teams`] |
//! | Requesting a refresh token | [`OfflineAccess`] |
//! | Assigning a role | [`AccessPolicy::evaluate`] |
//! | Linking an existing account by email address | [`AccessPolicy::link_by_email`] |

pub mod delegation;
pub mod email;
pub mod second_factor;
pub mod teams;
pub mod token_expiry;

mod caller;
mod claims;
mod linking;
mod offline_access;
mod organisation;
mod policy;
mod refusal;
mod role;

pub use caller::Caller;
pub use claims::{Claims, EmailClaim, EmailVerification, GroupsClaim};
pub use linking::LocalAccount;
pub use offline_access::OfflineAccess;
pub use organisation::validate_organisation_name;
pub use policy::{AccessDecision, AccessPolicy, Membership, RoleSource};
pub use refusal::DenialReason;
pub use role::{Role, UnknownRole};
