// The figures of one monitor in each region, for the whole range.
import type { JSX } from "preact";
import { now } from "../api/client";
import type { RegionFigures, RegionSeries, SeenCertificate, SeriesPoint } from "../api/types";
import { QUANTILES, isOdd } from "./grading";
import { presentFigures } from "../dashboard/offline";
import { useAgents, useOffline } from "../dashboard/fleet-status";
import { regionHref } from "../routes";
import { date, exactMillis, millis, percent, plural, span } from "../time";
import { STATE } from "../words";
import { Glyph, toState } from "../parts/glyph";
import { Scrolls } from "../parts/page";

/** Enough of a fingerprint to tell certificates apart. */
const FINGERPRINT_LETTERS = 8;

const identity = ({ certificate }: RegionFigures): string | undefined =>
  certificate?.fingerprint ?? certificate?.expires_at;

export function RegionTable({
  figures,
  series,
}: {
  figures: RegionFigures[];
  series: RegionSeries[];
}): JSX.Element {
  const [addresses, certificates] = [figures.map((one) => one.address), figures.map(identity)];
  const offline = useOffline(useAgents());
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
          {presentFigures(figures, offline).map((one) => (
            <tr key={one.region}>
              <th scope="row">
                <a href={regionHref(one.region)}>{one.region}</a>
              </th>
              <td class="now">
                <Now figures={one} />
              </td>
              <td class="whole over-time">
                <CheckStrip
                  points={series.find(({ region }) => region === one.region)?.points ?? []}
                />
              </td>
              <td
                class="number"
                data-label="Availability"
                title={`${one.failed} of ${plural(one.checks, "check")} failed`}
              >
                {percent(one.availability)}
              </td>
              {QUANTILES.map((quantile) => (
                <td key={quantile} class="number" data-label={quantile}>
                  {exactMillis(one[quantile]) || "–"}
                </td>
              ))}
              <td class="number" data-label="Baseline">
                {millis(one.band?.usual) || "–"}
              </td>
              <td class="rest" data-label="IP address">
                {one.address ?? "–"} {isOdd(one.address, addresses) && <Differs />}
              </td>
              {hasCertificates && (
                <td class="whole wraps" data-label="Certificate">
                  {one.certificate ? (
                    <Certificate
                      seen={one.certificate}
                      differs={isOdd(identity(one), certificates)}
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

const Differs = (): JSX.Element => <span class="badge degraded">differs</span>;

/** The present state of a region, whatever the range. */
export function Now({
  figures: { state, checked_at, slowdowns, failing_unconfirmed },
}: {
  figures: RegionFigures;
}): JSX.Element {
  if (toState(state) === "unknown")
    return (
      <>
        <Glyph state="unknown" /> No data
        {checked_at && ` for ${span(now() - Date.parse(checked_at))}`}
      </>
    );
  if (failing_unconfirmed)
    return (
      <>
        <Glyph state="failing" /> {STATE.failing}
      </>
    );
  const isSlow = state === "up" && slowdowns.some((slowdown) => !slowdown.ended_at);
  return (
    <>
      <Glyph state={toState(state)} /> {STATE[toState(state)]}
      {isSlow && <b class="slow">, slow</b>}
    </>
  );
}

const Certificate = ({
  seen,
  differs,
}: {
  seen: SeenCertificate;
  differs: boolean;
}): JSX.Element => (
  <>
    {Date.parse(seen.expires_at) < now() ? "expired" : "expires"} {date(seen.expires_at)}{" "}
    {differs && <Differs />}
    <small title={seen.fingerprint ?? undefined}>
      {[
        seen.subject,
        seen.issuer && `issued by ${seen.issuer}`,
        seen.fingerprint?.slice(0, FINGERPRINT_LETTERS),
      ]
        .filter(Boolean)
        .join(", ")}
    </small>
  </>
);

const HEIGHTS = { unknown: 1, up: 4, degraded: 9, down: 16 };

/** The worse a step, the higher its bar. */
function CheckStrip({ points }: { points: SeriesPoint[] }): JSX.Element {
  const failing = points.filter((point) => point.failed > 0).length;
  const empty = points.filter((point) => point.checks === 0).length;
  return (
    <svg
      class="strip"
      viewBox={`0 0 ${points.length || 1} ${HEIGHTS.down}`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`${plural(points.length, "interval")}, ${failing} with failures, ${empty} without checks`}
    >
      {Object.entries(HEIGHTS).map(([state, height]) => (
        <path
          key={state}
          class={state}
          d={points
            .map((point, step) =>
              point.state === state ? `M${step} ${HEIGHTS.down}v${-height}h1v${height}Z` : "",
            )
            .join("")}
        />
      ))}
    </svg>
  );
}
