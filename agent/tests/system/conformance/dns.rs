//! Tests the DNS probe against BIND, Unbound, dnsdist and aioquic.

use crate::conformance::servers::{
    BIG_TXT_RECORD_COUNT, BIND_NAME, Bind, DNSDIST_NAME, DOQ_NAME, Dnsdist, DoqServer,
    UNBOUND_NAME, Unbound, reserved_port,
};
use crate::support::certificates::TestCa;
use crate::support::serving::roots_with_pem;
use hyperverge_agent::probe::dns::NameServers;
use hyperverge_agent::probe::{self, CheckId, ProbeContext, ProbeSettings};
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{DnsFacts, Observation, Outcome, Reason};
use serde_json::{Value, json};
use std::net::SocketAddr;

fn new_context(ca: &TestCa, system_servers: Vec<SocketAddr>) -> ProbeContext {
    let settings = ProbeSettings {
        egress: EgressPolicy { allow: vec!["127.0.0.0/8".parse().expect("a network")] },
        roots: roots_with_pem(ca.pem().as_bytes()),
        name_servers: Some(NameServers::new(system_servers)),
        ..ProbeSettings::default()
    };
    ProbeContext::new(settings).expect("a context")
}

/// Runs DNS checks against one server over one transport.
#[derive(Clone, Copy)]
struct DnsTester<'a> {
    context: &'a ProbeContext,
    server: SocketAddr,
    transport: &'static str,
    /// The name in the server's certificate.
    server_name: &'static str,
}

impl DnsTester<'_> {
    /// Queries `target` for records of type `record`, applying `overrides` to the monitor.
    async fn query(&self, target: &str, record: &str, overrides: Value) -> Observation {
        let mut spec = json!({
            "name": "a", "kind": "dns", "target": target, "timeout": "10s",
            "dns": { "record": record, "server": self.server.to_string(), "transport": self.transport },
        });
        if !["udp", "tcp"].contains(&self.transport) {
            spec["tls"] = json!({ "server_name": self.server_name });
        }
        for (key, value) in overrides.as_object().expect("an object") {
            spec[key] = value.clone();
        }

        let spec = MonitorSpec::from_json(spec.to_string().as_bytes()).expect("a monitor");
        let check = CheckId { monitor_name: "a", region: "eu", slot: 1, trace: None };
        probe::run(self.context, &spec, &check).await
    }

    async fn assert_fails(&self, target: &str, overrides: Value, reason: Reason) {
        let observation = self.query(target, "A", overrides).await;
        let transport = self.transport;
        assert_eq!(observation.reason, Some(reason), "{target} over {transport}: {observation:?}");
        assert_eq!(
            observation.outcome,
            Outcome::Fail,
            "{target} over {transport}: {observation:?}"
        );
    }

    async fn assert_succeeds(&self, target: &str, record: &str, overrides: Value) -> Observation {
        let observation = self.query(target, record, overrides).await;
        let transport = self.transport;
        assert_eq!(
            observation.outcome,
            Outcome::Ok,
            "{target} {record} over {transport}: {observation:?}"
        );
        assert_eq!(observation.address, Some(self.server));

        let phases = observation.phases;
        assert!(phases.processing.is_some() && phases.resolve.is_none(), "{observation:?}");
        let is_encrypted = !["udp", "tcp"].contains(&transport);
        assert_eq!(phases.tls.is_some(), is_encrypted, "{observation:?}");
        assert_eq!(observation.certificate_expires_s.is_some(), is_encrypted, "{observation:?}");
        observation
    }
}

fn dns_facts(observation: &Observation) -> &DnsFacts {
    observation.details.as_ref().and_then(|details| details.dns.as_ref()).expect("facts")
}

fn expect_answers(answers: &[&str]) -> Value {
    json!({ "expect": { "answers": answers, "answers_only": true } })
}

/// Returns testers for one server's UDP, TCP, TLS and HTTPS transports.
fn all_transports<'a>(
    context: &'a ProbeContext,
    plain: SocketAddr,
    tls: SocketAddr,
    https: SocketAddr,
    server_name: &'static str,
) -> [DnsTester<'a>; 4] {
    [("udp", plain), ("tcp", plain), ("tls", tls), ("https", https)]
        .map(|(transport, server)| DnsTester { context, server, transport, server_name })
}

#[tokio::test]
async fn dns_check_reads_all_record_types_over_all_transports() {
    let ca = TestCa::new();
    let bind = Bind::start(&ca);
    let context = new_context(&ca, Vec::new());
    for tester in
        all_transports(&context, bind.plaintext_addr, bind.tls_addr, bind.https_addr, BIND_NAME)
    {
        for (target, record, answers) in [
            ("www.example.test", "A", &["192.0.2.1", "192.0.2.2"][..]),
            ("WWW.Example.Test.", "AAAA", &["2001:DB8:0::1"]),
            ("alias.example.test", "A", &["192.0.2.2", "192.0.2.1"]),
            ("alias.example.test", "CNAME", &["Other.example.test"]),
            ("any.wild.example.test", "A", &["192.0.2.42"]),
            ("example.test", "MX", &["10 Mail.Example.TEST", "20 backup.example.test."]),
            ("example.test", "NS", &["ns1.example.test", "ns2.example.test"]),
            ("example.test", "TXT", &["v=spf1 -all", "semi; colon and \"quotes\""]),
            (
                "example.test",
                "SOA",
                &["ns1.example.test host\\.master.example.test 2024010100 7200 900 1209600 60"],
            ),
            ("_sip._tcp.example.test", "SRV", &["0 5 5060 sip.example.test"]),
            (
                "example.test",
                "CAA",
                &["0 issue ca.example.net", "128 iodef \"mailto:security@example.test\""],
            ),
            ("192.0.2.1", "PTR", &["www.example.test"]),
        ] {
            let observation = tester.assert_succeeds(target, record, expect_answers(answers)).await;
            let facts = dns_facts(&observation);
            assert!(facts.authoritative && facts.rcode == "NOERROR", "{observation:?}");
            assert_eq!(facts.answers.len(), answers.len(), "{observation:?}");
            assert!(facts.answers.is_sorted(), "{observation:?}");
        }

        let observation = tester.assert_succeeds("www.example.test", "A", json!({})).await;
        assert_eq!(dns_facts(&observation).ttl_s, Some(60));
        let soa = "ns1.example.test host\\.master.example.test 2024010100 7200 900 1209600 60";
        let ns = "NS1.child.example.test";
        let expect_nxdomain = json!({ "expect": { "rcode": ["NXDOMAIN"], "authority": [soa] } });
        tester.assert_succeeds("gone.example.test", "A", expect_nxdomain).await;
        let expect_no_data = json!({ "expect": { "answers_only": true, "authority": [soa] } });
        tester.assert_succeeds("www.example.test", "MX", expect_no_data).await;
        let referral = json!({ "expect": { "authority": [ns], "authoritative": false } });
        tester.assert_succeeds("a.child.example.test", "A", referral).await;

        let defaults = || json!({});
        tester.assert_fails("gone.example.test", defaults(), Reason::DnsNxdomain).await;
        tester.assert_fails("a.broken.test", defaults(), Reason::DnsServfail).await;
        tester.assert_fails("elsewhere.test", defaults(), Reason::DnsRefused).await;
        tester.assert_fails("example.test", defaults(), Reason::DnsAnswer).await;
        let partial_answers = expect_answers(&["192.0.2.1"]);
        tester.assert_fails("www.example.test", partial_answers, Reason::DnsAnswer).await;
        let wrong_answer = json!({ "expect": { "answers": ["192.0.2.9"] } });
        tester.assert_fails("www.example.test", wrong_answer, Reason::DnsAnswer).await;
        let higher_ttl = json!({ "expect": { "ttl": "61s" } });
        tester.assert_fails("www.example.test", higher_ttl, Reason::DnsTtl).await;
        let wrong_authority = json!({ "expect": { "authority": ["ns9.example.test"] } });
        tester.assert_fails("a.child.example.test", wrong_authority, Reason::DnsAuthority).await;
    }
}

#[tokio::test]
async fn truncated_response_retries_over_tcp() {
    let ca = TestCa::new();
    let bind = Bind::start(&ca);
    let context = new_context(&ca, Vec::new());
    for tester in
        all_transports(&context, bind.plaintext_addr, bind.tls_addr, bind.https_addr, BIND_NAME)
    {
        let observation = tester.assert_succeeds("big.example.test", "TXT", json!({})).await;
        assert_eq!(dns_facts(&observation).answers.len(), BIG_TXT_RECORD_COUNT);
        assert_eq!(dns_facts(&observation).truncated, tester.transport == "udp", "{observation:?}");
        assert!(
            observation.phases.connect.is_some() && observation.phases.transfer.is_some(),
            "{observation:?}"
        );
    }
}

#[tokio::test]
async fn answers_from_recursive_resolver_are_not_authoritative() {
    let ca = TestCa::new();
    let bind = Bind::start(&ca);
    let unbound = Unbound::start(&ca, bind.plaintext_addr);
    let context = new_context(&ca, vec![unbound.plaintext_addr]);
    for tester in all_transports(
        &context,
        unbound.plaintext_addr,
        unbound.tls_addr,
        unbound.https_addr,
        UNBOUND_NAME,
    ) {
        let overrides = json!({ "expect": { "answers": ["192.0.2.1"], "authoritative": false } });
        tester.assert_succeeds("alias.example.test", "A", overrides).await;
        tester.assert_fails("gone.example.test", json!({}), Reason::DnsNxdomain).await;
        tester.assert_fails("a.broken.test", json!({}), Reason::DnsServfail).await;
        let overrides = json!({ "expect": { "authoritative": true } });
        tester.assert_fails("www.example.test", overrides, Reason::DnsAuthority).await;
        if !["udp", "tcp"].contains(&tester.transport) {
            let wrong_name = json!({ "tls": { "server_name": "other.test" } });
            tester.assert_fails("www.example.test", wrong_name, Reason::TlsWrongHost).await;
        }
    }

    let wrong_url = format!("https://{}/elsewhere", unbound.https_addr);
    let tester = all_transports(
        &context,
        unbound.plaintext_addr,
        unbound.tls_addr,
        unbound.https_addr,
        UNBOUND_NAME,
    )[3];
    let dns = json!({ "dns": { "server": wrong_url, "transport": "https" } });
    tester.assert_fails("www.example.test", dns, Reason::Status).await;

    // Query Unbound as the system resolver, which is exempt from the egress policy.
    let system_resolver = json!({ "dns": { "record": "MX" } });
    let observation = all_transports(
        &context,
        unbound.plaintext_addr,
        unbound.tls_addr,
        unbound.https_addr,
        UNBOUND_NAME,
    )[0]
    .assert_succeeds("example.test", "MX", system_resolver)
    .await;
    assert_eq!(
        dns_facts(&observation).answers,
        ["10 mail.example.test.", "20 backup.example.test."]
    );
}

#[tokio::test]
async fn dnsdist_errors_report_specific_failure_reasons() {
    let ca = TestCa::new();
    let bind = Bind::start(&ca);
    let dnsdist = Dnsdist::start(&ca, bind.plaintext_addr);
    let context = new_context(&ca, Vec::new());
    for tester in all_transports(
        &context,
        dnsdist.plaintext_addr,
        dnsdist.tls_addr,
        dnsdist.https_addr,
        DNSDIST_NAME,
    ) {
        tester
            .assert_succeeds("www.example.test", "A", expect_answers(&["192.0.2.1", "192.0.2.2"]))
            .await;
        for (name, reason) in [
            ("nxdomain.test", Reason::DnsNxdomain),
            ("servfail.test", Reason::DnsServfail),
            ("refused.test", Reason::DnsRefused),
            ("notimp.test", Reason::DnsRcode),
        ] {
            tester.assert_fails(name, json!({}), reason).await;
        }
        let expect_real_address = json!({ "expect": { "answers": ["192.0.2.1"] } });
        tester.assert_fails("spoof.test", expect_real_address, Reason::DnsAnswer).await;
        let observation =
            tester.assert_succeeds("cut.test", "A", expect_answers(&["192.0.2.77"])).await;
        assert_eq!(dns_facts(&observation).truncated, tester.transport == "udp", "{observation:?}");
    }

    // On stream transports, dnsdist closes the connection when it drops a query. It sometimes resets
    // the next connection too, so TLS gets a server of its own.
    let tls_server = Dnsdist::start(&ca, bind.plaintext_addr);
    let [udp, tcp, tls, _] = all_transports(
        &context,
        dnsdist.plaintext_addr,
        tls_server.tls_addr,
        dnsdist.https_addr,
        DNSDIST_NAME,
    );
    udp.assert_fails("drop.test", json!({ "timeout": "500ms" }), Reason::DnsTimeout).await;
    for tester in [tcp, tls] {
        tester.assert_fails("drop.test", json!({}), Reason::ResetProcessing).await;
    }
}

#[tokio::test]
async fn dns_over_quic_interoperates_with_aioquic() {
    let ca = TestCa::new();
    let doq = DoqServer::start(&ca);
    let context = new_context(&ca, Vec::new());
    let tester = DnsTester {
        context: &context,
        server: doq.address,
        transport: "quic",
        server_name: DOQ_NAME,
    };
    let observation =
        tester.assert_succeeds("good.example.test", "A", expect_answers(&["192.0.2.1"])).await;
    assert!(dns_facts(&observation).authoritative);
    for (name, timeout, reason) in [
        ("none.example.test", "10s", Reason::DnsNxdomain),
        ("wrong.example.test", "10s", Reason::DnsMalformed),
        ("garbage.example.test", "10s", Reason::DnsMalformed),
        ("reset.example.test", "10s", Reason::ResetProcessing),
        ("close.example.test", "10s", Reason::ResetProcessing),
        ("hang.example.test", "2s", Reason::DnsTimeout),
        ("half.example.test", "2s", Reason::TimeoutTransfer),
    ] {
        tester.assert_fails(name, json!({ "timeout": timeout }), reason).await;
    }
    let wrong_name = json!({ "tls": { "server_name": "other.test" } });
    tester.assert_fails("good.example.test", wrong_name, Reason::TlsWrongHost).await;
}

#[tokio::test]
async fn frozen_server_times_out_and_closed_port_refuses_connection() {
    let ca = TestCa::new();
    let bind = Bind::start(&ca);
    let context = new_context(&ca, Vec::new());
    let short_timeout = || json!({ "timeout": "500ms" });
    bind.daemon.freeze();
    let [udp, tcp, tls, https] =
        all_transports(&context, bind.plaintext_addr, bind.tls_addr, bind.https_addr, BIND_NAME);
    for tester in [udp, tcp] {
        tester.assert_fails("www.example.test", short_timeout(), Reason::DnsTimeout).await;
    }
    for tester in [tls, https] {
        tester.assert_fails("www.example.test", short_timeout(), Reason::TimeoutTls).await;
    }

    let closed_address = SocketAddr::from(([127, 0, 0, 1], reserved_port()));
    for tester in
        all_transports(&context, closed_address, closed_address, closed_address, BIND_NAME)
    {
        tester.assert_fails("www.example.test", json!({}), Reason::ConnectRefused).await;
    }

    // QUIC times out instead, because the kernel doesn't report a closed port to an unconnected
    // socket.
    let quic = DnsTester {
        context: &context,
        server: closed_address,
        transport: "quic",
        server_name: DOQ_NAME,
    };
    quic.assert_fails("www.example.test", short_timeout(), Reason::TimeoutTls).await;
}
