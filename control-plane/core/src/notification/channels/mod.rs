//! The kinds of channels: how each is configured, what it sends, and what an answer means.
//!
//! To add a kind that sends by HTTP, write a file with its configuration, implement [`Channel`] for
//! it, and add it to `channels!`. The API, storage, secrets, sending and metrics need no change.
//! Write the OpenAPI document again (`hyperverge-control-plane openapi > docs/openapi.json`), and
//! describe the kind in `docs/reference/channels.md`.

mod alertmanager;
mod custom;
mod discord;
mod email;
mod google_chat;
mod mattermost;
mod named;
mod ntfy;
mod opsgenie;
mod pagerduty;
mod pushover;
mod secrets;
mod slack;
mod slack_webhook;
mod teams;
mod telegram;
mod twilio;
mod webhook;
mod webhook_body;
mod words;

pub use alertmanager::AlertmanagerConfig;
pub use custom::CustomConfig;
pub use discord::DiscordConfig;
pub use email::EmailConfig;
pub(crate) use email::{check_recipients, is_address};
pub use google_chat::GoogleChatConfig;
pub use mattermost::MattermostConfig;
pub use named::{channel_secret_names, fill_channel, with_stand_ins};
pub use ntfy::NtfyConfig;
pub use opsgenie::OpsgenieConfig;
pub use pagerduty::PagerDutyConfig;
pub use pushover::PushoverConfig;
pub use secrets::{redact_answer, redact_channel, restore_channel};
pub use slack::SlackConfig;
pub use slack_webhook::SlackWebhookConfig;
pub use teams::TeamsConfig;
pub use telegram::TelegramConfig;
pub use twilio::TwilioConfig;
pub use webhook::WebhookConfig;
pub(crate) use webhook::check_url as check_webhook_url;
pub(super) use webhook::webhook_data;
pub use words::{Urgency, links, look};
pub(super) use words::{lists, plain, summary};

use super::limits::CHANNEL_KEY_CHARS;
use super::{AttemptResult, HttpAnswer, HttpRequest, Outgoing, Payload};
use crate::secrets::Form;
use crate::time::Timestamp;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::borrow::Cow;
use std::ops::{Deref, DerefMut};
use strum::VariantArray;

/// The rules of one kind of channel.
pub trait Channel: Send + Sync {
    /// Every rule that the configuration breaks.
    fn check(&self) -> Vec<FieldProblem>;

    /// Each gets a delivery of its own. A channel with a single destination has one empty
    /// recipient.
    fn recipients(&self) -> Vec<String> {
        vec![String::new()]
    }

    /// The texts of the configuration that hold secrets.
    fn secrets(&mut self) -> Vec<SecretText<'_>> {
        Vec::new()
    }

    /// The URL that gets the secrets. Stored ones are never sent to another host.
    fn destination(&self) -> Option<&str>;

    /// What carries a message.
    fn payload(&self, outgoing: &Outgoing) -> Payload;

    /// Whether the body of a successful answer is needed. Otherwise it is not read.
    fn reads_answers(&self) -> bool {
        false
    }

    /// What the answer to an HTTP request means.
    fn judge(&self, answer: HttpAnswer) -> AttemptResult {
        answer.by_status()
    }

    /// Asks a provider that only queues messages what became of this one. `answer` is its acceptance.
    fn receipt(&self, _answer: &str) -> Option<HttpRequest> {
        None
    }

    /// What the answer to that request means. `None`: the provider does not know yet.
    fn judge_receipt(&self, _: &HttpAnswer) -> Option<AttemptResult> {
        None
    }

    /// What identifies the message at the provider, from its answer. Later messages about the
    /// incident get it as [`Outgoing::reference`].
    fn reference(&self, _: &Outgoing, _answer: &str) -> Option<Value> {
        None
    }

    /// A request after an accepted message, for example to change the first one. If it fails,
    /// nothing else changes.
    fn follow_up(&self, _: &Outgoing) -> Option<HttpRequest> {
        None
    }

    /// Repeats the state of incidents each minute, for a kind that [forgets](KindInfo::forgets).
    /// `references` are those of open incidents and of some that ended recently. `now` in ms.
    fn remind(&self, _references: Vec<Value>, _now: Timestamp) -> Option<HttpRequest> {
        None
    }
}

/// A text with secrets in it.
#[derive(Debug)]
pub struct SecretText<'a> {
    /// As errors name it: `config.url`.
    pub field: Cow<'static, str>,
    pub form: Form,
    pub text: &'a mut String,
}

/// What all channels of a kind have in common.
#[derive(Debug, Clone, Copy)]
pub struct KindInfo {
    /// A `config`, as errors show it.
    pub example: &'static str,
    /// The fields of `config`.
    pub fields: &'static [(&'static str, FieldForm)],
    /// Whether the control plane creates a signing secret for each channel.
    pub is_signed: bool,
    /// Whether people read it. They get fewer messages, and programs get every change.
    pub is_read: bool,
    /// Whether the receiver forgets alerts that are not repeated. It gets each incident alone.
    pub forgets: bool,
    /// How many requests the provider allows at once.
    pub connections: usize,
}

impl KindInfo {
    /// The values of most kinds.
    const PLAIN: Self = Self {
        example: "",
        fields: &[],
        is_signed: false,
        is_read: true,
        forgets: false,
        connections: usize::MAX,
    };
}

/// What a field of `config` holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FieldForm {
    Url,
    /// Mail addresses.
    Addresses,
    /// A key, token or id: characters without a space.
    Key,
    /// A password: any characters on one line.
    Line,
    /// Phone numbers.
    Numbers,
    /// `true` or `false`.
    Flag,
    /// Any JSON.
    Json,
    /// Texts by name.
    Texts,
    /// It may be left out.
    Optional(&'static Self),
}

/// The rule of a [`FieldForm::Key`].
fn check_key(field: &str, text: &str) -> Option<FieldProblem> {
    let fits = (1..=CHANNEL_KEY_CHARS).contains(&text.len());
    let is_plain = text.chars().all(|c| c.is_ascii_graphic());
    let rule =
        format!("must be 1 to {CHANNEL_KEY_CHARS} letters, digits and signs without a space");
    (!fits || !is_plain).then(|| FieldProblem::new(field, rule))
}

/// The rule of a [`FieldForm::Line`].
fn check_line(field: &str, text: &str) -> Option<FieldProblem> {
    let fits = (1..=CHANNEL_KEY_CHARS).contains(&text.chars().count());
    let rule = format!("must be 1 to {CHANNEL_KEY_CHARS} characters on one line");
    (!fits || text.contains(char::is_control)).then(|| FieldProblem::new(field, rule))
}

/// Reads a list, or one text with commas between the items.
pub(crate) fn list<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Written {
        List(Vec<String>),
        Text(String),
    }
    let list = match Written::deserialize(deserializer)? {
        Written::List(list) => list,
        Written::Text(text) => text.split([',', ';']).map(str::to_owned).collect(),
    };
    Ok(list.into_iter().map(|item| item.trim().to_owned()).collect())
}

/// Reads an id that may be written as a number.
fn key<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    match Value::deserialize(deserializer)? {
        Value::String(text) => Ok(text.trim().to_owned()),
        Value::Number(number) => Ok(number.to_string()),
        _ => Err(serde::de::Error::custom("must be a text or a number")),
    }
}

macro_rules! channels {
    ($(#[doc = $text:literal] $kind:ident($config:ident),)+) => {
        /// How a channel sends.
        #[derive(
            Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize,
            VariantArray, strum::IntoStaticStr,
        )]
        #[serde(rename_all = "snake_case")]
        #[strum(serialize_all = "snake_case")]
        pub enum ChannelKind {
            $(#[doc = $text] $kind,)+
        }

        impl ChannelKind {
            /// What all its channels have in common.
            pub fn info(self) -> &'static KindInfo {
                match self {
                    $(Self::$kind => &$config::INFO,)+
                }
            }
        }

        /// The configuration of a channel.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize)]
        #[serde(untagged)]
        pub enum ChannelConfig {
            $($kind($config),)+
        }

        impl ChannelConfig {
            /// Reads a stored configuration, which was checked before.
            pub fn stored(
                kind: ChannelKind,
                config: Value,
            ) -> Result<Self, serde_json::Error> {
                match kind {
                    $(ChannelKind::$kind => serde_json::from_value(config).map(Self::$kind),)+
                }
            }

            /// The kind that it configures.
            pub fn kind(&self) -> ChannelKind {
                match self {
                    $(Self::$kind(_) => ChannelKind::$kind,)+
                }
            }
        }

        /// The rules of a configuration are those of its kind.
        impl Deref for ChannelConfig {
            type Target = dyn Channel;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(Self::$kind(config) => config,)+
                }
            }
        }

        impl DerefMut for ChannelConfig {
            fn deref_mut(&mut self) -> &mut Self::Target {
                match self {
                    $(Self::$kind(config) => config,)+
                }
            }
        }
    };
}

channels! {
    /// Standard Webhooks: a signed POST.
    Webhook(WebhookConfig),
    /// SMTP.
    Email(EmailConfig),
    /// An incoming webhook of Slack.
    SlackWebhook(SlackWebhookConfig),
    /// A workflow of Microsoft Teams.
    Teams(TeamsConfig),
    /// A webhook of Discord.
    Discord(DiscordConfig),
    /// A bot of Telegram.
    Telegram(TelegramConfig),
    /// Push messages by ntfy.
    Ntfy(NtfyConfig),
    /// Alerts in PagerDuty.
    Pagerduty(PagerDutyConfig),
    /// Alerts in Jira Service Management or Opsgenie.
    Opsgenie(OpsgenieConfig),
    /// A bot of Slack.
    Slack(SlackConfig),
    /// A request with JSON that the user wrote.
    Custom(CustomConfig),
    /// Alerts in Prometheus Alertmanager.
    Alertmanager(AlertmanagerConfig),
    /// A webhook of Google Chat.
    GoogleChat(GoogleChatConfig),
    /// An incoming webhook of Mattermost.
    Mattermost(MattermostConfig),
    /// Push messages by Pushover.
    Pushover(PushoverConfig),
    /// SMS or phone calls by Twilio.
    Twilio(TwilioConfig),
}

/// A word that is no kind of channel.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("must be one of {}", ChannelKind::VARIANTS.iter().map(|kind| kind.as_str()).collect::<Vec<_>>().join(", "))]
pub struct UnknownChannelKind;

impl ChannelKind {
    /// The word in the database and the API.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

impl std::fmt::Display for ChannelKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.as_str())
    }
}

impl std::str::FromStr for ChannelKind {
    type Err = UnknownChannelKind;

    /// Also reads `E-Mail` and `slack-webhook`.
    fn from_str(word: &str) -> Result<Self, Self::Err> {
        let plain = |word: &str| word.trim().replace(['-', '_'], "").to_ascii_lowercase();
        let word = plain(word);
        let mut kinds = Self::VARIANTS.iter().copied();
        kinds.find(|kind| plain(kind.as_str()) == word).ok_or(UnknownChannelKind)
    }
}

impl ChannelConfig {
    /// Reads the `config` that somebody wrote for a channel of this kind, and checks it. A
    /// reference to a named secret passes, and [`fill_channel`] checks its value.
    pub fn read(kind: ChannelKind, config: Value) -> Result<Self, Vec<FieldProblem>> {
        let config = Self::stored(kind, config).map_err(|_| {
            // The error would quote the input, which may have secrets.
            let rule = format!("must be {} for a channel of kind {kind}", kind.info().example);
            vec![FieldProblem::new("config", rule)]
        })?;
        let problems = named::check(&config);
        if problems.is_empty() { Ok(config) } else { Err(problems) }
    }
}
