// The places of the console, and whether it is live.
import {
  Activity,
  Bell,
  BookOpen,
  FileText,
  Globe,
  KeyRound,
  LayoutGrid,
  Megaphone,
  Search,
  Settings as Gear,
  Target,
  TriangleAlert,
  Wrench,
} from "lucide-preact";
import type { JSX } from "preact";
import { useContext } from "preact/hooks";
import { live, silentSince } from "../api/board";
import { OpenIncidents } from "../api/incidents";
import { incidentState } from "../incidents/summary";
import { href, path } from "../routes";
import { plural, showUtc, utc } from "../time";
import { finding } from "./find";
import { News } from "./news";

const NAVIGATION = [
  ["Monitors", "/", LayoutGrid],
  ["Incidents", "/incidents", TriangleAlert],
  ["Regions", "/regions", Globe],
  ["SLOs", "/objectives", Target],
  ["Reports", "/reports", FileText],
  ["Notifications", "/notifications", Bell],
  ["Maintenance", "/maintenance", Wrench],
  ["Status pages", "/status-pages", Megaphone],
  ["Secrets", "/secrets", KeyRound],
  ["Settings", "/settings", Gear],
] as const;

/** Phones have room for these; Find leads to the others. */
const PHONE: string[] = ["/", "/incidents", "/regions"];

export function Navigation(): JSX.Element {
  const open = useContext(OpenIncidents).data?.items;
  const count = open?.length ?? 0;
  const here = `/${path.value.split("/")[1]?.replace(/^(monitors|start)$/, "") ?? ""}`;
  const regions = live.value?.regions.length ?? 0;
  return (
    <nav class="navigation" aria-label="Pages">
      <a class="brand" href={href("/")}>
        <Activity aria-hidden="true" /> HyperVerge
      </a>
      <button
        type="button"
        class="search"
        onClick={() => {
          finding.value = true;
        }}
      >
        <Search aria-hidden="true" />{" "}
        <span>
          Search<i class="phone"> & more</i>
        </span>{" "}
        <kbd>Ctrl K</kbd>
      </button>
      {NAVIGATION.map(([name, to, Icon]) => (
        <a
          key={to}
          class={PHONE.includes(to) ? "" : "wide"}
          href={href(to)}
          aria-current={here === to ? "page" : undefined}
        >
          <Icon aria-hidden="true" /> <span>{name}</span>
          {to === "/incidents" && count > 0 && (
            <b
              class={
                open?.some((incident) => incidentState(incident) === "down")
                  ? "count"
                  : "count warns"
              }
            >
              {count}
            </b>
          )}
        </a>
      ))}
      <a
        class="wide manual-link"
        href={href("/manual")}
        aria-current={here === "/manual" ? "page" : undefined}
      >
        <BookOpen aria-hidden="true" /> <span>Manual</span>
      </a>
      <p class="life">
        {silentSince.value === null ? "Live" : "Disconnected"}{" "}
        <small>{plural(regions, "region")}</small>
        <button
          type="button"
          title="Switch between UTC and local time"
          onClick={() => showUtc(!utc.value)}
        >
          {utc.value ? "UTC" : "Local time"}
        </button>
      </p>
      <News incidents={open} />
    </nav>
  );
}
