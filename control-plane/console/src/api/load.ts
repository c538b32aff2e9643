// Data of a page: loaded when it opens, after every write, and again now and then.
import { effect } from "@preact/signals";
import type { ClientPathsWithMethod, MethodResponse } from "openapi-fetch";
import { createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import { type ApiPaths, answer, api, writeCount } from "./client";

/** The most that the API lists at once. */
const PAGE_SIZE = 200;
const MAX_PAGES = 50;
/** Lets a series of writes cause one reload. */
const RELOAD_AFTER_WRITE_MS = 200;

type Path = ClientPathsWithMethod<typeof api, "get">;
export type Params<P extends Path> = ApiPaths[P]["get"]["parameters"];
type Data<P extends Path> = MethodResponse<typeof api, "get", P>;
type Item<P extends Path> = Data<P> extends { items: (infer T)[] } ? T : never;

/** The live state of what a page shows. When it changes, all parts load again, so that none contradicts another. */
export const Subject = createContext("");

export interface Loaded<T> {
  data: T | undefined;
  /** Whether `data` was read after the last change of the `Subject`. Only then may a part say that there is nothing. */
  isCurrent: boolean;
  error: string;
  reload: () => void;
}

/** Calls `read` when `key` or the `Subject` changes, and again every `seconds`. Without a key it waits. With `followsWrites`, it also calls `read` after any write. */
export function useRead<T>(key: string | null, read: () => Promise<T>, seconds = 0, followsWrites = seconds > 0): Loaded<T> {
  const subject = useContext(Subject);
  const [state, setState] = useState<{ key: string | null; subject?: string; data?: T; error: string }>({ key: null, error: "" });
  const asked = useRef(0);
  const seenWrites = useRef(0);
  const load = useRef(async () => {});
  load.current = async () => {
    if (key === null) return;
    seenWrites.current = writeCount.peek();
    asked.current += 1;
    const mine = asked.current;
    try {
      const data = await read();
      if (mine === asked.current) setState({ key, subject, data, error: "" });
    } catch (error) {
      if (mine === asked.current) setState((before) => ({ key, data: before.key === key ? before.data : undefined, error: (error as Error).message }));
    }
  };
  useEffect(() => {
    if (key === null) return undefined;
    void load.current();
    if (seconds === 0) return undefined;
    const timer = window.setInterval(() => document.hidden || void load.current(), seconds * 1000);
    return () => window.clearInterval(timer);
  }, [key, subject, seconds]);
  useEffect(() => {
    if (!followsWrites) return undefined;
    return effect(() => {
      const count = writeCount.value;
      const timer = window.setTimeout(() => count > seenWrites.current && void load.current(), RELOAD_AFTER_WRITE_MS);
      return () => window.clearTimeout(timer);
    });
  }, [followsWrites]);
  const reload = (): void => void load.current();
  // What belongs to another key is not shown.
  if (state.key !== key) return { data: undefined, isCurrent: false, error: "", reload };
  return { data: state.data, isCurrent: state.subject === subject, error: state.error, reload };
}

// The compiler cannot match parameters to a path that is still generic. The callers' signatures do that.
const get = <T>(path: Path, params: unknown): Promise<T> => answer(api.GET(path as never, { params } as never)) as Promise<T>;

/** Loads `path`, and again every `seconds`. It waits while `params` is null. */
export function useLoad<P extends Path>(path: P, params?: Params<P> | null, seconds = 0): Loaded<Data<P>> {
  return useRead(params === null ? null : JSON.stringify([path, params]), () => get<Data<P>>(path, params), seconds, true);
}

/** The items of all pages of a list. */
export async function all<P extends Path>(path: P, query?: Params<P>["query"], pathParams?: Params<P>["path"]): Promise<Item<P>[]> {
  const items: Item<P>[] = [];
  let cursor: string | undefined;
  for (let count = 0; count < MAX_PAGES; count += 1) {
    const page = await get<{ items: Item<P>[]; next_cursor?: string | null }>(path, { path: pathParams, query: { ...(query as object), limit: PAGE_SIZE, cursor } });
    items.push(...page.items);
    if (!page.next_cursor) return items;
    cursor = page.next_cursor;
  }
  throw new Error(`This list is too long to display (more than ${items.length} items). Use the CLI instead.`);
}

/** Loads `all` items, and again every `seconds`. */
export const useAll = <P extends Path>(path: P, seconds = 0): Loaded<Item<P>[]> => useRead(path, () => all(path), seconds, true);
