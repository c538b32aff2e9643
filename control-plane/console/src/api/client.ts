// Requests to the API, with the token of the signed-in user.
//
// The access token lives in this tab alone. The refresh token is a cookie that no script can read, so a new
// tab is signed in too.
import { signal } from "@preact/signals";
import createClient from "openapi-fetch";
import type { FieldProblem, Problem, TokenPair, paths } from "./types";
import { BASE_PATH } from "../base";
import { collectWarnings, warnings } from "./warnings";

const TIMEOUT_MS = 15_000;
/** A check or a large report may take a minute. */
const LONG_TIMEOUT_MS = 75_000;
const BULK_UPDATE_TIMEOUT_MS = 900_000;
const SLOW_PATHS = /\/(checks?|trace|test|replay|readiness|apply|imports|backtests|reports\?.*)$/;
/** Requests that aren't GETs, but change nothing that a page lists. */
const READ_ONLY_PATHS = /\/v1\/(auth\/|imports|checks|backtests|routes\/test$)|\/preview$/;
const BASE = `${BASE_PATH}/api/v1`;

/** Null until it is known. */
export const signedIn = signal<boolean | null>(null);
/** The session ended while a page was open. */
export const expired = signal(false);
/** Counts successful writes, so that pages can reload their data. */
export const writeCount = signal(0);
/** The server's time minus this browser's. */
let ahead = 0;
let access: string | null = null;
let refreshing: Promise<boolean> | null = null;

export const now = (): number => Date.now() + ahead;

/** What the server refused, with its rules by field. */
export class Refused extends Error {
  constructor(
    readonly status: number,
    detail: string,
    readonly fields: FieldProblem[],
  ) {
    super(detail);
  }
}

export type ApiPaths = { [P in keyof paths as P extends `/api/v1${infer Rest}` ? Rest : never]: paths[P] };

async function send({ url, method, headers }: Request, body: string | undefined): Promise<Response> {
  if (method === "PATCH") headers.set("Content-Type", "application/merge-patch+json");
  if (access) headers.set("Authorization", `Bearer ${access}`);
  const isBulkUpdate = method === "PATCH" && url.endsWith("/v1/monitors");
  const timeout = isBulkUpdate ? BULK_UPDATE_TIMEOUT_MS : SLOW_PATHS.test(url) ? LONG_TIMEOUT_MS : TIMEOUT_MS;
  const response = await fetch(url, { method, headers, body, signal: AbortSignal.timeout(timeout) });
  const date = Date.parse(response.headers.get("Date") ?? "");
  if (!Number.isNaN(date) && Math.abs(date - now()) > 2000) ahead = date - Date.now();
  return response;
}

async function refused(response: Response): Promise<Refused> {
  const problem = (await response.json().catch(() => ({}))) as Partial<Problem>;
  return new Refused(response.status, problem.detail ?? `the server returned HTTP ${response.status}`, problem.errors ?? []);
}

async function exchange(request: Request): Promise<Response> {
  const body = (await request.text()) || undefined;
  let response = await send(request, body);
  const needsSession = request.url.endsWith("/auth/logout") || !new URL(request.url).pathname.startsWith(`${BASE}/auth/`);
  if (response.status === 401 && needsSession) {
    if (!(await resume())) throw new Refused(401, "your session has expired", []);
    response = await send(request, body);
  }
  if (!response.ok) throw await refused(response);
  if (request.method === "GET") return response;
  await collectWarnings(response);
  if (!READ_ONLY_PATHS.test(request.url)) writeCount.value += 1;
  return response;
}

/** Each request throws `Refused` unless it succeeds. The warnings of a write are shown without the caller's help. */
export const api = createClient<ApiPaths>({ baseUrl: BASE, fetch: exchange });

/** The body of the answer to a request of `api`. */
export const answer = async <T>(request: Promise<{ data?: T }>): Promise<T> => (await request).data as T;

/** Addresses a resource. With a revision, the API refuses to overwrite a newer one. */
export const byId = (id: string, revision?: number): { params: { path: { id: string } }; headers: Record<string, string> } => ({
  params: { path: { id } },
  headers: revision === undefined ? {} : { "If-Match": `"${revision}"` },
});

function keep(pair: TokenPair): void {
  access = pair.access_token;
  expired.value = false;
  signedIn.value = true;
}

/** Gets the next access token; false if nobody is signed in any more. */
export function resume(): Promise<boolean> {
  refreshing ??= (async () => {
    try {
      keep(await answer(api.POST("/auth/refresh", { body: {} })));
      return true;
    } catch (error) {
      if (!(error instanceof Refused) || error.status !== 401) throw error;
    }
    access = null;
    if (signedIn.value) expired.value = true;
    else signedIn.value = false;
    return false;
  })().finally(() => {
    refreshing = null;
  });
  return refreshing;
}

/** Options of a request for `lines`. */
export const STREAMED = { parseAs: "stream", headers: { Accept: "application/x-ndjson" } } as const;

/** Reads an answer that grows: `each` gets every line of it, and the last one is the whole. */
export async function lines<T>(request: Promise<{ response: Response }>, each: (soFar: T) => void): Promise<void> {
  const { response } = await request;
  if (!response.body) throw await refused(response);
  let rest = "";
  for (let reader = response.body.pipeThrough(new TextDecoderStream()).getReader(), next = await reader.read(); !next.done; next = await reader.read()) {
    const whole = (rest + next.value).split("\n");
    rest = whole.pop() ?? "";
    for (const line of whole) each(JSON.parse(line) as T);
  }
}

export async function register(email: string, password: string, setupCode: string, organisation: string): Promise<void> {
  access = null;
  await api.POST("/auth/register", { body: { email, password, setup_code: setupCode || undefined, organisation: organisation || undefined } });
}

export async function signIn(email: string, password: string, code: string): Promise<void> {
  access = null;
  keep(await answer(api.POST("/auth/login", { body: { email, password, code, cookie: true } })));
}

/** Follows an invitation, and signs in. */
export async function join(token: string, password: string): Promise<void> {
  keep(await answer(api.POST("/auth/join", { body: { token, password, cookie: true } })));
}

export async function signOut(): Promise<void> {
  try {
    await api.POST("/auth/logout");
  } catch (error) {
    // After any other failure the cookie is still valid, so the next page load would sign in again.
    if (!(error instanceof Refused) || error.status !== 401) throw error;
  }
  warnings.value = [];
  access = null;
  expired.value = false;
  signedIn.value = false;
}
