// The part of the manual that explains each page of the console.

/** The first row that matches counts. `*` is any one segment, and the page may have a longer query. */
export const HELP: readonly (readonly [page: string, manual: string])[] = [
  ["/", "guides/console"],
  ["/start", "guides/quick-start"],
  ["/import", "guides/import"],
  ["/monitors", "guides/console"],
  ["/monitors/new", "guides/monitor-an-api"],
  ["/monitors/*", "concepts/verdicts"],
  ["/monitors/*/edit", "reference/monitors"],
  ["/monitors/*/what-if", "concepts/verdicts"],
  ["/monitors/*/at/*", "concepts/incidents"],
  ["/incidents", "concepts/incidents"],
  ["/incidents/*", "guides/on-call"],
  ["/compare", "guides/compare-regions"],
  ["/regions?view=agents", "guides/add-a-region"],
  ["/regions", "guides/compare-regions"],
  ["/regions/*", "concepts/regions"],
  ["/objectives", "guides/slos"],
  ["/reports", "guides/reports"],
  ["/notifications", "guides/notifications"],
  ["/maintenance", "guides/maintenance"],
  ["/status-pages", "guides/status-pages"],
  ["/secrets", "guides/secrets"],
  ["/settings?part=disk", "operations/size"],
  ["/settings", "guides/people"],
];

function matches(page: string, path: string, query: URLSearchParams): boolean {
  const [pattern = "", wanted] = page.split("?");
  return new RegExp(`^${pattern.replaceAll("*", "[^/]+")}/?$`).test(path) && [...new URLSearchParams(wanted)].every(([name, value]) => query.get(name) === value);
}

export function helpAddress(path: string, query: URLSearchParams): string | undefined {
  const row = HELP.find(([page]) => matches(page, path, query));
  return row && `/manual/${row[1]}`;
}
