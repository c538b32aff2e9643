// The navigation bar and connection indicator.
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
import { OpenIncidentsContext } from "../api/incidents";
import { incidentState } from "../incidents/summary";
import { href, path } from "../routes";
import { plural, showUtc, utc } from "../time";
import { finding } from "./find";
import { News } from "./news";

const NAVIGATION_LINKS = [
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

/** The links shown on small screens. Other pages are available through search. */
const MOBILE_NAVIGATION_PATHS: string[] = ["/", "/incidents", "/regions"];

export function Navigation(): JSX.Element {
  const openIncidents = useContext(OpenIncidentsContext).data?.items;
  const incidentCount = openIncidents?.length ?? 0;
  const currentSection = `/${path.value.split("/")[1]?.replace(/^(monitors|start)$/, "") ?? ""}`;
  const regionCount = live.value?.regions.length ?? 0;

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
      {NAVIGATION_LINKS.map(([name, to, Icon]) => (
        <a
          key={to}
          class={MOBILE_NAVIGATION_PATHS.includes(to) ? "" : "wide"}
          href={href(to)}
          aria-current={currentSection === to ? "page" : undefined}
        >
          <Icon aria-hidden="true" /> <span>{name}</span>
          {to === "/incidents" && incidentCount > 0 && (
            <b
              class={
                openIncidents?.some((incident) => incidentState(incident) === "down")
                  ? "count"
                  : "count warns"
              }
            >
              {incidentCount}
            </b>
          )}
        </a>
      ))}
      <a
        class="wide manual-link"
        href={href("/manual")}
        aria-current={currentSection === "/manual" ? "page" : undefined}
      >
        <BookOpen aria-hidden="true" /> <span>Manual</span>
      </a>
      <p class="life">
        {silentSince.value === null ? "Live" : "Disconnected"}{" "}
        <small>{plural(regionCount, "region")}</small>
        <button
          type="button"
          title="Switch between UTC and local time"
          onClick={() => showUtc(!utc.value)}
        >
          {utc.value ? "UTC" : "Local time"}
        </button>
      </p>
      <News incidents={openIncidents} />
    </nav>
  );
}
