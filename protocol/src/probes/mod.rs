//! The kinds of checks. Follow the example of [`ntp`], whose file has everything that only this
//! kind needs. The five older kinds have their options and rules in `monitor/options/` and
//! `monitor/check/`, beside the rules that several kinds share.
//!
//! To add a kind `foo`:
//!
//! 1. Write `foo.rs` in this folder, with its options, their rules, its facts and reasons, and
//!    [`ProbeKind`].
//! 2. Add its two lines below.
//! 3. Add the field `foo` to [`MonitorSpec`], if it has options besides those of `login`.
//! 4. Write its probe under `agent/src/probe/`, and add its line there.
//! 5. Add its section to `docs/reference/checks.md` and its example to
//!    `docs/reference/assertions.md`. Tests compare them with the code.
//! 6. Run `hyperverge-control-plane openapi > docs/openapi.json`.
//!
//! All other code reads the registry below.

mod dns;
pub mod domain;
mod fact;
pub mod flow;
pub mod grpc;
pub mod heartbeat;
mod http;
mod icmp;
pub mod imap;
pub mod mysql;
pub mod ntp;
pub mod postgres;
mod reason;
pub mod redis;
pub mod smtp;
pub mod ssh;
mod tcp;
mod tls;
pub mod udp;
pub mod websocket;

use crate::limits::{INTERVAL_MAX, JOB_INTERVAL_MAX};
use crate::monitor::{LoginRules, MonitorSpec, Problems};
use serde::{Deserialize, Serialize};
use std::time::Duration;

pub(crate) use fact::cut;
pub use fact::{FactInfo, FactType, FactValue, KindFacts};
pub use reason::ReasonInfo;

/// What other code needs to know about a kind.
pub(crate) struct ProbeKind {
    pub(crate) target: Target,
    /// Whether the monitor sets an option in the section of this kind.
    pub(crate) has_options: fn(&MonitorSpec) -> bool,
    /// Whether a check may see a certificate.
    pub(crate) speaks_tls: fn(&MonitorSpec) -> bool,
    /// The rules for the section `login`, if the kind uses it.
    pub(crate) login: Option<&'static LoginRules>,
    /// The rules of its section.
    pub(crate) check: fn(&MonitorSpec, &mut Problems),
    /// The facts that a check reports besides its phases.
    pub(crate) facts: &'static [&'static FactInfo],
    /// Reasons for failures that only this kind has.
    pub(crate) reasons: &'static [&'static ReasonInfo],
}

/// What `target` must be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Url,
    /// A URL that begins with `ws://` or `wss://`.
    Socket,
    /// A host to connect to.
    Host(Port),
    /// A name that a check asks another server about.
    Question,
}

/// Whether a target has a port.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Port {
    Required,
    /// The protocol has a default port.
    Optional,
    None,
}

/// Makes [`Kind`] from one line for each kind. The module's name is the word in a monitor.
macro_rules! kinds {
    ($($(#[$meta:meta])* $kind:ident => $module:ident,)+) => {
        /// What a check does. Each agent reports the kinds that it supports.
        #[derive(
            Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
        )]
        #[serde(rename_all = "snake_case")]
        #[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
        pub enum Kind {
            $($(#[$meta])* $kind,)+
        }

        impl Kind {
            /// Every kind.
            pub const ALL: [Kind; [$(Kind::$kind),+].len()] = [$(Kind::$kind),+];

            /// The word in a monitor.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$kind => stringify!($module),)+
                }
            }

            /// The capability that an agent needs for this kind.
            pub fn capability(self) -> &'static str {
                match self {
                    $(Self::$kind => concat!("probe:", stringify!($module)),)+
                }
            }

            pub(crate) fn info(self) -> &'static ProbeKind {
                match self {
                    $(Self::$kind => &$module::PROBE,)+
                }
            }
        }
    };
}

kinds! {
    #[default]
    Http => http,
    Tcp => tcp,
    Icmp => icmp,
    Dns => dns,
    Tls => tls,
    Ntp => ntp,
    Smtp => smtp,
    Imap => imap,
    Ssh => ssh,
    Postgres => postgres,
    Mysql => mysql,
    Redis => redis,
    Websocket => websocket,
    Grpc => grpc,
    Udp => udp,
    Flow => flow,
    Domain => domain,
    Heartbeat => heartbeat,
}

impl Kind {
    /// The longest interval of a monitor of this kind.
    pub fn longest_interval(self) -> Duration {
        if self == Self::Heartbeat { JOB_INTERVAL_MAX } else { INTERVAL_MAX }
    }
}

/// The facts that the kinds list in their own files.
pub(crate) fn facts() -> impl Iterator<Item = &'static FactInfo> {
    Kind::ALL.into_iter().flat_map(|kind| kind.info().facts).copied()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn names_of_facts_and_reasons_begin_with_their_kind() {
        let mut names = BTreeSet::new();
        for kind in Kind::ALL {
            let word = kind.as_str();
            for fact in kind.info().facts {
                assert!(fact.name.starts_with(&format!("{word}.")), "{}", fact.name);
                assert!(names.insert(fact.name), "{} is listed twice", fact.name);
            }
            for reason in kind.info().reasons {
                assert!(reason.word.starts_with(&format!("{word}_")), "{}", reason.word);
                assert!(names.insert(reason.word), "{} is listed twice", reason.word);
            }
        }
    }
}
