// The pages of the manual, by their address. The text of each loads when it is shown.
import { BASE_PATH } from "../base";
import { manualAddress } from "./path";
import type { Outline } from "./render";

export interface ManualPage extends Outline {
  html: () => Promise<string>;
}

const OUTLINES = import.meta.glob<Outline>("./**/*.md", {
  base: "../../../../docs",
  query: "?outline",
  import: "default",
  eager: true,
});
const TEXTS = import.meta.glob<string>("./**/*.md", {
  base: "../../../../docs",
  import: "default",
});

export const MANUAL = new Map<string, ManualPage>();
for (const [file, text] of Object.entries(TEXTS)) {
  const html = async (): Promise<string> =>
    (await text()).replaceAll('href="/', `href="${BASE_PATH}/`);
  MANUAL.set(manualAddress(file.slice("./".length)), { ...(OUTLINES[file] as Outline), html });
}
