//! Human-readable descriptions of reason codes.

use super::NoticeRegion;
use super::failure_summary::summarise;
use crate::agreement;
use crate::correlation::{DISTRUSTED, FAILURE_RATE, TOKEN_SERVER_REASON, TOO_FEW_REGIONS};
use crate::heartbeat::REPORT_LOST;
use hyperverge_protocol::failure::FailureDetails;
use hyperverge_protocol::legacy;
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::redaction::excerpt;

/// Maximum length of the failure description in a headline.
const MAX_DESCRIPTION_CHARS: usize = 60;

/// Explains a reason code as a clause that can follow "because". Unrecognised codes are returned
/// unchanged.
pub fn explain_reason(reason: &str) -> &str {
    match Reason::parse(reason) {
        Some(check_reason) => explain_check_reason(check_reason),
        None if reason == "silent" => "no agent online",
        None if reason == "unassigned" => "no agent can make this check",
        None if reason == "budget_burn" => "the error budget is used too fast",
        None if reason == "unusual_latency" => "checks take longer than usual",
        None if reason == FAILURE_RATE => "its checks keep failing now and then",
        None if reason == TOO_FEW_REGIONS => "too few regions can check it for its quorum",
        None if reason == REPORT_LOST => {
            "its report may be lost, because HyperVerge was not running"
        }
        None => agreement::describe_reason(reason).unwrap_or(reason),
    }
}

#[expect(clippy::too_many_lines, reason = "a table with a line for each reason")]
fn explain_check_reason(reason: Reason) -> &'static str {
    match reason {
        Reason::DnsNxdomain => "its name does not exist in DNS",
        Reason::DnsNoAddress => "its name has no address in DNS",
        Reason::DnsServfail => "the DNS servers of its name fail",
        Reason::DnsRefused => "the DNS servers refused to answer for its name",
        Reason::DnsTimeout | Reason::TimeoutResolve => "its name could not be looked up in time",
        Reason::DnsError => "its name could not be looked up",
        Reason::DnsMalformed => "the name server's answer is not valid DNS",
        Reason::DnsRcode => "the name server answered with another code than expected",
        Reason::DnsAnswer => "the name server's answer is not the expected one",
        Reason::DnsTtl => "the name server's answer is good for too short a time",
        Reason::DnsAuthority => "the name server does not speak with the expected authority",
        Reason::ConnectRefused => "it refused the connection",
        Reason::ConnectReset => "it reset the connection",
        Reason::ConnectUnreachable => "its address cannot be reached",
        Reason::ConnectError => "no connection could be made",
        Reason::TimeoutConnect => "it did not take the connection in time",
        Reason::TimeoutTls => "the TLS handshake did not end in time",
        Reason::TimeoutProcessing => "it did not begin to answer in time",
        Reason::TimeoutTransfer => "it did not finish its answer in time",
        Reason::TlsExpired => "its certificate has expired",
        Reason::TlsNotYetValid => "its certificate is not valid yet",
        Reason::TlsWrongHost => "its certificate is for another name",
        Reason::TlsUnknownIssuer => "its certificate is from an issuer nobody vouches for",
        Reason::TlsSelfSigned => "its certificate is signed by itself",
        Reason::TlsIncompleteChain => "it does not send all of its certificate chain",
        Reason::TlsRevoked => "its certificate was revoked",
        Reason::TlsWeak => "it offers only weak encryption",
        Reason::TlsPin => "its certificate is another one than pinned",
        Reason::TlsClientCertificate => "it does not accept our client certificate",
        Reason::Starttls => "it did not agree to begin TLS",
        Reason::TlsReset => "it closed the connection during the TLS handshake",
        Reason::TlsHandshake => "the TLS handshake failed",
        Reason::CertificateDays => "its certificate expires too soon",
        Reason::ChainDays => "a certificate of its chain expires too soon",
        Reason::ResetProcessing => "it closed the connection before it answered",
        Reason::ResetTransfer => "it closed the connection in the middle of its answer",
        Reason::HttpMalformed => "its answer is not valid HTTP",
        Reason::HttpHeadersTooLarge => "its answer has too large headers",
        Reason::HttpVersion => "it does not speak the HTTP version asked for",
        Reason::HttpEncoding => "its answer cannot be decompressed",
        Reason::Proxy => "the proxy on the way to it failed",
        Reason::RedirectLimit => "it redirects too often",
        Reason::RedirectInvalid => "it redirects to an address that cannot be used",
        Reason::RedirectDowngrade => "it redirects from https to plain http",
        Reason::Status => "it answered with a status that is not expected",
        Reason::Body => "its answer lacks the expected text",
        Reason::BodyTooLarge => "its answer is too large",
        Reason::Header => "a header of its answer is not as expected",
        Reason::Response => "its answer is not the expected one",
        Reason::IcmpNoReply => "it does not reply to ping",
        Reason::IcmpUnreachable => "a router says that it cannot be reached",
        Reason::PacketLoss => "it loses too many packets",
        Reason::Jitter => "its response times vary too much",
        Reason::Latency => "it answered too slowly",
        Reason::Assertion => "its answer does not satisfy an assertion",
        Reason::Schema => "its answer breaks the schema",
        Reason::TokenServer => "its token server gives no token",
        Reason::Inverted => "it works although it should not",
        Reason::SomeAddresses => "some of its addresses fail",
        Reason::PolicyAddress => "the agent's host does not allow its address",
        Reason::PolicyPort => "the agent's host does not allow its port",
        Reason::PolicyScheme => "the agent's host does not allow its scheme",
        Reason::PolicyMethod => "the agent's host does not allow the method",
        Reason::PolicyRate => "the agent's host allows no more checks of it now",
        Reason::UnsupportedKind => "the agent cannot make this kind of check",
        Reason::UnsupportedSpec => "the agent cannot read this check",
        Reason::UnsupportedPermission => "the agent lacks a permission for this check",
        Reason::UnsupportedFamily => "the agent has no address of the family needed",
        Reason::AgentFault => "the agent itself is in trouble",
        Reason::Of(reason) => reason.meaning,
    }
}

/// Describes a failed check briefly enough for a headline, such as `connection refused`.
///
/// `message` is only parsed if there are no `failure` details, but it may be quoted.
pub fn summarise_failure(
    reason: &str,
    message: Option<&str>,
    failure: Option<&FailureDetails>,
) -> String {
    if let Some(message) = message.filter(|_| reason == FAILURE_RATE) {
        return message.to_owned();
    }
    let summary = match failure {
        // The schema could not be applied, and only the message says why.
        Some(FailureDetails { observed: None, .. }) if reason == Reason::Schema.as_str() => {
            message.map(|message| excerpt(message, 3 * MAX_DESCRIPTION_CHARS))
        }
        Some(failure) => summarise(failure, MAX_DESCRIPTION_CHARS),
        None => message.and_then(|message| legacy::summary(reason, message, MAX_DESCRIPTION_CHARS)),
    };
    // Some reasons, such as `header`, have no short label, and only the message identifies what
    // was wrong.
    let lacks_label = Reason::parse(reason).is_some_and(|reason| short_label(reason).is_none());
    let short_message = message.filter(|message| {
        lacks_label && (1..=2 * MAX_DESCRIPTION_CHARS).contains(&message.chars().count())
    });
    summary.or_else(|| short_message.map(str::to_owned)).unwrap_or_else(|| reason_label(reason))
}

/// Summarises the failure reported by a region whose reason is `cause`.
pub fn summarise_cause(cause: Option<&str>, regions: &[NoticeRegion]) -> Option<String> {
    let cause = cause?;
    let matching_regions = regions.iter().filter(|region| region.reason.as_deref() == Some(cause));
    let region = matching_regions.min_by_key(|region| region.state != "down");
    Some(summarise_failure(
        cause,
        region.and_then(|region| region.message.as_deref()),
        region.and_then(|region| region.failure.as_deref()),
    ))
}

/// Returns troubleshooting advice for a monitor that its agents can't check.
pub(super) fn suggested_fix(reason: &str) -> Option<&'static str> {
    Some(match reason {
        "silent" => {
            "Check that the agent's host is running and reaches the control plane (UDP port 4433)."
        }
        "unassigned" => {
            "Enrol an agent there that can make this check, or remove the region from the monitor."
        }
        "pending" | "missed" | "missed_overload" | "missed_suspend" | "missed_stopped" => {
            "Read the agent's log on its host."
        }
        TOO_FEW_REGIONS => "Add a region that can check it, or lower `policy.quorum`.",
        REPORT_LOST => "Check that the job has run. Its next report ends this warning.",
        TOKEN_SERVER_REASON => {
            "Check the token server, and `client_id` and `client_secret` of the monitor."
        }
        "agent_fault" => "The agent has trouble of its own. Read its log on its host.",
        _ if reason.starts_with("policy") => {
            "Allow the target under [egress] in /etc/hyperverge/agent.toml on the agent's host."
        }
        _ if reason.starts_with("unsupported") => {
            "Upgrade the agent, or remove the region from the monitor."
        }
        _ => return None,
    })
}

/// Returns a short human-readable label for a reason code.
pub fn reason_label(reason: &str) -> String {
    let control_plane_label = match reason {
        "silent" => Some("no agent online"),
        "unassigned" => Some("no agent can make this check"),
        "pending" => Some("no result yet"),
        FAILURE_RATE => Some("checks fail now and then"),
        DISTRUSTED => Some("its agent fails what others see healthy"),
        "quarantined" => Some("quarantined, its results are refused"),
        "disk_full_soon" => Some("its disk will be full soon"),
        "secrets_not_refreshed" => Some("secrets cannot be refreshed"),
        "channel_fails" => Some("accepts no notifications"),
        _ => None,
    };
    if let Some(label) = control_plane_label.or_else(|| agreement::describe_reason(reason)) {
        return label.to_owned();
    }

    match Reason::parse(reason) {
        Some(reason) => short_label(reason).unwrap_or(explain_check_reason(reason)).to_owned(),
        None => reason.replace('_', " "),
    }
}

/// Returns a label for the most common reasons that is shorter than their explanation.
fn short_label(reason: Reason) -> Option<&'static str> {
    Some(match reason {
        Reason::DnsNxdomain => "the name does not exist",
        Reason::DnsNoAddress => "the name has no address",
        Reason::DnsServfail => "the name servers fail",
        Reason::DnsTimeout | Reason::TimeoutResolve => "timeout resolving the name",
        Reason::ConnectRefused => "connection refused",
        Reason::ConnectReset => "connection reset",
        Reason::ConnectUnreachable => "host unreachable",
        Reason::TimeoutConnect => "timeout connecting",
        Reason::TimeoutTls => "timeout in the TLS handshake",
        Reason::TimeoutProcessing => "timeout waiting for the answer",
        Reason::TimeoutTransfer => "timeout reading the answer",
        Reason::TlsExpired => "certificate expired",
        Reason::TlsNotYetValid => "certificate not valid yet",
        Reason::TlsWrongHost => "certificate for another host",
        Reason::TlsUnknownIssuer => "certificate of an unknown issuer",
        Reason::TlsSelfSigned => "self-signed certificate",
        Reason::TlsHandshake => "TLS handshake failed",
        Reason::CertificateDays => "certificate expires soon",
        Reason::ResetProcessing => "connection closed before the answer",
        Reason::ResetTransfer => "connection closed within the answer",
        Reason::HttpMalformed => "malformed answer",
        Reason::Inverted => "answers although it should not",
        Reason::TokenServer => "its token server gives no token",
        Reason::Status => "unexpected status",
        Reason::Body => "unexpected body",
        Reason::Latency => "too slow",
        Reason::SomeAddresses => "some addresses fail",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reason_label_handles_known_and_unknown_codes() {
        assert_eq!(reason_label("connect_refused"), "connection refused");
        assert_eq!(reason_label("tls_weak"), "it offers only weak encryption");
        assert_eq!(reason_label("from_the_future"), "from the future");
    }

    #[test]
    fn failure_without_short_label_is_never_summarised_as_bare_code() {
        let details = FailureDetails::default();
        let summarise = |message| summarise_failure("header", message, Some(&details));
        let missing_header = "the answer has no header etag";
        assert_eq!(summarise(Some(missing_header)), missing_header);

        let long_message = "x".repeat(500);
        for message in [None, Some(long_message.as_str())] {
            assert_eq!(summarise(message), "a header of its answer is not as expected");
        }
    }
}
