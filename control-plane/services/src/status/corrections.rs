//! Renders a component's uptime corrections, alongside its measured uptime, if they changed the figure.

use super::html::{format_percent, render_timestamp};
use hyperverge_control_core::status_page::ComponentStatus;
use hyperverge_control_core::uptime::CorrectionKind;
use maud::{Html, html};

pub(super) fn render(component: &ComponentStatus) -> Html {
    let measured = component.measured_uptime.map(format_percent);
    html! {
        @if !component.corrections.is_empty() && measured != component.uptime.map(format_percent) {
            details class="corrections" {
                summary { "Uptime was adjusted manually. Measured uptime: " (measured.as_deref().unwrap_or("no data")) }
                @for correction in &component.corrections {
                    p {
                        @match correction.kind {
                            CorrectionKind::Exclude => "Excluded from uptime: ",
                            CorrectionKind::Outage => "Downtime added: ",
                        }
                        (render_timestamp(correction.time.start)) " to " (render_timestamp(correction.time.end)) ": " (correction.reason)
                    }
                }
            }
        }
    }
}
