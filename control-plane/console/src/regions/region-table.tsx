// A table of one monitor's statistics by region.
import type { JSX } from "preact";
import { now } from "../api/client";
import type { RegionFigures, RegionSeries, SeenCertificate, SeriesPoint } from "../api/types";
import { QUANTILES, differsFromMajority } from "./grading";
import { markOfflineStats } from "../dashboard/offline";
import { useAgents, useOfflineRegions } from "../dashboard/fleet-status";
import { regionHref } from "../routes";
import { date, exactMillis, millis, percent, plural, span } from "../time";
import { STATE } from "../words";
import { Glyph, toState } from "../parts/glyph";
import { Scrolls } from "../parts/page";

/** This many characters of a fingerprint are enough to tell certificates apart. */
const FINGERPRINT_PREFIX_LENGTH = 8;

const certificateKey = ({ certificate }: RegionFigures): string | undefined =>
  certificate?.fingerprint ?? certificate?.expires_at;

interface RegionTableProps {
  stats: RegionFigures[];
  series: RegionSeries[];
}

export function RegionTable({ stats: regionStats, series }: RegionTableProps): JSX.Element {
  const addresses = regionStats.map((stats) => stats.address);
  const certificates = regionStats.map(certificateKey);
  const offlineRegions = useOfflineRegions(useAgents());
  const hasCertificates = certificates.some(Boolean);

  return (
    <Scrolls label="Statistics by region">
      <table class="figures">
        <thead>
          <tr>
            <th>Region</th>
            <th>Now</th>
            <th>Checks over time</th>
            <th class="number">Availability</th>
            {QUANTILES.map((quantile) => (
              <th key={quantile} class="number">
                {quantile}
              </th>
            ))}
            <th class="number">Baseline</th>
            <th>IP address</th>
            {hasCertificates && <th>Certificate</th>}
          </tr>
        </thead>
        <tbody>
          {markOfflineStats(regionStats, offlineRegions).map((stats) => (
            <tr key={stats.region}>
              <th scope="row">
                <a href={regionHref(stats.region)}>{stats.region}</a>
              </th>
              <td class="now">
                <CurrentStatus stats={stats} />
              </td>
              <td class="whole over-time">
                <CheckStrip
                  points={series.find(({ region }) => region === stats.region)?.points ?? []}
                />
              </td>
              <td
                class="number"
                data-label="Availability"
                title={`${stats.failed} of ${plural(stats.checks, "check")} failed`}
              >
                {percent(stats.availability)}
              </td>
              {QUANTILES.map((quantile) => (
                <td key={quantile} class="number" data-label={quantile}>
                  {exactMillis(stats[quantile]) || "–"}
                </td>
              ))}
              <td class="number" data-label="Baseline">
                {millis(stats.band?.usual) || "–"}
              </td>
              <td class="rest" data-label="IP address">
                {stats.address ?? "–"}{" "}
                {differsFromMajority(stats.address, addresses) && <DiffersBadge />}
              </td>
              {hasCertificates && (
                <td class="whole wraps" data-label="Certificate">
                  {stats.certificate ? (
                    <CertificateSummary
                      certificate={stats.certificate}
                      differs={differsFromMajority(certificateKey(stats), certificates)}
                    />
                  ) : (
                    "–"
                  )}
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </Scrolls>
  );
}

const DiffersBadge = (): JSX.Element => <span class="badge degraded">differs</span>;

interface CurrentStatusProps {
  stats: RegionFigures;
}

/** A region's current status, regardless of the selected time range. */
export function CurrentStatus({
  stats: { state, checked_at, slowdowns, failing_unconfirmed },
}: CurrentStatusProps): JSX.Element {
  if (toState(state) === "unknown") {
    return (
      <>
        <Glyph state="unknown" /> No data
        {checked_at && ` for ${span(now() - Date.parse(checked_at))}`}
      </>
    );
  }
  if (failing_unconfirmed) {
    return (
      <>
        <Glyph state="failing" /> {STATE.failing}
      </>
    );
  }

  const isSlow = state === "up" && slowdowns.some((slowdown) => !slowdown.ended_at);

  return (
    <>
      <Glyph state={toState(state)} /> {STATE[toState(state)]}
      {isSlow && <b class="slow">, slow</b>}
    </>
  );
}

interface CertificateSummaryProps {
  certificate: SeenCertificate;
  differs: boolean;
}

const CertificateSummary = ({ certificate, differs }: CertificateSummaryProps): JSX.Element => (
  <>
    {Date.parse(certificate.expires_at) < now() ? "expired" : "expires"}{" "}
    {date(certificate.expires_at)} {differs && <DiffersBadge />}
    <small title={certificate.fingerprint ?? undefined}>
      {[
        certificate.subject,
        certificate.issuer && `issued by ${certificate.issuer}`,
        certificate.fingerprint?.slice(0, FINGERPRINT_PREFIX_LENGTH),
      ]
        .filter(Boolean)
        .join(", ")}
    </small>
  </>
);

const BAR_HEIGHT_BY_STATE = { unknown: 1, up: 4, degraded: 9, down: 16 };

/** Draws one bar per interval. Taller bars indicate a worse status. */
function CheckStrip({ points }: { points: SeriesPoint[] }): JSX.Element {
  const failingCount = points.filter((point) => point.failed > 0).length;
  const emptyCount = points.filter((point) => point.checks === 0).length;

  return (
    <svg
      class="strip"
      viewBox={`0 0 ${points.length || 1} ${BAR_HEIGHT_BY_STATE.down}`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`${plural(points.length, "interval")}, ${failingCount} with failures, ${emptyCount} without checks`}
    >
      {Object.entries(BAR_HEIGHT_BY_STATE).map(([state, height]) => (
        <path
          key={state}
          class={state}
          d={points
            .map((point, step) =>
              point.state === state
                ? `M${step} ${BAR_HEIGHT_BY_STATE.down}v${-height}h1v${height}Z`
                : "",
            )
            .join("")}
        />
      ))}
    </svg>
  );
}
