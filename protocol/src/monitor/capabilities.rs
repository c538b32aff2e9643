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

const CAP_CERTIFICATE_PERCENTAGE: &str = "certificate:share";
const CAP_DNS_SERVICE_RECORDS: &str = "dns:services";
const CAP_DIGEST_AUTH: &str = "http:digest";
const CAP_ASSERTION_VARIABLES_V2: &str = "assert:facts-2";
const CAP_BODY_HASH: &str = "http:body-hash";
const CAP_NODE_HEADER: &str = "http:node-header";
const CAP_PROXY_AUTHORIZATION: &str = "http:proxy-authorization";
const CAP_REDIRECTS_WITHIN: &str = "http:redirects-within";
const CAP_EACH_ADDRESS: &str = "network:each-address";
const CAP_GRPC_METADATA: &str = "grpc:metadata";
const CAP_GRAPHQL_OPERATION: &str = "http:graphql-operation";
const CAP_UDP_RETRANSMIT: &str = "udp:retransmit";
const CAP_WARN_ASSERT: &str = "warn:assert";
/// Covers OAuth 2.0 tokens, request signing, schemas, measurements, placeholders, and the related
/// flow and expression features.
const CAP_APIS_V1: &str = "apis:1";
/// Covers GraphQL, streaming, large bodies, schema formats, time to first byte, `warn.headers`, and
/// links and schemas in flows.
const CAP_APIS_V2: &str = "apis:2";

/// All feature capabilities. Agents of the current version support every one.
pub const FEATURES: [&str; 15] = [
    CAP_APIS_V1,
    CAP_APIS_V2,
    CAP_ASSERTION_VARIABLES_V2,
    CAP_CERTIFICATE_PERCENTAGE,
    CAP_DNS_SERVICE_RECORDS,
    CAP_DIGEST_AUTH,
    CAP_BODY_HASH,
    CAP_NODE_HEADER,
    CAP_EACH_ADDRESS,
    CAP_GRPC_METADATA,
    CAP_REDIRECTS_WITHIN,
    CAP_GRAPHQL_OPERATION,
    CAP_UDP_RETRANSMIT,
    CAP_WARN_ASSERT,
    CAP_PROXY_AUTHORIZATION,
];

impl MonitorSpec {
    /// Returns the subset of [`FEATURES`] that an agent needs to run this monitor.
    pub fn required_capabilities(&self) -> BTreeSet<&'static str> {
        let expect = &self.expect;
        let warn = &self.warn;
        let expected_percentage = expect.certificate_share.or(expect.chain_share);
        let uses_percentages =
            expected_percentage.or(warn.certificate_share).or(warn.chain_share).is_some();
        let uses_service_records =
            matches!(self.dns.record, RecordType::Https | RecordType::Svcb | RecordType::Tlsa);
        let uses_digest_auth = matches!(self.http.auth, Some(Auth::Digest(_)));
        let has_newer_variables = |source: &String| {
            Expression::parse(source, self.kind)
                .is_ok_and(|expression| expression.newer_variables().next().is_some())
        };
        let uses_newer_variables = self.assert.iter().any(has_newer_variables);
        let sends_proxy_authorization =
            self.http.headers.keys().any(|name| name.eq_ignore_ascii_case("proxy-authorization"));
        let compares_bodies = self.agree.contains(&Aspect::Body);
        let selects_operation =
            self.http.graphql.as_ref().is_some_and(|graphql| graphql.operation_name.is_some());

        [
            (CAP_CERTIFICATE_PERCENTAGE, uses_percentages),
            (CAP_DNS_SERVICE_RECORDS, uses_service_records),
            (CAP_DIGEST_AUTH, uses_digest_auth),
            (CAP_ASSERTION_VARIABLES_V2, uses_newer_variables),
            (CAP_BODY_HASH, compares_bodies),
            (CAP_GRAPHQL_OPERATION, selects_operation),
            (CAP_UDP_RETRANSMIT, self.udp.retransmit),
            (CAP_WARN_ASSERT, !warn.assert.is_empty()),
            (CAP_NODE_HEADER, self.http.node_header.is_some()),
            (CAP_PROXY_AUTHORIZATION, sends_proxy_authorization),
            (CAP_EACH_ADDRESS, self.network.each_address),
            (CAP_GRPC_METADATA, !self.grpc.metadata.is_empty()),
            (CAP_APIS_V1, self.requires_apis_v1()),
            (CAP_REDIRECTS_WITHIN, self.http.redirects_within.is_some()),
            (CAP_APIS_V2, self.requires_apis_v2()),
        ]
        .into_iter()
        .filter_map(|(capability, is_needed)| is_needed.then_some(capability))
        .collect()
    }

    #[deprecated(note = "renamed to `required_capabilities`")]
    pub fn needs(&self) -> BTreeSet<&'static str> {
        self.required_capabilities()
    }

    fn requires_apis_v1(&self) -> bool {
        let is_oauth2_or_sigv4 = |auth: &Auth| matches!(auth, Auth::Oauth2(_) | Auth::AwsSigv4(_));
        let uses_shared_options = match self.kind {
            Kind::Http => !self.tls.verify,
            _ => self.http != HttpOptions::default(),
        };

        uses_shared_options
            || self.credentials().any(is_oauth2_or_sigv4)
            || self.http.placeholders
            || self.expect.schema.is_some()
            || self.warn.schema.is_some()
            || !self.measure.is_empty()
            || self.assert.iter().any(|source| expression_requires_apis_v1(source, self.kind))
            || self.flow_requires_apis_v1()
    }

    fn requires_apis_v2(&self) -> bool {
        self.http.graphql.is_some()
            || self.measures_first_byte()
            || self.http.takes_large_body()
            || (self.kind == Kind::Flow
                && self.http.body_limit != HttpOptions::default().body_limit)
            || !self.warn.headers.is_empty()
            || self.schemas().any(|(_, schema)| checks_formats(schema))
            || self
                .flow
                .steps
                .iter()
                .any(|step| step.link().is_some() || step.warn.schema.is_some())
    }

    fn flow_requires_apis_v1(&self) -> bool {
        let mut captured_names = BTreeSet::new();
        self.flow.steps.iter().any(|step| {
            let uses_built_in_placeholder =
                step.placeholders().any(|name| !captured_names.contains(name));
            captured_names.extend(step.take.keys().map(String::as_str));
            uses_built_in_placeholder
                || step.url.is_some()
                || step.auth.is_some()
                || step.until.is_some()
                || step.cleanup
                || step
                    .assert
                    .iter()
                    .chain(step.take.values())
                    .any(|source| expression_requires_apis_v1(source, Kind::Http))
        })
    }
}

fn expression_requires_apis_v1(source: &str, kind: Kind) -> bool {
    Expression::parse_value(source, kind)
        .is_ok_and(|expression| expression.requires_apis_capability())
}
