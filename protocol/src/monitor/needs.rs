//! Determines the capabilities that an agent needs to run a monitor, in addition to supporting its
//! kind.
//!
//! Agents reject unknown fields and values, so every feature added after the first release has a
//! capability. Agents advertise their capabilities and are only assigned monitors that they
//! support.

use super::{Aspect, Auth, HttpOptions, Kind, MonitorSpec, RecordType};
use crate::expression::Expression;
use crate::schema::checks_formats;
use std::collections::BTreeSet;

const SHARE: &str = "certificate:share";
const SERVICES: &str = "dns:services";
const DIGEST: &str = "http:digest";
const FACTS: &str = "assert:facts-2";
const BODY_HASH: &str = "http:body-hash";
const NODE: &str = "http:node-header";
const WITHIN: &str = "http:redirects-within";
const EACH: &str = "network:each-address";
const METADATA: &str = "grpc:metadata";
/// Covers OAuth 2.0 tokens, request signing, schemas, measurements, placeholders, and the related
/// flow and expression features.
const APIS: &str = "apis:1";
/// Covers GraphQL, streaming, large bodies, schema formats, time to first byte, `warn.headers`, and
/// links and schemas in flows.
const CONTRACTS: &str = "apis:2";

/// All feature capabilities. Agents of the current version support every one.
pub const FEATURES: [&str; 11] =
    [APIS, CONTRACTS, FACTS, SHARE, SERVICES, DIGEST, BODY_HASH, NODE, EACH, METADATA, WITHIN];

impl MonitorSpec {
    /// Returns the subset of [`FEATURES`] that an agent needs to run this monitor.
    pub fn needs(&self) -> BTreeSet<&'static str> {
        let (expect, warn) = (&self.expect, &self.warn);
        let shares = expect.certificate_share.or(expect.chain_share);
        let shares = shares.or(warn.certificate_share).or(warn.chain_share).is_some();
        let services =
            matches!(self.dns.record, RecordType::Https | RecordType::Svcb | RecordType::Tlsa);
        let digest = matches!(self.http.auth, Some(Auth::Digest(_)));
        let newer = |source: &String| {
            Expression::parse(source, self.kind).is_ok_and(|it| it.newer().next().is_some())
        };
        let facts = self.assert.iter().any(newer);
        let hash = self.agree.contains(&Aspect::Body);

        [(SHARE, shares), (SERVICES, services), (DIGEST, digest), (FACTS, facts), (BODY_HASH, hash)]
            .into_iter()
            .chain([(NODE, self.http.node_header.is_some()), (EACH, self.network.each_address)])
            .chain([(METADATA, !self.grpc.metadata.is_empty()), (APIS, self.needs_apis())])
            .chain([
                (WITHIN, self.http.redirects_within.is_some()),
                (CONTRACTS, self.needs_contracts()),
            ])
            .filter_map(|(word, needed)| needed.then_some(word))
            .collect()
    }

    fn needs_apis(&self) -> bool {
        let is_new_auth = |auth: &Auth| matches!(auth, Auth::Oauth2(_) | Auth::AwsSigv4(_));
        let is_shared = match self.kind {
            Kind::Http => !self.tls.verify,
            _ => self.http != HttpOptions::default(),
        };

        is_shared
            || self.credentials().any(is_new_auth)
            || self.http.placeholders
            || self.expect.schema.is_some()
            || self.warn.schema.is_some()
            || !self.measure.is_empty()
            || self.assert.iter().any(|source| needs_apis(source, self.kind))
            || self.flow_needs_apis()
    }

    fn needs_contracts(&self) -> bool {
        self.http.graphql.is_some()
            || self.measures_first_byte()
            || self.http.takes_large_body()
            || (self.kind == Kind::Flow
                && self.http.body_limit != HttpOptions::default().body_limit)
            || !self.warn.headers.is_empty()
            || self.schemas().any(|(_, schema)| checks_formats(schema))
            || self.flow.steps.iter().any(|it| it.link().is_some() || it.warn.schema.is_some())
    }

    fn flow_needs_apis(&self) -> bool {
        let mut taken = BTreeSet::new();
        self.flow.steps.iter().any(|step| {
            let has_built_in = step.placeholders().any(|name| !taken.contains(name));
            taken.extend(step.take.keys().map(String::as_str));
            has_built_in
                || step.url.is_some()
                || step.auth.is_some()
                || step.until.is_some()
                || step.cleanup
                || step.assert.iter().chain(step.take.values()).any(|it| needs_apis(it, Kind::Http))
        })
    }
}

fn needs_apis(source: &str, kind: Kind) -> bool {
    Expression::parse_value(source, kind).is_ok_and(|it| it.needs_apis())
}
