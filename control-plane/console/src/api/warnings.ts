// Collects the warnings in the API's responses to writes. The client calls `collectWarnings` for every
// write, so screens need no code of their own. `tests/warnings.test.mjs` compares the shapes that
// are handled here with the OpenAPI document.
import { signal } from "@preact/signals";

export interface Warning {
  /** The name of the affected resource, if the response has one. */
  subject?: string;
  text: string;
}

interface WarningBody {
  name?: string;
  /** Converting a file for import returns objects here. It saves nothing, and has its own report. */
  warnings?: unknown[];
  state?: { warning?: string | null };
  items?: WarningBody[];
  /** A list after draining, but a count or absent in other responses. */
  agents?: unknown;
}

/** The warnings that the user hasn't dismissed yet, most recent first. */
export const warnings = signal<readonly Warning[]>([]);

export const warningKey = ({ subject, text }: Warning): string => `${subject} ${text}`;

function findWarnings(body: WarningBody): Warning[] {
  const texts = [...(body.warnings ?? []), body.state?.warning];
  return [
    ...texts
      .filter((text) => typeof text === "string")
      .map((text) => ({ subject: body.name, text })),
    ...[body.items, body.agents].filter(Array.isArray).flat().flatMap(findWarnings),
  ];
}

/** Leaves the response's body unread, for the caller. */
export async function collectWarnings(response: Response): Promise<void> {
  const isJson = response.headers.get("Content-Type")?.startsWith("application/json");
  const found = isJson ? findWarnings(await response.clone().json()) : [];
  const header = response.headers.get("HyperVerge-Warning");
  if (header) found.push({ text: header });
  if (found.length > 0) warn(...found);
}

/** Adds warnings. Call it directly for a failure that has no form or button to show it. */
export function warn(...added: Warning[]): void {
  const all = [...added, ...warnings.value];
  warnings.value = [...new Map(all.map((warning) => [warningKey(warning), warning])).values()];
}
