// Filters and sorts the agent list. The choices are kept in the URL, so that a list can be shared.
import type { JSX } from "preact";
import type { Params } from "../api/load";
import { SelectField } from "../parts/inputs";
import { narrow, query } from "../routes";

const OUTDATED_VERSION_FILTER = "outdated";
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

/** Converts the filters and sort order in the URL into API query parameters. */
export function selectedAgentQuery(): AgentQuery {
  const getUrlParam = (name: string): string | undefined => query.value.get(name) || undefined;
  const version = getUrlParam("version");
  return {
    status: getUrlParam("status"),
    region: getUrlParam("region"),
    sort: getUrlParam("sort") ?? "region",
    ...(version === OUTDATED_VERSION_FILTER ? { outdated: true } : { version }),
  };
}

interface UrlParamSelectProps {
  label: string;
  parameter: string;
  labels: Record<string, string>;
  /** Extra options, shown in addition to the keys of `labels`. Each one is displayed as is. */
  values?: string[];
}

function UrlParamSelect({
  label,
  parameter,
  labels,
  values = [],
}: UrlParamSelectProps): JSX.Element {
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
    <UrlParamSelect label="Status" parameter="status" labels={STATUS_LABELS} />
    <UrlParamSelect label="Region" parameter="region" labels={{ "": "All" }} values={regions} />
    <UrlParamSelect
      label="Version"
      parameter="version"
      labels={{ "": "All", [OUTDATED_VERSION_FILTER]: "Outdated" }}
      values={versions}
    />
    <UrlParamSelect label="Sort by" parameter="sort" labels={SORT_LABELS} />
  </div>
);
