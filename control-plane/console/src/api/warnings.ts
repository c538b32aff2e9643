// Collects the warnings in the API's responses to writes. The client calls `collectWarnings` for every
// write, so screens need no code of their own. `tests/warnings.test.mjs` compares the shapes that
// are handled here with the OpenAPI document.
import { signal } from "@preact/signals";

export interface Warning {
  /** The name of the affected resource, if the response has one. */
  subject?: string;
  /** The ID of that resource. The next write to the resource replaces its warnings. */
  resourceId?: string;
  text: string;
}

interface WarningBody {
  id?: string;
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

const findResources = (body: WarningBody): WarningBody[] => [
  body,
  ...[body.items, body.agents].filter(Array.isArray).flat().flatMap(findResources),
];

const findWarnings = ({ id, name, warnings: texts, state }: WarningBody): Warning[] =>
  [...(texts ?? []), state?.warning]
    .filter((text) => typeof text === "string")
    .map((text) => ({ subject: name, resourceId: id, text }));

/** Leaves the response's body unread, for the caller. */
export async function collectWarnings(response: Response): Promise<void> {
  const isJson = response.headers.get("Content-Type")?.startsWith("application/json");
  const resources = isJson ? findResources(await response.clone().json()) : [];
  const ids = new Set(resources.map(({ id }) => id));
  warnings.value = warnings.value.filter(({ resourceId }) => !resourceId || !ids.has(resourceId));

  const found = resources.flatMap(findWarnings);
  const header = response.headers.get("HyperVerge-Warning");
  if (header) found.push({ text: header });
  if (found.length > 0) warn(...found);
}

/** Adds warnings. Call it directly for a failure that has no form or button to show it. */
export function warn(...added: Warning[]): void {
  const all = [...added, ...warnings.value];
  warnings.value = [...new Map(all.map((warning) => [warningKey(warning), warning])).values()];
}
