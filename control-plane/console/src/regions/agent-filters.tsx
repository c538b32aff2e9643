// Filters and sorts the agent list. The choices are kept in the URL, so that a list can be shared.
import type { JSX } from "preact";
import type { Params } from "../api/load";
import { SelectField } from "../parts/inputs";
import { narrow, query } from "../routes";

const OUTDATED = "outdated";
const STATUS_LABELS = {
  "": "All but revoked",
  online: "Online",
  draining: "Draining",
  offline: "Offline",
  quarantined: "Quarantined",
  revoked: "Revoked",
};
const SORT_LABELS = {
  "": "Region",
  host: "Host",
  status: "Status",
  version: "Oldest version",
  "-version": "Latest version",
  last_heartbeat: "Oldest heartbeat",
};

export type AgentQuery = NonNullable<Params<"/agents">["query"]>;

/** Converts the choices in the URL to API parameters. */
export function selectedAgentQuery(): AgentQuery {
  const selected = (name: string): string | undefined => query.value.get(name) || undefined;
  const version = selected("version");
  return {
    status: selected("status"),
    region: selected("region"),
    sort: selected("sort") ?? "region",
    ...(version === OUTDATED ? { outdated: true } : { version }),
  };
}

interface UrlSelectProps {
  label: string;
  parameter: string;
  labels: Record<string, string>;
  /** Further options, which are displayed as is. */
  values?: string[];
}

function UrlSelect({ label, parameter, labels, values = [] }: UrlSelectProps): JSX.Element {
  const value = query.value.get(parameter) ?? "";
  return (
    <SelectField
      label={label}
      name={`agents.${parameter}`}
      problems={{}}
      value={value}
      options={[...new Set([...Object.keys(labels), ...values, value])]}
      optionLabels={labels}
      change={(chosen) => narrow({ [parameter]: chosen || null })}
    />
  );
}

interface AgentFiltersProps {
  regions: string[];
  versions: string[];
}

export const AgentFilters = ({ regions, versions }: AgentFiltersProps): JSX.Element => (
  <div class="inline">
    <UrlSelect label="Status" parameter="status" labels={STATUS_LABELS} />
    <UrlSelect label="Region" parameter="region" labels={{ "": "All" }} values={regions} />
    <UrlSelect
      label="Version"
      parameter="version"
      labels={{ "": "All", [OUTDATED]: "Outdated" }}
      values={versions}
    />
    <UrlSelect label="Sort by" parameter="sort" labels={SORT_LABELS} />
  </div>
);
