//! Builds the URL and headers for an operation's request.

use crate::draft::Draft;
use std::collections::BTreeMap;
use url::Url;

/// A request under construction. All values must already be encoded.
#[derive(Debug)]
pub(super) struct RequestBuilder {
    pub(super) base: Url,
    /// The path template, with a `{name}` placeholder for each parameter that has no value yet.
    pub(super) path: String,
    query: Vec<(String, String)>,
    headers: BTreeMap<String, String>,
    cookies: Vec<(String, String)>,
}

/// The location of a non-path parameter or API key in a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ParameterLocation {
    Query,
    Header,
    Cookie,
}

impl ParameterLocation {
    pub(super) fn parse(name: &str) -> Option<Self> {
        match name {
            "query" => Some(Self::Query),
            "header" => Some(Self::Header),
            "cookie" => Some(Self::Cookie),
            _ => None,
        }
    }
}

impl RequestBuilder {
    pub(super) fn new(base: Url, path: &str) -> Self {
        // Strip any fragment. Some documents use fragments to define several operations on the same
        // path.
        let path = path.split('#').next().unwrap_or(path).to_owned();
        Self { base, path, query: Vec::new(), headers: BTreeMap::new(), cookies: Vec::new() }
    }

    /// Returns the names of the path parameters that have no value yet.
    pub(super) fn placeholders(&self) -> Vec<String> {
        let segments = self.path.split('{').skip(1).filter_map(|rest| rest.split_once('}'));
        segments.map(|(name, _)| name.to_owned()).collect()
    }

    pub(super) fn add(&mut self, location: ParameterLocation, name: String, value: String) {
        match location {
            ParameterLocation::Query => self.query.push((name, value)),
            ParameterLocation::Header => drop(self.headers.insert(name, value)),
            ParameterLocation::Cookie => self.cookies.push((name, value)),
        }
    }

    pub(super) fn get(&self, location: ParameterLocation, name: &str) -> Option<&str> {
        let matches_name = |(key, _): &&(String, String)| key == name;
        let value = match location {
            ParameterLocation::Query => &self.query.iter().find(matches_name)?.1,
            ParameterLocation::Header => {
                self.headers.iter().find(|header| header.0.eq_ignore_ascii_case(name))?.1
            }
            ParameterLocation::Cookie => &self.cookies.iter().find(matches_name)?.1,
        };
        Some(value)
    }

    pub(super) fn apply_to(self, draft: &mut Draft) {
        let join_pairs = |pairs: &[(String, String)], separator| {
            let pairs = pairs.iter().map(|(name, value)| format!("{name}={value}"));
            pairs.collect::<Vec<_>>().join(separator)
        };

        let base = self.base.as_str().trim_end_matches('/');
        let mut target = format!("{base}{}", self.path.replace(' ', "%20"));
        if !self.query.is_empty() {
            target.push(if target.contains('?') { '&' } else { '?' });
            target.push_str(&join_pairs(&self.query, "&"));
        }

        draft.spec.target = target;
        draft.spec.http.headers = self.headers;
        if !self.cookies.is_empty() {
            draft.spec.http.headers.insert("Cookie".to_owned(), join_pairs(&self.cookies, "; "));
        }
    }
}
