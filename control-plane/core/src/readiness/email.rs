//! The readiness item about email.

use super::Assessment;

/// What an organisation uses email for.
#[derive(Debug, Clone, Copy, Default)]
pub struct EmailUses {
    pub has_channels: bool,
    /// Whether an email channel accepted its latest message.
    pub has_verified_channel: bool,
    pub has_report_schedules: bool,
    pub has_subscribers: bool,
}

/// Assesses a configured SMTP server. `error` is the reason that a session with it has just failed.
pub fn assess_smtp_server(error: Option<String>) -> Assessment {
    match error {
        None => Assessment::ready("The SMTP server accepts the connection and the sender address."),
        Some(error) => Assessment::not_ready(
            format!("Email cannot be sent: {error}"),
            "Check the SMTP server and its settings, then run `hyperverge smtp test`.",
        ),
    }
}

/// Assesses email while no SMTP server is configured. Returns `None` if nothing needs email.
pub fn assess_missing_smtp_server(uses: EmailUses) -> Option<Assessment> {
    if uses.has_verified_channel {
        return Some(Assessment::ready("This host's mail server accepted a channel's last email."));
    }
    let users = [
        uses.has_channels.then_some("email channels"),
        uses.has_report_schedules.then_some("scheduled reports"),
        uses.has_subscribers.then_some("status page subscribers"),
    ];
    let users = Vec::from_iter(users.into_iter().flatten()).join(", ");
    if users.is_empty() {
        return None;
    }
    Some(Assessment::not_ready(
        format!("No SMTP server is set up, but one is needed for: {users}."),
        "As an owner, run `hyperverge smtp set`, then `hyperverge smtp test`.",
    ))
}
