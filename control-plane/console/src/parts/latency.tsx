// Latency by region and phase. All rows have one clock and one scale.
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { now } from "../api/client";
import { useLoad } from "../api/load";
import type { RegionSeries, SeriesPoint } from "../api/types";
import { narrow, query } from "../routes";
import { full, milliseconds, millis, percent } from "../time";
import { Areas, HEIGHT, WIDTH } from "./areas";
import { Axis } from "./axis";
import { Tabs } from "./form";
import { Glyph, toState } from "./glyph";
import { Card, Nothing } from "./page";
import { PhaseLegend, total } from "./phases";

const RANGES = { "1h": 1 / 24, "24h": 1, "7d": 7, "30d": 30, "90d": 90 } as const;
type Range = keyof typeof RANGES;
const DAY_MS = 86_400_000;
const MOST_POINTS = 360;
/** Shorter ones are clicks. */
const SHORTEST_DRAG = 0.01;

interface LatencyProps {
  id: string;
  /** The monitor's. Shorter steps would be empty. */
  interval: string;
  createdAt: string;
}

export function LatencyCard({ id, interval, createdAt }: LatencyProps): JSX.Element {
  const isNew = now() - Date.parse(createdAt) < DAY_MS / 12;
  const asked = query.value.get("range") ?? (isNew ? "1h" : "24h");
  const range: Range = asked in RANGES ? (asked as Range) : "24h";
  const [zoomed, until] = [Number(query.value.get("from")), Number(query.value.get("to"))];
  // To the minute, so that the same chart is not asked for again and again.
  const begin = useMemo(() => Math.floor((now() - RANGES[range] * DAY_MS) / 60_000) * 60_000, [range]);
  const span = zoomed && until ? { from: String(zoomed), to: String(until) } : { from: String(begin) };
  const length = zoomed && until ? until - zoomed : RANGES[range] * DAY_MS;
  const points = Math.max(1, Math.min(MOST_POINTS, Math.floor(length / milliseconds(interval))));
  const { data, error } = useLoad("/monitors/{id}/series", { path: { id }, query: { points, ...span } }, 30);
  const step = data ? milliseconds(data.step) : 1;
  const seen = data?.regions.filter((region) => region.points.some((point) => point.checks > 0)) ?? [];
  const tabs = (Object.keys(RANGES) as Range[]).map((word) => [word, word] as const);
  const choose = (word: Range): void => narrow({ range: word, from: null, to: null });
  const zoom = (from: number, to: number): void => narrow({ from: String(Math.floor(from)), to: String(Math.ceil(to)) });
  return (
    <Card title="Latency by region" aside={<><PhaseLegend /><Tabs label="Time" value={zoomed ? ("" as Range) : range} options={tabs} choose={choose} /></>}>
      {data && seen.length > 0 ? <Chart regions={seen} from={Date.parse(data.from)} step={step} zoom={zoom} />
        : <Nothing error={error} loaded={data !== undefined}>No region checked it in this time.</Nothing>}
    </Card>
  );
}

interface ChartProps {
  regions: RegionSeries[];
  from: number;
  step: number;
  zoom: (from: number, to: number) => void;
}

function Chart({ regions, from, step, zoom }: ChartProps): JSX.Element {
  /** Where the pointer is, and where it was pressed, from 0 to 1. */
  const [pointed, point] = useState<number | null>(null);
  const [pressed, press] = useState<number | null>(null);
  const top = useMemo(() => {
    const sorted = regions.flatMap((region) => region.points.map((one) => total(one.phases))).filter((value) => value > 0).sort((a, b) => a - b);
    return (sorted[Math.floor(sorted.length * 0.995)] ?? 1) * 1.05;
  }, [regions]);
  const count = regions[0]?.points.length ?? 1;
  const length = step * count;
  const share = (event: PointerEvent): number => {
    const box = (event.currentTarget as Element).querySelector(".chart")?.getBoundingClientRect();
    return box ? Math.max(0, Math.min(0.9999, (event.clientX - box.left) / box.width)) : 0;
  };
  const release = (event: PointerEvent): void => {
    const [a, b] = [pressed ?? 0, share(event)].sort((one, other) => one - other) as [number, number];
    if (pressed !== null && b - a > SHORTEST_DRAG) zoom(from + a * length, from + b * length);
    press(null);
  };
  const leave = (): void => {
    point(null);
    press(null);
  };
  const place = pointed === null ? null : Math.floor(pointed * count);
  return (
    <div class="lanes" onPointerMove={(event) => point(share(event))} onPointerLeave={leave}
      onPointerDown={(event) => event.pointerType === "mouse" && press(share(event))} onPointerUp={release}>
      {regions.map((region) => (
        <Lane key={region.region} region={region} top={top} shown={place === null ? undefined : region.points[place]} pointed={pointed} pressed={pressed} />
      ))}
      <Axis from={from} to={Math.min(now(), from + length)} />
      <p class="hint">{place === null ? `The scale ends at ${millis(top)}. Drag over a time range to zoom in.` : full(from + place * step)}</p>
      <Numbers regions={regions} />
    </div>
  );
}

interface LaneProps {
  region: RegionSeries;
  top: number;
  /** The point under the pointer. */
  shown: SeriesPoint | undefined;
  pointed: number | null;
  pressed: number | null;
}

function Lane({ region, top, shown, pointed, pressed }: LaneProps): JSX.Element {
  const newest = region.points.findLast((one) => one.checks > 0);
  const { p50, p95 } = shown ?? newest ?? {};
  const uptime = region.uptime ?? null;
  return (
    <div class="lane">
      <div class="lane-name">
        <Glyph state={toState(newest?.state ?? "unknown")} label />
        <b>{region.region}</b>
        <small>{uptime === null ? "no checks" : `${percent(uptime)} of checks passed`}</small>
      </div>
      <svg class="chart" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" role="img"
        aria-label={`${region.region}: median ${millis(newest?.p50)}, 95 % within ${millis(newest?.p95)}`}>
        <Areas region={region} top={top} />
        {pointed !== null && pressed !== null && <rect class="zone" x={Math.min(pointed, pressed) * WIDTH} width={Math.abs(pointed - pressed) * WIDTH} height={HEIGHT} />}
        {pointed !== null && <path class="pointer" d={`M${pointed * WIDTH} 0V${HEIGHT}`} />}
      </svg>
      <div class="lane-value">
        <b>{shown && shown.checks === 0 ? "no check" : millis(p50) || "failing"}</b>
        <small>{p95 ? `p95 ${millis(p95)}` : ""}</small>
      </div>
    </div>
  );
}

/** What the chart shows, for those who cannot see it. */
function Numbers({ regions }: { regions: RegionSeries[] }): JSX.Element {
  const [isOpen, open] = useState(false);
  const times = isOpen ? (regions[0]?.points ?? []) : [];
  return (
    <details onToggle={(event) => open(event.currentTarget.open)}>
      <summary>Show numbers</summary>
      <div class="scrolls numbers-table" tabIndex={0} role="region" aria-label="Median latency">
        <table>
          <thead><tr><th>Time</th>{regions.map(({ region }) => <th class="number" key={region}>{region}</th>)}</tr></thead>
          <tbody>
            {times.map(({ at }, place) => (
              <tr key={at}><td>{full(at)}</td>{regions.map(({ region, points }) => <td class="number" key={region}>{millis(points[place]?.p50) || "–"}</td>)}</tr>
            ))}
          </tbody>
        </table>
      </div>
    </details>
  );
}
