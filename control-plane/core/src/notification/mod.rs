//! Step 7: decides which channels are notified, when, and how often a delivery is retried.
//!
//! - [`Notice`] is the content of a notification. It is stored with the delivery, and never
//!   changes.
//! - [`route`] decides which channels are notified, and [`suppression`] what is suppressed for a time.
//! - [`coverage`] decides when a monitor was suppressed in the past.
//! - [`ChannelConfig`] is the configuration of a channel. To add a kind of channel, see
//!   `channels/mod.rs`.
//! - [`plan_lane`] decides which delivery is next, and [`after_attempt`] what follows an attempt.
//! - [`compose`] puts a notification into words for all channels. [`Templates`] are a channel's own
//!   words.

pub mod coverage;
pub mod escalation;
pub mod hours;
pub mod limits;
pub mod month_day;
pub mod name_changes;
pub mod repeat;
pub mod route;
pub mod suppression;

mod attempt;
mod channels;
mod failure_summary;
mod headline;
mod labels;
mod lane;
mod local_time;
mod message;
mod notice;
mod outgoing;
pub mod pace;
mod reasons;
mod sample;
mod template;

pub use attempt::{AfterAttempt, AttemptResult, Next, after_attempt};
pub use channels::*;
pub use labels::{ANY, LabelMismatch, Labels, check as check_labels, has_labels};
pub use lane::{DeliveryState, LanePlan, LaneRow, UnknownDeliveryState, plan_lane};
pub use local_time::{check_time_zone, in_time_zone};
pub(crate) use message::clean;
pub use message::{Circumstances, Fact, Link, Message, Standing, compose};
pub use notice::{
    Notice, NoticeAffected, NoticeCollected, NoticeEnd, NoticeFollowUp, NoticeGroup, NoticeKind,
    NoticeMember, NoticeRegion, NoticeSubject, UnknownNoticeKind,
};
pub use outgoing::{Content, HttpAnswer, HttpRequest, Outgoing, Payload, Subscription};
pub use reasons::{in_words, phrase, seen, seen_by};
pub use sample::{Preview, previews};
pub use template::Templates;
