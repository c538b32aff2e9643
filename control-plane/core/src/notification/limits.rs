//! Size and time limits for notifications.

use crate::time::TimeDelta;
use hyperverge_protocol::duration::Span;

/// Maximum number of recipients per email channel.
pub const MAX_EMAIL_RECIPIENTS: usize = 20;
/// Maximum length of an email address. RFC 5321 limits a path to 256 bytes, including its angle
/// brackets.
pub const MAX_EMAIL_BYTES: usize = 254;
/// Maximum size of a webhook body. Standard Webhooks recommends staying under 20 KB.
pub const MAX_WEBHOOK_BODY_BYTES: usize = 20_000;
/// Maximum length of a Slack header block.
pub const MAX_SLACK_HEADER_CHARS: usize = 150;
/// Maximum length of a Slack text object other than a header.
pub const MAX_SLACK_SECTION_CHARS: usize = 3_000;
/// Maximum length of a Slack message's fallback text, as recommended by Slack.
pub const MAX_SLACK_TEXT_CHARS: usize = 4_000;
/// Maximum length of a Discord embed's title.
pub const MAX_DISCORD_TITLE_CHARS: usize = 256;
/// Maximum length of a Discord embed's description.
pub const MAX_DISCORD_TEXT_CHARS: usize = 4_000;
/// Maximum length of a Discord embed's footer.
pub const MAX_DISCORD_FOOTER_CHARS: usize = 500;
/// Maximum total size of the lines in a Teams card. Teams has been seen to drop cards over 20 KB.
pub const MAX_TEAMS_CARD_BYTES: usize = 16_000;
/// Maximum length of a Telegram message.
pub const MAX_TELEGRAM_CHARS: usize = 4_096;
/// Maximum length of an ntfy title.
pub const MAX_NTFY_TITLE_CHARS: usize = 250;
/// Maximum length of an ntfy message. ntfy turns messages over 4,096 bytes into attachments.
pub const MAX_NTFY_TEXT_CHARS: usize = 1_300;
/// Maximum length of a Pushover title.
pub const MAX_PUSHOVER_TITLE_CHARS: usize = 250;
/// Maximum length of a Pushover message.
pub const MAX_PUSHOVER_TEXT_CHARS: usize = 1_024;
/// Maximum length of a Pushover link.
pub const MAX_PUSHOVER_URL_CHARS: usize = 512;
/// Maximum length of a Google Chat or Mattermost title.
pub const MAX_CHAT_TITLE_CHARS: usize = 250;
/// Maximum length of one block of text in Google Chat or Mattermost. This keeps the whole message
/// under Google's 32,000-byte limit.
pub const MAX_CHAT_TEXT_CHARS: usize = 4_000;
/// Maximum length of a PagerDuty alert's summary.
pub const MAX_PAGERDUTY_SUMMARY_CHARS: usize = 1_024;
/// Maximum length of an alert's message in Jira Service Management or Opsgenie.
pub const MAX_OPSGENIE_MESSAGE_CHARS: usize = 130;
/// Maximum length of an alert's description or note in Jira Service Management or Opsgenie.
pub const MAX_OPSGENIE_TEXT_CHARS: usize = 15_000;
/// Maximum length of an Alertmanager alert's description.
pub const MAX_ALERTMANAGER_TEXT_CHARS: usize = 8_000;
/// Maximum length of a custom channel's body template.
pub const MAX_CUSTOM_BODY_CHARS: usize = 10_000;
/// Maximum number of headers for a custom channel.
pub const MAX_CUSTOM_HEADERS: usize = 20;
/// Maximum length of a custom channel's header value.
pub const MAX_CUSTOM_HEADER_CHARS: usize = 4_000;
/// Maximum length of a title or text template.
pub const MAX_TEMPLATE_CHARS: usize = 4_000;
/// Maximum length of a key, token or ID in a channel's configuration.
pub const MAX_CHANNEL_KEY_CHARS: usize = 500;
/// Number of attempts after which a permanently rejected delivery becomes a dead letter. This takes
/// about ten minutes.
pub const MAX_REJECTED_ATTEMPTS: u32 = 12;
/// Messages delayed by more than this include a note that they are late.
pub const LATE_AFTER: TimeDelta = TimeDelta::from_mins(2);
/// Maximum number of lines that state an alert's likely cause.
pub const MAX_LIKELY_CAUSES: usize = 3;
/// Maximum length of one piece of text in a message, such as the summary or a region's error.
pub const MAX_MESSAGE_TEXT_CHARS: usize = 300;
/// Maximum number of group members listed in a notification.
pub const MAX_NOTICE_MEMBERS: usize = 30;
/// Maximum number of monitors that an SLO's alert names.
pub const MAX_BUDGET_MONITORS: usize = 3;
/// Maximum length of the response excerpt for channels with `include_response`.
pub const MAX_RESPONSE_EXCERPT_CHARS: usize = 300;
/// Maximum length of a runbook URL in a message. Together with the other links, it must fit into
/// one Slack section.
pub const MAX_RUNBOOK_CHARS: usize = 1_000;
/// Maximum number of distinct errors that a group notification gives as its cause.
pub const MAX_NOTICE_ERRORS: usize = 3;
/// Maximum number of deliveries loaded for one incident and recipient.
pub const MAX_DELIVERY_QUEUE_ROWS: usize = 200;
/// Maximum number of channels per route.
pub const MAX_ROUTE_CHANNELS: usize = 32;
/// Maximum number of time spans in a route's `hours`.
pub const MAX_ROUTE_HOURS: usize = 32;
/// Maximum length of a shift in an on-call rotation, in days.
pub const MAX_SHIFT_DAYS: i64 = 365;
/// Maximum length of a time in a route, including any offset and time zone.
pub const MAX_TIME_BYTES: usize = 100;
/// Maximum number of overrides per rotation.
pub const MAX_ROTATION_OVERRIDES: usize = 100;
/// Maximum number of escalation steps per route.
pub const MAX_ESCALATION_STEPS: usize = 10;
/// Minimum interval between reminders.
pub const MIN_REMINDER_INTERVAL: Span = Span::from_secs(60);
/// Maximum interval between reminders, and maximum delay of an escalation step.
pub const MAX_FOLLOW_UP_DELAY: Span = Span::from_secs(7 * 86_400);
/// Maximum number of phone numbers per channel.
pub const MAX_PHONE_RECIPIENTS: usize = 20;
/// Maximum length of an SMS, excluding its link. Including the link, it takes at most three
/// segments.
pub const MAX_SMS_TEXT_CHARS: usize = 160;
/// Maximum length of a Discord forum post's name.
pub const MAX_DISCORD_POST_CHARS: usize = 100;
/// Maximum number of labels in the selector of a route, silence or maintenance window.
pub const MAX_MATCH_LABELS: usize = 32;
/// Maximum number of values in a condition such as `env in (a,b)`.
pub const MAX_SELECTOR_VALUES: usize = 200;
/// Maximum number of monitors that a silence or maintenance window can list.
pub const MAX_SUPPRESSION_MONITORS: usize = 200;
/// Maximum number of monitor name changes retained per silence or maintenance window. The oldest
/// are dropped first.
pub const MAX_SUPPRESSION_NAME_CHANGES: usize = 1_000;
/// Maximum number of early ends that a recurring window remembers. The oldest are dropped first.
pub const MAX_EARLY_ENDS: usize = 1_000;
/// Maximum length of a silence's comment or a maintenance window's name.
pub const MAX_SUPPRESSION_TEXT_CHARS: usize = 500;
/// Maximum duration of a silence or maintenance window (400 days).
pub const MAX_SUPPRESSION_DURATION: TimeDelta = TimeDelta::from_days(400);
/// Maximum duration of one occurrence of a recurring maintenance window (7 days).
pub const MAX_OCCURRENCE_DURATION: TimeDelta = TimeDelta::from_days(7);
/// Maximum number of days of the month on which a maintenance window can start.
pub const MAX_MONTH_DAYS: usize = 31;
