// Maps each console page to the relevant section of the manual.

/**
 * Each entry contains a console URL pattern and the manual section for that URL. The first matching
 * entry wins. In a pattern, `*` matches one path segment. Extra query parameters are ignored.
 */
export const HELP_LINKS: readonly (readonly [page: string, manual: string])[] = [
  ["/", "guides/console#see-what-is-wrong"],
  ["/start", "guides/quick-start"],
  ["/import", "guides/import"],
  ["/monitors", "guides/console#see-what-is-wrong"],
  ["/monitors/new", "guides/console#create-a-monitor"],
  ["/monitors/*", "guides/console#read-a-monitors-latency"],
  ["/monitors/*/edit", "reference/monitors"],
  ["/monitors/*/what-if", "guides/on-call#what-would-another-policy-change"],
  ["/monitors/*/at/*", "guides/on-call#why-was-i-not-notified"],
  ["/incidents", "concepts/incidents"],
  ["/incidents/*", "guides/on-call#handle-an-incident"],
  ["/compare", "guides/compare-regions"],
  ["/regions?view=agents", "guides/add-a-region"],
  ["/regions", "guides/compare-regions"],
  ["/regions/*", "concepts/regions"],
  ["/objectives", "guides/slos"],
  ["/reports?part=schedules", "guides/reports#mail-a-report"],
  ["/reports?part=corrections", "guides/reports#corrections"],
  ["/reports?part=expiring", "guides/reviews#find-what-expires-soon"],
  ["/reports?part=alerts", "guides/reviews#find-noisy-monitors"],
  ["/reports", "guides/reports"],
  ["/notifications", "guides/notifications"],
  ["/maintenance", "guides/maintenance"],
  ["/status-pages", "guides/status-pages"],
  ["/secrets", "guides/secrets"],
  ["/settings?part=email", "guides/email"],
  ["/settings?part=readiness", "operations/readiness"],
  ["/settings?part=disk", "operations/size"],
  ["/settings?part=people", "guides/people#invite-a-user"],
  ["/settings?part=tokens", "guides/people#api-tokens"],
  ["/settings?part=audit", "guides/people#see-who-changed-what"],
  ["/settings?part=organisation", "guides/people#rename-the-organisation"],
  ["/settings", "guides/people#protect-your-account"],
];

function matchesPage(page: string, path: string, query: URLSearchParams): boolean {
  const [pattern = "", requiredQuery] = page.split("?");
  return (
    new RegExp(`^${pattern.replaceAll("*", "[^/]+")}/?$`).test(path) &&
    [...new URLSearchParams(requiredQuery)].every(([name, value]) => query.get(name) === value)
  );
}

export function helpPath(path: string, query: URLSearchParams): string | undefined {
  const row = HELP_LINKS.find(([page]) => matchesPage(page, path, query));
  return row && `/manual/${row[1]}`;
}
