//! Objectives: the share of time in which monitors must be up, or fast.
//!
//! | file | decides |
//! |---|---|
//! | `slow.rs` | when a monitor was slow by its quorum |
//! | `past.rs` | which time is bad for all monitors together |
//! | `budget.rs` | how much bad time is allowed, and how much of it is left |
//! | `burn.rs` | whether the budget is used too fast |
//! | `incident.rs` | when people are notified of that |

mod budget;
pub mod burn;
pub mod incident;
mod past;
pub mod slow;
mod target;
mod window;

pub use budget::{Budget, ObjectiveStatus};
pub use past::{MemberPast, ObjectivePast};
pub use target::{InvalidTarget, Target};
pub use window::{InvalidWindow, Window};

use crate::calendar::Calendar;
use crate::notification::route::check_channels;
use crate::notification::suppression::line_problem;
use crate::notification::{Labels, check_time_zone};
use crate::selection::Selection;
use crate::status_page::TITLE_CHARS;
use crate::time::Timestamp;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::names::{NAME_RULE, is_slug, slugs};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// No check takes longer.
const LONGEST_LATENCY: Span = Span::from_secs(60);

/// An objective. A moment is bad if one of its monitors is down, or slower than `latency`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = NewObjective))]
#[serde(deny_unknown_fields)]
pub struct ObjectiveSpec {
    /// Letters, digits and hyphens, at most 63 characters. Unique in the organisation.
    #[serde(deserialize_with = "slugs")]
    pub name: String,
    /// Its name in reports for customers.
    #[serde(default, deserialize_with = "trimmed")]
    pub title: Option<String>,
    /// The names of its monitors. Set this, `labels`, or both.
    #[serde(default, deserialize_with = "slugs")]
    pub monitors: Vec<String>,
    /// A monitor counts while it has all of these labels. The value `*` matches any value.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = std::collections::BTreeMap<String, String>))]
    pub labels: Labels,
    pub target: Target,
    /// The longest duration of a good check. Without it, the objective is about availability.
    pub latency: Option<Span>,
    /// `month` for the calendar month, or the length of a rolling window. The default is `30d`.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub window: Window,
    /// The time zone of the calendar month. The default is UTC.
    #[serde(default, deserialize_with = "trimmed")]
    pub time_zone: Option<String>,
    /// `true` counts the time in maintenance windows like any other.
    #[serde(default)]
    pub count_maintenance: bool,
    /// Whether an incident opens when the budget is used too fast. The default is `true`.
    #[serde(default = "enabled")]
    pub alerts: bool,
    /// The channels to notify. Without any, and without a route, the default channels.
    #[serde(default, deserialize_with = "slugs")]
    pub notify: Vec<String>,
}

fn enabled() -> bool {
    true
}

impl ObjectiveSpec {
    pub fn selection(&self) -> Selection<'_> {
        Selection { monitors: &self.monitors, labels: &self.labels }
    }

    /// Its window at `now`. That of a month ends in the future.
    pub fn range(&self, now: Timestamp) -> Range<Timestamp> {
        self.window.range(&Calendar::new(self.time_zone.as_deref()), now)
    }

    /// Every rule that it breaks. Whether its monitors and channels exist is not checked here.
    pub fn check(&self) -> Vec<FieldProblem> {
        let mut problems = self.selection().check_required();
        problems.extend((!is_slug(&self.name)).then(|| FieldProblem::new("name", NAME_RULE)));
        problems.extend(self.title.iter().filter_map(|it| line_problem("title", it, TITLE_CHARS)));
        problems.extend(self.time_zone.as_deref().and_then(check_time_zone));
        if self.latency.is_some_and(|it| it.0.is_zero() || it > LONGEST_LATENCY) {
            problems
                .push(FieldProblem::new("latency", format!("must be 1ms to {LONGEST_LATENCY}")));
        }
        if !self.notify.is_empty() {
            problems.extend(check_channels(&self.notify, "notify"));
        }
        problems
    }
}
