// The manual's pages, keyed by path. They form one chunk, which the viewer and the search share.
import { manualPath } from "./path";
import type { ManualPage } from "./render";

const PAGES_BY_FILE = import.meta.glob<ManualPage>("./**/*.md", {
  base: "../../../../docs",
  import: "default",
  eager: true,
});

export const MANUAL_PAGES = new Map(
  Object.entries(PAGES_BY_FILE).map(([file, page]) => [manualPath(file.slice("./".length)), page]),
);
