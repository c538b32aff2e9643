// A Vite plugin for importing the Markdown files in docs/. An import returns a `ManualPage`.
import type { Plugin } from "vite";
import { type ManualPage, renderPage } from "./render.ts";

const DOCS_MODULE_PATTERN = /^.*\/docs\/(.+\.md)$/;
/** Matches relative image paths. Code samples never match, because their quotes are escaped. */
const LOCAL_IMAGE_PATTERN = /(?<=<img src=")([^":]+)(?=")/;

/** Generates a module that imports the page's images, so that Vite bundles them as assets. */
function generatePageModule({ title, headings, html }: ManualPage): string {
  // Splitting on a capture group puts the image paths at the odd indexes.
  const parts = html.split(LOCAL_IMAGE_PATTERN);
  const imports = parts.flatMap((part, index) =>
    index % 2 ? [`import picture${index} from ${JSON.stringify(`./${decodeURI(part)}`)};`] : [],
  );
  const expressions = parts.map((part, index) =>
    index % 2 ? `picture${index}` : JSON.stringify(part),
  );
  const outline = JSON.stringify({ title, headings });
  return `${imports.join("\n")}\nexport default { ...${outline}, html: ${expressions.join(" + ")} };`;
}

export const manualPlugin = (): Plugin => ({
  name: "manual",
  transform(text, id) {
    const [, file] = DOCS_MODULE_PATTERN.exec(id) ?? [];
    if (!file) return null;

    return { code: generatePageModule(renderPage(file, text)), map: null, moduleType: "js" };
  },
});
