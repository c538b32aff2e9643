// Lets the console import the Markdown of docs/: a page as its HTML, and with `?outline` as its title and headings.
import type { Plugin } from "vite";
import { render } from "./render.ts";

const PAGE = /^.*\/docs\/(.+\.md)(\?outline)?$/;
/** Text has no quotation marks after it is escaped, so only the pictures of the tree match. */
const PICTURE = /(?<=<img src=")([^":]+)(?=")/;

/** A module that imports the pictures, so that they become assets. */
function pageModule(html: string): string {
  const parts = html.split(PICTURE);
  const imports = parts.flatMap((part, at) =>
    at % 2 ? [`import picture${at} from ${JSON.stringify(`./${decodeURI(part)}`)};`] : [],
  );
  return `${imports.join("\n")}\nexport default ${parts.map((part, at) => (at % 2 ? `picture${at}` : JSON.stringify(part))).join(" + ")};`;
}

export const manual = (): Plugin => ({
  name: "manual",
  transform(text, id) {
    const [, file, isOutline] = PAGE.exec(id) ?? [];
    if (!file) return null;
    const { outline, html } = render(file, text);
    return {
      code: isOutline ? `export default ${JSON.stringify(outline)};` : pageModule(html),
      map: null,
      moduleType: "js",
    };
  },
});
