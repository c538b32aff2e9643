//! Renders response time sparklines for each component and region.

use super::facts;
use crate::limits::{STATUS_TIMES_AGE, STATUS_TIMES_READING};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{OrganisationId, StatusPageId};
use hyperverge_control_core::status_page::{RegionResponseTimes, ResponseTimes, StatusPage};
use hyperverge_control_core::time::Micros;
use hyperverge_control_core::time_text::format_latency;
use hyperverge_control_store::Store;
use hyperverge_control_store::status_pages::StoredPage;
use hyperverge_logging::warn;
use maud::{Markup, html};
use std::time::Instant;

/// Chart height, in SVG units.
const HEIGHT: i64 = 100;

/// A page's response times. These are cached separately because they are expensive to load and
/// change slowly.
#[derive(Debug, Clone)]
pub(super) struct KeptTimes {
    pub(super) parts: ResponseTimes,
    /// The ID and revision of the page that the times were loaded for.
    page: (StatusPageId, i64),
    read_at: Instant,
}

impl KeptTimes {
    /// Loads the response times. Returns an empty set on error, so that the rest of the page still
    /// renders.
    pub(super) async fn read(
        store: &Store,
        organisation: OrganisationId,
        stored: &StoredPage,
    ) -> Self {
        let mut parts = ResponseTimes::new();
        if !stored.page.response_times.is_empty() {
            let reading = async {
                facts::response_times(&mut store.read().await?, organisation, &stored.page).await
            };
            match tokio::time::timeout(STATUS_TIMES_READING, reading).await {
                Ok(Ok(found)) => parts = found,
                _ => warn!(page = stored.page.name, "a status page lacks its response times"),
            }
        }
        Self { parts, page: (stored.id, stored.revision), read_at: clock::monotonic() }
    }

    pub(super) fn fit(&self, stored: &StoredPage) -> bool {
        self.page == (stored.id, stored.revision)
            && clock::monotonic() - self.read_at < STATUS_TIMES_AGE
    }
}

pub(super) fn section(page: &StatusPage, times: &ResponseTimes) -> Markup {
    let parts = page.components().filter_map(|part| times.get_key_value(&part.name));
    html! {
        @if !times.is_empty() {
            section {
                h2 { "Response times" small { "Median of the last 24 hours" } }
                ul class="card" { @for (name, regions) in parts { li class="times" { b { (name) } (charts(regions)) } } }
            }
        }
    }
}

/// Renders one chart per region, all on the same zero-based scale.
fn charts(regions: &[RegionResponseTimes]) -> Markup {
    let all = regions.iter().flat_map(|region| region.half_hour_medians.iter().flatten());
    let top = all.copied().max().unwrap_or(Micros::ZERO).max(Micros::from_micros(1));
    html! {
        dl {
            @for region in regions {
                div {
                    dt { (region.label) }
                    dd { (region.median().map(format_latency).unwrap_or_default()) (chart(&region.half_hour_medians, top)) }
                }
            }
        }
    }
}

/// Renders a sparkline, leaving a gap for each half hour without a successful check.
fn chart(points: &[Option<Micros>], top: Micros) -> Markup {
    let (mut line, mut area) = (String::new(), String::new());
    let placed: Vec<_> = points.iter().enumerate().collect();
    for run in placed.split(|(_, us)| us.is_none()) {
        let (Some((first, _)), Some((last, _))) = (run.first(), run.last()) else { continue };
        let y = |us: &Option<Micros>| HEIGHT - us.unwrap_or(Micros::ZERO) * (HEIGHT - 6) / top;
        let path = Vec::from_iter(run.iter().map(|(x, us)| format!("{x} {}", y(us)))).join(" ");
        line += &format!("M{path}h0");
        area += &format!("M{path} {last} {HEIGHT} {first} {HEIGHT}z");
    }
    html! {
        svg viewBox={ "0 0 " (points.len().saturating_sub(1)) " " (HEIGHT) } preserveAspectRatio="none" aria-hidden="true" {
            path class="area" d=(area) {}
            path d=(line) {}
        }
    }
}
