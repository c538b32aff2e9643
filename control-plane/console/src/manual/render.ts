// Turns a page of docs/ into HTML. It runs during the build, so no browser loads the Markdown library.
import Slugger from "github-slugger";
import MarkdownIt, { type Token } from "markdown-it";
import { manualAddress } from "./path.ts";

export interface Heading {
  level: number;
  text: string;
  anchor: string;
}

export interface Outline {
  title: string;
  headings: Heading[];
  /** The words that the page repeats, most frequent first. */
  topics: string;
  /** The page only says where its text has moved. */
  isSignpost: boolean;
}

export interface Rendered {
  outline: Outline;
  /** Without the title. An address in the console starts with `/ui/`, and a picture keeps the `src` of its Markdown. */
  html: string;
}

const DOCS = "/docs/";
/** Files of docs/ that the control plane serves already. */
const SERVED: Record<string, string> = { "/docs/openapi.json": "/api/v1/openapi.json" };
const SCROLLS = 'tabindex="0"';

const TOPIC = /[a-z][a-z0-9_]{3,}/g;
/** A word is a topic when it occurs this often. */
const TOPIC_FROM = 2;
const MAX_TOPICS = 80;

const markdown = new MarkdownIt({ html: true });
const { escapeHtml } = markdown.utils;
const { rules } = markdown.renderer;
// Comments disappear, and other HTML stays text.
rules.html_inline = (tokens, at) =>
  escapeHtml(tokens[at]?.content.replace(/<!--.*?-->/gs, "") ?? "");
rules.html_block = rules.html_inline;
rules.fence = (tokens, at) =>
  `<pre ${SCROLLS}><code>${escapeHtml(tokens[at]?.content ?? "")}</code></pre>\n`;
rules.code_block = rules.fence;
rules.table_open = () => `<div class="scrolls" ${SCROLLS}><table>`;
rules.table_close = () => "</table></div>\n";
rules.source_open = () => "";
rules.source_close = (tokens, at) =>
  ` (in the source: <code>${escapeHtml(tokens[at]?.content ?? "")}</code>)`;

const plainText = (inline: Token | undefined): string =>
  (inline?.children ?? [])
    .filter(({ type }) => type === "text" || type === "code_inline")
    .map(({ content }) => content)
    .join("");

function topicsOf(tokens: Token[]): string {
  const counts = new Map<string, number>();
  for (const word of tokens.map(plainText).join(" ").toLowerCase().match(TOPIC) ?? [])
    counts.set(word, (counts.get(word) ?? 0) + 1);
  return [...counts]
    .filter(([, count]) => count >= TOPIC_FROM)
    .sort((a, b) => b[1] - a[1])
    .slice(0, MAX_TOPICS)
    .map(([word]) => word)
    .join(" ");
}

/** Points a link to the console. A file that the program does not contain is named instead. */
function relink(open: Token, close: Token, file: string): void {
  const url = new URL(String(open.attrGet("href")), `file://${DOCS}${file}`);
  const path = decodeURIComponent(url.pathname);
  if (url.protocol !== "file:" || SERVED[path]) {
    open.attrs = [
      ["href", url.protocol === "file:" ? String(SERVED[path]) : url.href],
      ["target", "_blank"],
      ["rel", "noreferrer"],
    ];
  } else if (path.startsWith(DOCS) && path.endsWith(".md")) {
    open.attrSet("href", `/ui${manualAddress(path.slice(DOCS.length))}${url.hash}`);
  } else {
    open.type = "source_open";
    close.type = "source_close";
    close.content = path.slice(1);
  }
}

function relinkAll(inline: Token[], file: string): void {
  let open: Token | undefined;
  for (const token of inline) {
    if (token.type === "link_open") open = token;
    if (token.type === "link_close" && open) relink(open, token, file);
  }
}

/** `file` is the page's path in docs/. */
export function render(file: string, text: string): Rendered {
  const tokens = markdown.parse(text, {});
  const slugger = new Slugger();
  const headings: Heading[] = [];
  for (const [at, token] of tokens.entries()) {
    relinkAll(token.children ?? [], file);
    // The content policy forbids the style that aligns a column.
    const style = token.attrGet("style");
    if (style) token.attrs = [["class", String(style).replace("text-align:", "aligned-")]];
    if (token.type !== "heading_open") continue;
    const words = plainText(tokens[at + 1]);
    const heading = { level: Number(token.tag.slice(1)), text: words, anchor: slugger.slug(words) };
    token.attrSet("id", heading.anchor);
    headings.push(heading);
  }
  const titleAt = tokens.findIndex(({ tag }) => tag === "h1");
  if (titleAt >= 0) tokens.splice(titleAt, 3);
  const title = headings.find(({ level }) => level === 1)?.text ?? file;
  const isSignpost = tokens.filter(({ level, nesting }) => level === 0 && nesting >= 0).length <= 1;
  const outline = {
    title,
    headings: headings.filter(({ level }) => level > 1),
    topics: topicsOf(tokens),
    isSignpost,
  };
  return { outline, html: markdown.renderer.render(tokens, markdown.options, {}) };
}
