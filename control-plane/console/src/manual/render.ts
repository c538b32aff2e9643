// Renders Markdown from docs/ at build time, so that browsers don't need a Markdown library.
import Slugger from "github-slugger";
import MarkdownIt, { type Token } from "markdown-it";
import { manualPath } from "./path.ts";

export interface Heading {
  level: number;
  text: string;
  anchor: string;
}

export interface ManualPage {
  title: string;
  headings: Heading[];
  /** The page body, without its title. Internal links start with `/ui/`. */
  html: string;
}

const DOCS_ROOT = "/docs/";
/** Files in docs/ that the control plane already serves at another URL. */
const SERVED_FILE_URLS: Record<string, string> = { "/docs/openapi.json": "/api/v1/openapi.json" };
const FOCUSABLE_ATTRIBUTE = 'tabindex="0"';

const markdown = new MarkdownIt({ html: true });
const { escapeHtml } = markdown.utils;
const { rules } = markdown.renderer;

// Strip HTML comments and escape all other HTML.
rules.html_inline = (tokens, index) =>
  escapeHtml(tokens[index]?.content.replace(/<!--.*?-->/gs, "") ?? "");

rules.html_block = rules.html_inline;

rules.fence = (tokens, index) =>
  `<pre ${FOCUSABLE_ATTRIBUTE}><code>${escapeHtml(tokens[index]?.content ?? "")}</code></pre>\n`;

rules.code_block = rules.fence;
rules.table_open = () => `<div class="scrolls" ${FOCUSABLE_ATTRIBUTE}><table>`;
rules.table_close = () => "</table></div>\n";
rules.source_open = () => "";

rules.source_close = (tokens, index) =>
  ` (in the source: <code>${escapeHtml(tokens[index]?.content ?? "")}</code>)`;

const toPlainText = (inline: Token | undefined): string =>
  (inline?.children ?? [])
    .filter(({ type }) => type === "text" || type === "code_inline")
    .map(({ content }) => content)
    .join("");

/**
 * Rewrites a Markdown link so that it works in the console. The console can't open source files, so
 * a link to a source file becomes plain text with the file's path.
 */
function rewriteLink(openToken: Token, closeToken: Token, file: string): void {
  const url = new URL(String(openToken.attrGet("href")), `file://${DOCS_ROOT}${file}`);
  const path = decodeURIComponent(url.pathname);
  if (url.protocol !== "file:" || SERVED_FILE_URLS[path]) {
    openToken.attrs = [
      ["href", url.protocol === "file:" ? String(SERVED_FILE_URLS[path]) : url.href],
      ["target", "_blank"],
      ["rel", "noreferrer"],
    ];
  } else if (path.startsWith(DOCS_ROOT) && path.endsWith(".md")) {
    openToken.attrSet("href", `/ui${manualPath(path.slice(DOCS_ROOT.length))}${url.hash}`);
  } else {
    openToken.type = "source_open";
    closeToken.type = "source_close";
    closeToken.content = path.slice(1);
  }
}

function rewriteLinks(inline: Token[], file: string): void {
  let openToken: Token | undefined;
  for (const token of inline) {
    if (token.type === "link_open") openToken = token;
    if (token.type === "link_close" && openToken) rewriteLink(openToken, token, file);
  }
}

/** `file` is the page's path in docs/. */
export function renderPage(file: string, text: string): ManualPage {
  const tokens = markdown.parse(text, {});
  const slugger = new Slugger();
  const headings: Heading[] = [];
  for (const [index, token] of tokens.entries()) {
    rewriteLinks(token.children ?? [], file);

    // The Content Security Policy blocks inline styles, so align columns with a class.
    const style = token.attrGet("style");
    if (style) token.attrs = [["class", String(style).replace("text-align:", "aligned-")]];
    if (token.type !== "heading_open") continue;

    const headingText = toPlainText(tokens[index + 1]);
    const heading = {
      level: Number(token.tag.slice(1)),
      text: headingText,
      anchor: slugger.slug(headingText),
    };
    token.attrSet("id", heading.anchor);
    headings.push(heading);
  }

  const titleIndex = tokens.findIndex(({ tag }) => tag === "h1");
  if (titleIndex >= 0) tokens.splice(titleIndex, 3);

  return {
    title: headings.find(({ level }) => level === 1)?.text ?? file,
    headings: headings.filter(({ level }) => level > 1),
    html: markdown.renderer.render(tokens, markdown.options, {}),
  };
}
