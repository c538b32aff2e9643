//! Automatic HTTPS, with certificates from an ACME certificate authority (CA).
//!
//! | Module | Purpose |
//! |---|---|
//! | `listeners` | Opens ports 443 and 80, and redirects browsers to HTTPS |
//! | `resolver` | Holds the certificates and challenge responses that the listeners serve |
//! | `renewals` | Keeps a certificate for each domain, and reports failures |
//! | `renewal_info` | Requests the renewal time that the CA suggests |
//! | `order` | Obtains one certificate from the CA |
//! | `storage` | Reads and writes the account and certificates |
//! | `replicas` | Rejects the setting on a second replica |

mod listeners;
mod order;
mod renewal_info;
mod renewals;
mod replicas;
mod resolver;
mod storage;

pub(crate) use listeners::add_listeners;
pub(crate) use renewals::{Renewals, close_alerts};
pub(crate) use replicas::{ensure_only_replica, keep_lease};
