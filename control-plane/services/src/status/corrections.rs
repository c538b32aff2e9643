//! Renders a component's uptime corrections, alongside its measured uptime.

use super::html::{moment, percent};
use hyperverge_control_core::status_page::ComponentStatus;
use hyperverge_control_core::uptime::CorrectionKind;
use maud::{Markup, html};

const FORMAT: &str = "%-d %b, %H:%M UTC";

pub(super) fn details(part: &ComponentStatus) -> Markup {
    html! {
        @if !part.corrections.is_empty() {
            details class="corrections" {
                summary { "Corrected. Measured uptime: " (part.measured_uptime.map_or("no data".to_owned(), percent)) }
                @for one in &part.corrections {
                    p {
                        @match one.kind {
                            CorrectionKind::Exclude => "Not counted from ",
                            CorrectionKind::Outage => "Outage added from ",
                        }
                        (moment(one.time.start, FORMAT)) " to " (moment(one.time.end, FORMAT)) ": " (one.reason)
                    }
                }
            }
        }
    }
}
