// Describes the certificates that a monitor's latest checks saw.
import { least } from "d3-array";
import type { RegionState } from "../api/types";
import { full } from "../time";

function describeExpiry(noun: string, host: string, expirySeconds: number, now: number): string {
  const expiresAt = expirySeconds * 1000;
  const validity = expiresAt > now ? "valid until" : "expired on";
  return `${noun}${host && ` of ${host}`} ${validity} ${full(expiresAt)}`;
}

/**
 * Describes the certificate that expires first in any region, and the other hosts in that check. A
 * region without data may have missed a renewal, so it only counts if no region has data.
 */
export function describeCertificates(regions: RegionState[], now: number): string[] {
  const currentRegions = regions.filter(({ state }) => state !== "unknown");
  const handshakes = (currentRegions.length > 0 ? currentRegions : regions).flatMap(
    ({ details }) => details?.tls ?? [],
  );
  const tls = least(handshakes, ({ chain_expires_s }) => chain_expires_s);
  if (!tls) return [];

  const { host = "", leaf_expires_s, chain_expires_s, other_hosts = {} } = tls;
  const texts = [describeExpiry("Certificate", host, leaf_expires_s, now)];
  if (chain_expires_s > 0 && chain_expires_s < leaf_expires_s) {
    texts.push(describeExpiry("Intermediate certificate", host, chain_expires_s, now));
  }
  for (const [otherHost, expirySeconds] of Object.entries(other_hosts)) {
    texts.push(describeExpiry("Certificate", otherHost, expirySeconds, now));
  }
  return texts;
}
