//! The subject of an incident about unusual latency (`crate::differences::incident`).

use crate::ids::RegionId;
use crate::notification::Labels;
use url::form_urlencoded;

/// The monitors with some labels, in one region or in all.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LatencySubject {
    pub region_id: Option<RegionId>,
    pub labels: Labels,
}

impl LatencySubject {
    /// `all/team=shop`, or the same with the region's id.
    pub fn id(&self) -> String {
        let region = self.region_id.map_or_else(|| "all".to_owned(), |id| id.to_string());
        let labels =
            form_urlencoded::Serializer::new(String::new()).extend_pairs(&self.labels).finish();
        format!("{region}/{labels}")
    }

    /// Reads what [`Self::id`] wrote.
    pub fn parse(id: &str) -> Self {
        let (region, labels) = id.split_once('/').unwrap_or_default();
        let labels = form_urlencoded::parse(labels.as_bytes()).into_owned().collect();
        Self { region_id: region.parse().ok(), labels }
    }
}
