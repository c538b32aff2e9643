// Shows the details that an agent reported about one check.
import type { JSX } from "preact";
import type { CheckResult } from "../api/types";
import { bytes, full, fullWithSeconds, millis } from "../time";
import { PHASE, PHASES, reasonLabel } from "../words";
import { StepTimes } from "./step-times";
import { TraceLink } from "./trace-link";

export function CheckDetails({ check }: { check: CheckResult }): JSX.Element {
  const { tls, http, dns, icmp } = check.details ?? {};

  // If the HTTP status was unexpected, the error message already includes the status code.
  const statusError = check.reason === "status" && check.message;
  const bodySize =
    check.body_bytes === 0 && check.outcome === "fail" ? "" : `${bytes(check.body_bytes)}, `;
  const expiry = tls?.leaf_expires_s ? `, expires ${full(tls.leaf_expires_s * 1000)}` : "";

  const rows: [string, string | null | undefined][] = [
    ["Time", fullWithSeconds(check.started_at)],
    ["Status", statusError || check.status?.toString()],
    [
      "Timing",
      PHASES.filter((phase) => check.phases[phase])
        .map((phase) => `${PHASE[phase]} ${millis(check.phases[phase])}`)
        .join(", "),
    ],
    [
      "First body byte",
      typeof http?.first_byte_us === "number" ? `after ${millis(http.first_byte_us / 1000)}` : null,
    ],
    ["IP address", check.address],
    ["Retransmissions", check.details?.retransmissions?.toString()],
    [
      "Failed IP addresses",
      check.details?.failed_addresses
        ?.map((failure) => `${failure.address} (${reasonLabel(failure.reason)})`)
        .join(", "),
    ],
    ["HTTP", http && `${http.version}, ${bodySize}${check.redirects} redirects`],
    ["Certificate", tls && `${tls.subject}, issued by ${tls.issuer}${expiry}`],
    ["Presented by", tls?.host],
    ["Fingerprint", tls?.fingerprint],
    [
      "DNS answer",
      dns &&
        [
          dns.rcode,
          dns.authoritative && "authoritative",
          typeof dns.ttl_s === "number" && `TTL ${dns.ttl_s}s`,
          dns.truncated && "retried over TCP",
        ]
          .filter(Boolean)
          .join(", "),
    ],
    ["Records", dns && (dns.answers.join("\n") || "none")],
    ["Ping", icmp && `${icmp.received} of ${icmp.sent} packets received`],
    ["Message", statusError ? null : check.message],
    ["Trigger", check.burst_id ? "Confirmation check or manual check" : null],
  ];

  return (
    <>
      <dl class="facts-list">
        {rows
          .filter(([, text]) => text)
          .map(([name, text]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{text}</dd>
            </div>
          ))}
        {check.trace_id && (
          <div>
            <dt>Trace</dt>
            <dd>
              <TraceLink check={check} />
            </dd>
          </div>
        )}
      </dl>
      <StepTimes details={check.details} />
      {http?.headers && (
        <>
          <b>Headers</b>
          <pre>{http.headers.map(({ name, value }) => `${name}: ${value}`).join("\n")}</pre>
        </>
      )}
      {check.sample && (
        <>
          <b>Response body (excerpt)</b>
          <pre>{check.sample}</pre>
        </>
      )}
    </>
  );
}
