//! Identifies the subject of a latency incident (see `crate::differences::incident`).

use crate::ids::RegionId;
use crate::notification::Labels;
use url::form_urlencoded;

/// The set of monitors that match `labels`, in either one region or all regions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LatencySubject {
    pub region_id: Option<RegionId>,
    pub labels: Labels,
}

impl LatencySubject {
    /// Encodes the subject as an ID such as `all/team=shop` or `<region ID>/team=shop`.
    pub fn id(&self) -> String {
        let region = self.region_id.map_or_else(|| "all".to_owned(), |id| id.to_string());
        let labels =
            form_urlencoded::Serializer::new(String::new()).extend_pairs(&self.labels).finish();
        format!("{region}/{labels}")
    }

    /// Parses an ID produced by [`Self::id`].
    pub fn parse(id: &str) -> Self {
        let (region, labels) = id.split_once('/').unwrap_or_default();
        let labels = form_urlencoded::parse(labels.as_bytes()).into_owned().collect();
        Self { region_id: region.parse().ok(), labels }
    }
}
