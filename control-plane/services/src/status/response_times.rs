//! Renders response time sparklines for each component and region.

use super::load;
use crate::limits::{RESPONSE_TIMES_CACHE_TTL, RESPONSE_TIMES_LOAD_TIMEOUT};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{OrganisationId, StatusPageId};
use hyperverge_control_core::status_page::{RegionResponseTimes, ResponseTimes, StatusPage};
use hyperverge_control_core::time::Micros;
use hyperverge_control_core::time_text::format_latency;
use hyperverge_control_store::Store;
use hyperverge_control_store::status_pages::StoredPage;
use maud::{Html, html};
use std::time::Instant;
use tracing::warn;

/// Chart height, in SVG units.
const HEIGHT: i64 = 100;

/// A page's response times. These are cached separately because they are expensive to load and
/// change slowly.
#[derive(Debug, Clone)]
pub(super) struct CachedResponseTimes {
    pub(super) by_component: ResponseTimes,
    /// The ID and revision of the page that the times were loaded for.
    page_version: (StatusPageId, i64),
    loaded_at: Instant,
}

impl CachedResponseTimes {
    /// Loads the response times. Returns an empty set on error, so that the rest of the page still
    /// renders.
    pub(super) async fn load(
        store: &Store,
        organisation: OrganisationId,
        stored_page: &StoredPage,
    ) -> Self {
        let mut by_component = ResponseTimes::new();
        if !stored_page.page.response_times.is_empty() {
            let query = async {
                load::response_times(&mut store.read().await?, organisation, &stored_page.page)
                    .await
            };
            match tokio::time::timeout(RESPONSE_TIMES_LOAD_TIMEOUT, query).await {
                Ok(Ok(times)) => by_component = times,
                _ => {
                    warn!(page = stored_page.page.name, "failed to load status page response times")
                }
            }
        }
        Self {
            by_component,
            page_version: (stored_page.id, stored_page.revision),
            loaded_at: clock::monotonic(),
        }
    }

    pub(super) fn is_fresh_for(&self, stored_page: &StoredPage) -> bool {
        self.page_version == (stored_page.id, stored_page.revision)
            && clock::monotonic() - self.loaded_at < RESPONSE_TIMES_CACHE_TTL
    }
}

pub(super) fn render_section(page: &StatusPage, times: &ResponseTimes) -> Html {
    let components = page.components().filter_map(|component| times.get_key_value(&component.name));
    html! {
        @if !times.is_empty() {
            section {
                h2 { "Response times" small { "Median over the last 24 hours" } }
                ul class="card" { @for (name, regions) in components { li class="times" { b { (name) } (render_charts(regions)) } } }
            }
        }
    }
}

/// Renders one chart per region, all on the same zero-based scale.
fn render_charts(regions: &[RegionResponseTimes]) -> Html {
    let samples = regions.iter().flat_map(|region| region.half_hour_medians.iter().flatten());
    let max_latency = samples.copied().max().unwrap_or(Micros::ZERO).max(Micros::from_micros(1));
    html! {
        dl {
            @for region in regions {
                div {
                    dt { (region.label) }
                    dd { (region.median().map(format_latency).unwrap_or_default()) (render_chart(&region.half_hour_medians, max_latency)) }
                }
            }
        }
    }
}

/// Renders a sparkline, leaving a gap for each half hour without a successful check.
fn render_chart(points: &[Option<Micros>], max: Micros) -> Html {
    let mut line = String::new();
    let mut area = String::new();
    let indexed_points: Vec<_> = points.iter().enumerate().collect();
    for run in indexed_points.split(|(_, micros)| micros.is_none()) {
        let (Some((first, _)), Some((last, _))) = (run.first(), run.last()) else { continue };
        let y =
            |micros: &Option<Micros>| HEIGHT - micros.unwrap_or(Micros::ZERO) * (HEIGHT - 6) / max;
        let path =
            Vec::from_iter(run.iter().map(|(x, micros)| format!("{x} {}", y(micros)))).join(" ");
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
