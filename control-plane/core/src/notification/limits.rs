//! The limits of notifications.

use crate::time::TimeDelta;
use hyperverge_protocol::duration::Span;

/// Recipients of one e-mail channel.
pub const EMAIL_RECIPIENTS: usize = 20;
/// An e-mail address (RFC 5321: a path of 256 with its angle brackets).
pub const EMAIL_BYTES: usize = 254;
/// Bytes of a webhook's body (Standard Webhooks: under 20 KB).
pub const WEBHOOK_BODY_BYTES: usize = 20_000;
/// Characters of a header in a Slack message.
pub const SLACK_HEADER_CHARS: usize = 150;
/// Characters of any other text object in a Slack message.
pub const SLACK_SECTION_CHARS: usize = 3_000;
/// Characters of a Slack message without its blocks; Slack advises no more.
pub const SLACK_TEXT_CHARS: usize = 4_000;
/// Characters of the title of a Discord embed.
pub const DISCORD_TITLE_CHARS: usize = 256;
/// Characters of its description.
pub const DISCORD_TEXT_CHARS: usize = 4_000;
/// Characters of its footer.
pub const DISCORD_FOOTER_CHARS: usize = 500;
/// Bytes of a Teams card's lines; beyond 20 KB cards have been lost.
pub const TEAMS_CARD_BYTES: usize = 16_000;
/// Characters of a Telegram message.
pub const TELEGRAM_CHARS: usize = 4_096;
/// Characters of the title of a push message by ntfy.
pub const NTFY_TITLE_CHARS: usize = 250;
/// Characters of its text: more than 4,096 bytes become an attachment.
pub const NTFY_TEXT_CHARS: usize = 1_300;
/// Characters of the title of a push message by Pushover.
pub const PUSHOVER_TITLE_CHARS: usize = 250;
/// Characters of its text.
pub const PUSHOVER_TEXT_CHARS: usize = 1_024;
/// Characters of its link.
pub const PUSHOVER_URL_CHARS: usize = 512;
/// Characters of a title in Google Chat or Mattermost.
pub const CHAT_TITLE_CHARS: usize = 250;
/// Characters of one of their texts. A whole message stays below Google's 32,000 bytes.
pub const CHAT_TEXT_CHARS: usize = 4_000;
/// Characters of the summary of a PagerDuty alert.
pub const PAGERDUTY_SUMMARY_CHARS: usize = 1_024;
/// Characters of the message of an alert in Jira Service Management or Opsgenie.
pub const OPSGENIE_MESSAGE_CHARS: usize = 130;
/// Characters of its description, or of a note.
pub const OPSGENIE_TEXT_CHARS: usize = 15_000;
/// Characters of an alert's description in Alertmanager.
pub const ALERTMANAGER_TEXT_CHARS: usize = 8_000;
/// Characters of the JSON that a user writes for a channel.
pub const CUSTOM_BODY_CHARS: usize = 10_000;
/// Headers that a user writes for a channel.
pub const CUSTOM_HEADERS: usize = 20;
/// Characters of such a header's value.
pub const CUSTOM_HEADER_CHARS: usize = 4_000;
/// Characters of a template for a title or text.
pub const TEMPLATE_CHARS: usize = 4_000;
/// Characters of a key, token or id in a channel's configuration.
pub const CHANNEL_KEY_CHARS: usize = 500;
/// Attempts after which a permanent refusal makes a dead letter, about ten minutes.
pub const PERMANENT_ATTEMPTS: u32 = 12;
/// A message that is later than this says so, ms.
pub const LATE_AFTER_MS: TimeDelta = TimeDelta::from_mins(2);
/// Characters of one text in a message (a summary, a region's words).
pub const MESSAGE_TEXT_CHARS: usize = 300;
/// Members of a group that a notification names.
pub const NOTICE_MEMBERS: usize = 30;
/// Rows of one lane that are read.
pub const LANE_ROWS: usize = 200;
/// Channels of one route.
pub const ROUTE_CHANNELS: usize = 32;
/// Spans of hours of one route.
pub const ROUTE_HOURS: usize = 32;
/// Steps of one route's escalation.
pub const ESCALATION_STEPS: usize = 10;
/// The shortest time between two reminders.
pub const REMINDER_SHORTEST: Span = Span::from_secs(60);
/// The longest time between two reminders, and until a step of an escalation.
pub const FOLLOW_UP_LONGEST: Span = Span::from_secs(7 * 86_400);
/// Phone numbers of one channel.
pub const PHONE_RECIPIENTS: usize = 20;
/// Characters of an SMS without its link. With the link it is at most three segments.
pub const SMS_TEXT_CHARS: usize = 160;
/// Characters of the name of a post in a Discord forum.
pub const DISCORD_POST_CHARS: usize = 100;
/// Labels that a route, silence or maintenance window may name.
pub const MATCH_LABELS: usize = 32;
/// Monitors that a silence or maintenance window may name.
pub const SUPPRESSION_MONITORS: usize = 200;
/// Changes of those names that a silence or maintenance window remembers, the newest ones.
pub const SUPPRESSION_NAME_CHANGES: usize = 1_000;
/// A silence's comment or a window's name.
pub const SUPPRESSION_TEXT_CHARS: usize = 500;
/// How long a silence or maintenance window may last: 400 days, in ms.
pub const SUPPRESSION_LONGEST_MS: TimeDelta = TimeDelta::from_days(400);
/// How long one occurrence of a repeated maintenance window may last: 7 days, in ms.
pub const REPEATED_LONGEST_MS: TimeDelta = TimeDelta::from_days(7);
/// Days of a month on which one maintenance window begins.
pub const MONTH_DAYS: usize = 31;
