//! Converts the `blackbox_exporter` `dns` prober.

use super::module::{TlsConfig, ip_family};
use crate::draft::Draft;
use hyperverge_protocol::monitor::{DnsTransport, Kind, RecordType};
use serde::Deserialize;
use serde_json::json;

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct DnsProber {
    preferred_ip_protocol: String,
    ip_protocol_fallback: Option<bool>,
    query_name: String,
    query_type: Option<RecordType>,
    transport_protocol: DnsTransport,
    dns_over_tls: bool,
    tls_config: TlsConfig,
    recursion_desired: Option<bool>,
    valid_rcodes: Vec<String>,
    validate_answer_rrs: RecordValidator,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct RecordValidator {
    fail_if_matches_regexp: Vec<String>,
    fail_if_all_match_regexp: Vec<String>,
    fail_if_not_matches_regexp: Vec<String>,
    fail_if_none_matches_regexp: Vec<String>,
}

impl DnsProber {
    /// Creates a DNS monitor. For this prober, the scrape target is the name server to query.
    pub(super) fn convert(&self, server: &str) -> Draft {
        let mut draft = Draft::new(Kind::Dns, &self.query_name);
        let spec = &mut draft.spec;
        spec.network.family = ip_family(&self.preferred_ip_protocol, self.ip_protocol_fallback);
        spec.dns.server = Some(server.to_owned());
        spec.dns.record = self.query_type.unwrap_or_default();
        spec.dns.transport =
            if self.dns_over_tls { DnsTransport::Tls } else { self.transport_protocol };
        spec.dns.recursion = self.recursion_desired.unwrap_or(true);
        spec.expect.rcode.clone_from(&self.valid_rcodes);
        spec.assert = self.assertions();
        self.tls_config.apply_to(&mut draft);
        draft.note_empty_dns_answer();
        if self.query_type.is_none() {
            draft.notes.push("the default query type ANY (the monitor queries A records)");
        }
        draft
    }

    /// Converts the record patterns to CEL assertions.
    ///
    /// The exporter matches whole zone file lines but our checks only expose the record data, so
    /// each assertion reconstructs the line.
    fn assertions(&self) -> Vec<String> {
        let name = json!(format!("{}.\t", self.query_name.trim_end_matches('.')));
        let kind = json!(self.query_type.unwrap_or_default())
            .as_str()
            .map(|kind| format!("\tIN\t{kind}\t"));
        let line = format!("({name} + string(dns.ttl) + {} + data)", json!(kind));
        let match_expression = |pattern: &String| format!("{line}.matches({})", json!(pattern));

        let rules = &self.validate_answer_rrs;
        let mut assertions = Vec::new();
        for (patterns, quantifier) in [
            (&rules.fail_if_matches_regexp, "!dns.answers.exists"),
            // Despite its name, this exporter option fails the probe unless all records match.
            (&rules.fail_if_all_match_regexp, "dns.answers.all"),
            (&rules.fail_if_not_matches_regexp, "dns.answers.all"),
            (&rules.fail_if_none_matches_regexp, "dns.answers.exists"),
        ] {
            let conditions = patterns.iter().map(match_expression);
            assertions
                .extend(conditions.map(|condition| format!("{quantifier}(data, {condition})")));
        }
        assertions
    }
}
