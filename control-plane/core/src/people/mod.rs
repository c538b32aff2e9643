//! People: their roles, and whom a sign-in provider admits.
//!
//! | question | module |
//! |---|---|
//! | who makes a request? | [`Caller`] |
//! | is their address or their code valid? | [`email`], [`second_factor`] |
//! | what does the provider say of a person? | [`Claims`] |
//! | which role do they have? | [`Policy::judge`] |
//! | may their address link an existing account? | [`Policy::link_by_address`] |

pub mod email;
pub mod second_factor;

mod caller;
mod claims;
mod linking;
mod organisation;
mod policy;
mod refusal;
mod role;

pub use caller::Caller;
pub use claims::{Address, Claims, Groups, Proof};
pub use linking::LocalAccount;
pub use organisation::organisation_name;
pub use policy::{Decision, Membership, Policy, RoleSource};
pub use refusal::Refusal;
pub use role::{Role, UnknownRole};
