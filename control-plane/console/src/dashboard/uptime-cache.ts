// Decides when a monitor's cached uptime must be reloaded.

const CACHE_TTL_MS = 120_000;
/** The cache expires sooner while a region is failing, because each check then changes uptime. */
const CACHE_TTL_WHILE_FAILING_MS = 15_000;

interface VerdictState {
  verdict: string;
  since: string;
}

/** Records when a monitor's uptime was requested, and what its verdict was at that time. */
export interface UptimeRequest extends VerdictState {
  at: number;
}

/** Whether the monitor's verdict is unchanged since the request. */
export const hasSameVerdict = (lastRequest: UptimeRequest, monitor: VerdictState): boolean =>
  lastRequest.verdict === monitor.verdict && lastRequest.since === monitor.since;

export const needsRefresh = (
  lastRequest: UptimeRequest | undefined,
  monitor: VerdictState,
  now: number,
  isFailing = false,
): boolean =>
  !lastRequest ||
  !hasSameVerdict(lastRequest, monitor) ||
  now - lastRequest.at > (isFailing ? CACHE_TTL_WHILE_FAILING_MS : CACHE_TTL_MS);
