// A Vite plugin for importing the Markdown files in docs/. An import returns the page's HTML. With
// the `?outline` suffix, it returns the page's outline instead.
import type { Plugin } from "vite";
import { renderPage } from "./render.ts";

const DOCS_MODULE_PATTERN = /^.*\/docs\/(.+\.md)(\?outline)?$/;
/** Matches relative image paths. Code samples never match, because their quotes are escaped. */
const LOCAL_IMAGE_PATTERN = /(?<=<img src=")([^":]+)(?=")/;

/** Generates a module that imports the page's images, so that Vite bundles them as assets. */
function generatePageModule(html: string): string {
  // Splitting on a capture group puts the image paths at the odd indexes.
  const parts = html.split(LOCAL_IMAGE_PATTERN);
  const imports = parts.flatMap((part, index) =>
    index % 2 ? [`import picture${index} from ${JSON.stringify(`./${decodeURI(part)}`)};`] : [],
  );
  const expressions = parts.map((part, index) =>
    index % 2 ? `picture${index}` : JSON.stringify(part),
  );
  return `${imports.join("\n")}\nexport default ${expressions.join(" + ")};`;
}

export const manualPlugin = (): Plugin => ({
  name: "manual",
  transform(text, id) {
    const [, file, isOutline] = DOCS_MODULE_PATTERN.exec(id) ?? [];
    if (!file) return null;

    const { outline, html } = renderPage(file, text);

    return {
      code: isOutline ? `export default ${JSON.stringify(outline)};` : generatePageModule(html),
      map: null,
      moduleType: "js",
    };
  },
});
