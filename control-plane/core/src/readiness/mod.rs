//! The production readiness checklist. An item needs evidence that it works, not only a setting.

mod agents;
mod channels;
mod email;
mod muted;
mod regions;

use crate::hosting::CertificateStatus;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::{format_elapsed, format_utc};

pub use agents::{EphemeralToken, TokenCapacity, assess_agent_versions, assess_ephemeral_tokens};
pub use channels::{AlertRouting, ChannelState, ChannelStatus};
pub use email::{EmailUses, assess_missing_smtp_server, assess_smtp_server};
pub use muted::{assess_muted_monitors, muted_monitors_range};
pub use regions::RegionCoverage;

/// The region of the agent that runs on the control plane's own host.
pub const LOCAL_REGION: &str = "local";
/// The number of names or problems that a summary lists.
const MAX_LISTED: usize = 5;
/// The watchdog is pinged every minute, so this tolerates a restart but not a lasting failure.
const MAX_WATCHDOG_PING_AGE: TimeDelta = TimeDelta::from_mins(3);

/// The state of one item.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assessment {
    pub summary: String,
    /// What to do, or `None` if the item is ready.
    pub fix: Option<String>,
}

impl Assessment {
    fn ready(summary: impl Into<String>) -> Self {
        Self { summary: summary.into(), fix: None }
    }

    fn not_ready(summary: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { summary: summary.into(), fix: Some(fix.into()) }
    }
}

/// Joins the first few names, and counts the others.
fn format_names(names: impl IntoIterator<Item = impl ToString>) -> String {
    let mut names = names.into_iter();
    let listed: Vec<_> = names.by_ref().take(MAX_LISTED).map(|name| name.to_string()).collect();
    match names.count() {
        0 => listed.join(", "),
        others => format!("{} and {others} more", listed.join(", ")),
    }
}

/// Assesses HTTPS while the public URL uses the self-signed certificate.
pub fn assess_self_signed() -> Assessment {
    Assessment::not_ready(
        "The certificate is self-signed, so browsers show a warning, and ping URLs and status \
         pages use plain HTTP.",
        "Set `[acme] domain`. Behind an HTTPS proxy, set `[server] public_url` instead.",
    )
}

/// Assesses HTTPS after a request to the public URL has failed.
pub fn assess_unreachable_url(public_url: &str, error: &str) -> Assessment {
    Assessment::not_ready(
        format!("A request to {public_url} failed: {error}"),
        "Check `[server] public_url`, the certificate and any proxy. The URL must also work from the \
         control plane's host. For a private certificate authority, set `[tls] ca_file`.",
    )
}

/// Assesses the HTTPS settings. If they are ready, the caller must still test the public URL.
/// `certificate` is `None` if the control plane doesn't terminate TLS itself.
pub fn assess_https(
    public_url: &str,
    certificate: Option<&CertificateStatus>,
    now: Timestamp,
) -> Assessment {
    const CHECK_ACME: &str = "Check that the domain points to this host, and that the certificate authority can reach it.";
    let is_https = public_url.starts_with("https://");
    let Some(certificate) = certificate else {
        return if is_https {
            Assessment::ready(format!("{public_url} responds, with a valid certificate."))
        } else {
            Assessment::not_ready(
                format!("{public_url} is not encrypted."),
                "Set `[acme] domain`. Behind an HTTPS proxy, set `[server] public_url` instead.",
            )
        };
    };

    match (&certificate.error, certificate.expires_at) {
        (Some(error), _) => Assessment::not_ready(
            format!("The last certificate request failed: {error}"),
            CHECK_ACME,
        ),
        (None, None) => Assessment::not_ready("No certificate has been issued yet.", CHECK_ACME),
        (None, Some(expiry)) if expiry <= now => Assessment::not_ready(
            format!("The certificate expired on {}.", format_utc(expiry)),
            "Replace the certificate and reload the control plane.",
        ),
        (None, Some(_)) if !is_https => Assessment::not_ready(
            format!("Links and install commands still use {public_url}."),
            "Set `[server] public_url` to the HTTPS URL.",
        ),
        (None, Some(expiry)) => {
            Assessment::ready(format!("The certificate is valid until {}.", format_utc(expiry)))
        }
    }
}

#[derive(Debug, Clone, Copy)]
pub struct BackupState {
    /// The age of the latest backup that still exists, whether manual or scheduled.
    pub age: Option<TimeDelta>,
    /// Whether any backup has succeeded, even if its file is gone.
    pub has_succeeded: bool,
    pub max_age: TimeDelta,
    pub is_scheduled: bool,
    pub is_failing: bool,
    /// Whether the passphrase or a key has been replaced since the latest backup.
    pub is_outdated: bool,
    /// Whether backups leave out the database, as they do with PostgreSQL.
    pub is_keys_only: bool,
}

pub fn assess_backup(backup: BackupState) -> Assessment {
    let fix = if backup.is_scheduled {
        "Check the backup directory and the control plane's log, then reload the control plane to take a new backup."
    } else {
        "To schedule backups, set `[backup] dir`, and remove `enabled = false` if it is there."
    };
    if backup.is_failing {
        return Assessment::not_ready("The last backup failed.", fix);
    }
    let Some(age) = backup.age else {
        let summary = if backup.has_succeeded {
            "The last backup was deleted or changed, or is where the control plane cannot see it."
        } else {
            "No backup has been made yet."
        };
        return Assessment::not_ready(summary, fix);
    };
    if backup.is_outdated {
        return Assessment::not_ready(
            "The passphrase or a key has been rotated or retired since the last backup.",
            "Make a new backup. If backups are scheduled, one starts within a minute.",
        );
    }

    let mut summary = format!("The last backup was made {} ago.", format_elapsed(age));
    if backup.is_keys_only {
        summary.push_str(" It contains only the keys, so back up PostgreSQL with its own tools.");
    }
    Assessment { summary, fix: (age > backup.max_age).then(|| fix.to_owned()) }
}

pub fn assess_backup_passphrase(is_unsaved: bool) -> Assessment {
    if is_unsaved {
        return Assessment::not_ready(
            "Backups are encrypted with a generated passphrase, which nobody has stored yet.",
            "As an owner, run `hyperverge backups passphrase`, store the passphrase outside this \
             host, and run `hyperverge backups confirm passphrase`.",
        );
    }
    Assessment { summary: "An owner has stored the generated passphrase.".into(), fix: None }
}

/// `confirmed_at` is when an owner confirmed copies that the control plane can't see.
pub fn assess_backup_copy(is_off_disk: bool, confirmed_at: Option<Timestamp>) -> Assessment {
    if is_off_disk {
        return Assessment { summary: "A recent backup is on another disk.".into(), fix: None };
    }
    let Some(confirmed_at) = confirmed_at else {
        return Assessment::not_ready(
            "No recent backup is on another disk, so one disk failure could destroy everything.",
            "Set `[backup] dir` to a directory on another disk. If you regularly copy the backups \
             to another host instead, run `hyperverge backups confirm copy` as an owner.",
        );
    };
    let time = format_utc(confirmed_at);
    let summary = format!("An owner confirmed on {time} that backups are copied elsewhere.");
    Assessment { summary, fix: None }
}

/// The ways in which users can learn that the control plane is down.
#[derive(Debug, Clone, Default)]
pub struct FallbackState {
    pub has_channel: bool,
    /// Whether there is a channel that only [`LOCAL_REGION`] can send to.
    pub has_local_only_channel: bool,
    /// The name of a fallback channel that an online agent in another region holds.
    pub remote_channel: Option<String>,
    /// The name of a fallback channel that such an agent has reached with its current settings.
    pub tested_channel: Option<String>,
    /// Whether the watchdog's URL points to the control plane itself.
    pub is_own_watchdog: bool,
    pub has_watchdog: bool,
    /// The time since the watchdog's current URL last accepted a ping.
    pub watchdog_ping_age: Option<TimeDelta>,
}

pub fn assess_fallback(state: &FallbackState) -> Assessment {
    let has_recent_ping = state.watchdog_ping_age.is_some_and(|age| age <= MAX_WATCHDOG_PING_AGE);
    if let Some(name) = &state.tested_channel {
        Assessment::ready(format!("Agents alert {name} if the control plane is down."))
    } else if state.has_watchdog && has_recent_ping && !state.is_own_watchdog {
        Assessment::ready("The watchdog is receiving pings.")
    } else if let Some(name) = &state.remote_channel {
        Assessment::not_ready(
            format!("No remote agent has reached {name} since the channel last changed or failed."),
            format!("Test it from the agents: `hyperverge channels test {name}`."),
        )
    } else if state.has_local_only_channel {
        Assessment::not_ready(
            "Only the local region can send fallback alerts, and it goes down with the control plane's host.",
            "Add a fallback region at another site, or set `[watchdog] url`.",
        )
    } else if state.has_channel {
        Assessment::not_ready(
            "No online agent can send to a fallback channel.",
            "Check that the channel's fallback regions have an up-to-date agent online, then test the channel.",
        )
    } else if state.is_own_watchdog {
        Assessment::not_ready(
            "The watchdog is this control plane, which cannot report its own outage.",
            "Set `[watchdog] url` to a service on another host.",
        )
    } else if state.has_watchdog {
        Assessment::not_ready(
            "The watchdog has not accepted a ping recently.",
            "Check `[watchdog] url`, and search the control plane's log for \"watchdog\".",
        )
    } else {
        Assessment::not_ready(
            "Nobody is alerted if the control plane goes down.",
            "Choose a fallback region for a channel, or set `[watchdog] url`.",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: TimeDelta = TimeDelta::from_days(1);

    #[test]
    fn https_needs_a_valid_certificate_that_is_being_renewed() {
        let now = Timestamp::UNIX_EPOCH;
        for (url, expires_at, error, is_ready) in [
            ("https://hv.example", Some(now + DAY), None, true),
            ("http://hv.example", Some(now + DAY), None, false),
            ("https://hv.example", Some(now + DAY), Some("timeout".to_owned()), false),
            ("https://hv.example", Some(now), None, false),
            ("https://hv.example", None, None, false),
        ] {
            let certificate = CertificateStatus { domain: "hv.example".into(), expires_at, error };
            let assessment = assess_https(url, Some(&certificate), now);
            assert_eq!(assessment.fix.is_none(), is_ready, "{assessment:?}");
        }
    }

    #[test]
    fn schedule_does_not_replace_a_recent_backup() {
        let recent = BackupState {
            age: Some(DAY),
            has_succeeded: true,
            max_age: DAY,
            is_scheduled: true,
            is_failing: false,
            is_outdated: false,
            is_keys_only: false,
        };
        assert_eq!(assess_backup(recent).fix, None);
        for state in [
            BackupState { age: None, ..recent },
            BackupState { age: Some(DAY + DAY), ..recent },
            BackupState { is_outdated: true, ..recent },
            BackupState { is_failing: true, ..recent },
        ] {
            assert!(assess_backup(state).fix.is_some(), "{state:?}");
        }
    }

    #[test]
    fn watchdog_needs_a_recent_ping() {
        for (watchdog_ping_age, is_ready) in
            [(None, false), (Some(DAY), false), (Some(TimeDelta::ZERO), true)]
        {
            let state =
                FallbackState { has_watchdog: true, watchdog_ping_age, ..FallbackState::default() };
            assert_eq!(assess_fallback(&state).fix.is_none(), is_ready, "{state:?}");
        }
    }
}
