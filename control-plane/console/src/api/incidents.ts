// The open incidents. They are loaded once for the navigation and the start page.
import { createContext } from "preact";
import { type Loaded, useLoad } from "./load";
import type { PageIncident } from "./types";

const MOST = 100;
const REFRESH_SECONDS = 5;

export const useOpenIncidents = (): Loaded<PageIncident> => useLoad("/incidents", { query: { state: "unresolved", limit: MOST } }, REFRESH_SECONDS);

export const OpenIncidents = createContext<Pick<Loaded<PageIncident>, "data" | "error">>({ data: undefined, error: "" });
