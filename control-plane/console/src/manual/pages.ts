// The manual's pages, keyed by path. Each page's HTML is loaded on demand.
import { BASE_PATH } from "../base";
import { manualPath } from "./path";
import type { PageOutline } from "./render";

export interface ManualPage extends PageOutline {
  html: () => Promise<string>;
}

const OUTLINES = import.meta.glob<PageOutline>("./**/*.md", {
  base: "../../../../docs",
  query: "?outline",
  import: "default",
  eager: true,
});

const HTML_LOADERS = import.meta.glob<string>("./**/*.md", {
  base: "../../../../docs",
  import: "default",
});

export const MANUAL_PAGES = new Map<string, ManualPage>();

for (const [file, loadHtml] of Object.entries(HTML_LOADERS)) {
  const html = async (): Promise<string> =>
    (await loadHtml()).replaceAll('href="/', `href="${BASE_PATH}/`);
  MANUAL_PAGES.set(manualPath(file.slice("./".length)), {
    ...(OUTLINES[file] as PageOutline),
    html,
  });
}
