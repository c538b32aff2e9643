// Requests to the API, with the token of the signed-in user.
//
// The access token lives in this tab alone. The refresh token is a cookie that no script can read, so a new
// tab is signed in too.
import { signal } from "@preact/signals";
import type { FieldProblem, Problem, TokenPair } from "./types";
import { BASE_PATH } from "../base";

const TIMEOUT_MS = 15_000;
/** A check may take a minute. */
const LONG_TIMEOUT_MS = 75_000;
const BASE = `${BASE_PATH}/api/v1`;

/** Null until it is known. */
export const signedIn = signal<boolean | null>(null);
/** The session ended while a page was open. */
export const expired = signal(false);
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

export interface Answer<T> {
  body: T;
  etag: string | null;
}

async function send(method: string, path: string, body?: unknown, more: Record<string, string> = {}, timeout = TIMEOUT_MS): Promise<Response> {
  const headers: Record<string, string> = { ...more };
  if (body !== undefined) headers["Content-Type"] = method === "PATCH" ? "application/merge-patch+json" : "application/json";
  if (access) headers.Authorization = `Bearer ${access}`;
  const response = await fetch(BASE + path, {
    method,
    headers,
    body: body === undefined ? undefined : JSON.stringify(body),
    signal: AbortSignal.timeout(timeout),
  });
  const date = Date.parse(response.headers.get("Date") ?? "");
  if (!Number.isNaN(date) && Math.abs(date - now()) > 2000) ahead = date - Date.now();
  return response;
}

async function refused(response: Response): Promise<Refused> {
  const problem = (await response.json().catch(() => ({}))) as Partial<Problem>;
  return new Refused(response.status, problem.detail ?? `the server answered ${response.status}`, problem.errors ?? []);
}

function keep(pair: TokenPair): void {
  access = pair.access_token;
  expired.value = false;
  signedIn.value = true;
}

/** Gets the next access token; false if nobody is signed in any more. */
export function resume(): Promise<boolean> {
  refreshing ??= (async () => {
    const response = await send("POST", "/auth/refresh", {});
    if (response.ok) {
      keep((await response.json()) as TokenPair);
      return true;
    }
    if (response.status !== 401) throw await refused(response);
    access = null;
    if (signedIn.value) expired.value = true;
    else signedIn.value = false;
    return false;
  })().finally(() => {
    refreshing = null;
  });
  return refreshing;
}

export async function call<T>(method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<Answer<T>> {
  let response = await send(method, path, body, headers);
  if (response.status === 401 && (await resume())) response = await send(method, path, body, headers);
  if (!response.ok) throw await refused(response);
  const text = response.status === 204 ? "" : await response.text();
  const isJson = response.headers.get("Content-Type")?.includes("json");
  return { body: (isJson ? JSON.parse(text) : text) as T, etag: response.headers.get("ETag") };
}

/** A POST whose answer grows: `each` gets every line of it, and the last one is the whole. */
export async function lines<T>(path: string, body: unknown, each: (soFar: T) => void): Promise<void> {
  const ask = (): Promise<Response> => send("POST", path, body, { Accept: "application/x-ndjson" }, LONG_TIMEOUT_MS);
  let response = await ask();
  if (response.status === 401 && (await resume())) response = await ask();
  if (!response.ok || !response.body) throw await refused(response);
  let rest = "";
  for (let reader = response.body.pipeThrough(new TextDecoderStream()).getReader(), next = await reader.read(); !next.done; next = await reader.read()) {
    const whole = (rest + next.value).split("\n");
    rest = whole.pop() ?? "";
    for (const line of whole) each(JSON.parse(line) as T);
  }
}

export const get = async <T>(path: string): Promise<T> => (await call<T>("GET", path)).body;

export async function signIn(email: string, password: string, isNew: boolean, code: string): Promise<void> {
  access = null;
  if (isNew) {
    const made = await send("POST", "/auth/register", { email, password });
    if (!made.ok) throw await refused(made);
  }
  const response = await send("POST", "/auth/login", { email, password, code, cookie: true });
  if (!response.ok) throw await refused(response);
  keep((await response.json()) as TokenPair);
}

/** Follows an invitation, and signs in. */
export async function join(token: string, password: string): Promise<void> {
  const response = await send("POST", "/auth/join", { token, password, cookie: true });
  if (!response.ok) throw await refused(response);
  keep((await response.json()) as TokenPair);
}

export async function signOut(): Promise<void> {
  await send("POST", "/auth/logout").catch(() => undefined);
  access = null;
  expired.value = false;
  signedIn.value = false;
}
