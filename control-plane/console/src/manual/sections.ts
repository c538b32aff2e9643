// Splits a rendered page of the manual into sections of plain text, for the search index.
import type { ManualPage } from "./render";

export interface Section {
  /** Empty for the text before the first heading. */
  heading: string;
  anchor: string;
  text: string;
  /** The names in inline code, such as `policy.quorum`, in lowercase. */
  identifiers: string[];
}

const HEADING_PATTERN = /<h[2-6] id="[^"]*">.*?<\/h[2-6]>/s;
const LINK_PATTERN = /<a href="\/ui([^"]*)">(.*?)<\/a>/gs;
const IDENTIFIER_PATTERN = /(?<!<pre [^>]*>)<code>([\w.-]+)/g;
const CHARACTER_BY_ENTITY: Record<string, string> = { amp: "&", lt: "<", gt: ">", quot: '"' };

/** The renderer escapes all text, so every `<` starts a tag. */
const toPlainText = (html: string): string =>
  html
    .replace(/<[^>]*>/g, "")
    .replace(/&(\w+);/g, (entity, name: string) => CHARACTER_BY_ENTITY[name] ?? entity)
    .replace(/\s+/g, " ")
    .trim();

/** Returns the page's links to other parts of the manual. */
export const findLinks = ({ html }: ManualPage): { to: string; text: string }[] =>
  [...html.matchAll(LINK_PATTERN)].map(([, to = "", text = ""]) => ({
    to,
    text: toPlainText(text),
  }));

export const splitSections = ({ headings, html }: ManualPage): Section[] =>
  html.split(HEADING_PATTERN).map((body, index) => ({
    heading: headings[index - 1]?.text ?? "",
    anchor: headings[index - 1]?.anchor ?? "",
    text: toPlainText(body),
    identifiers: [...body.matchAll(IDENTIFIER_PATTERN)].map(([, name = ""]) => name.toLowerCase()),
  }));
