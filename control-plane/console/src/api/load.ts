// Data of a page: loaded when it opens, and again now and then.
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { get } from "./client";

export interface Loaded<T> {
  data: T | undefined;
  error: string;
  reload: () => void;
}

/** Loads `path`, and again every `seconds`. Without a path it waits. `read` must be the same function in each render. */
export function useLoad<T>(path: string | null, seconds = 0, read: (path: string) => Promise<T> = get): Loaded<T> {
  const [state, setState] = useState<{ path: string | null; data?: T; error: string }>({ path: null, error: "" });
  const asked = useRef(0);
  const load = useCallback(async () => {
    if (path === null) return;
    asked.current += 1;
    const mine = asked.current;
    try {
      const data = await read(path);
      if (mine === asked.current) setState({ path, data, error: "" });
    } catch (error) {
      if (mine === asked.current) setState((before) => ({ ...before, path, error: (error as Error).message }));
    }
  }, [path, read]);
  useEffect(() => {
    void load();
    if (seconds === 0) return undefined;
    const timer = window.setInterval(() => document.hidden || void load(), seconds * 1000);
    return () => window.clearInterval(timer);
  }, [load, seconds]);
  // What belongs to another path is not shown.
  return { data: state.path === path ? state.data : undefined, error: state.path === path ? state.error : "", reload: () => void load() };
}
