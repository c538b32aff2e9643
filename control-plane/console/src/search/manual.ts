// The pages and sections of the manual, as Find searches them.
import { MANUAL, type ManualPage } from "../manual/pages";
import { type Entry, index } from "./rank";

/** Found by their titles alone, because they mention everything. */
const BACKGROUND = /^\/manual($|\/(development|benchmarks|upgrades))/;
const ABBREVIATIONS: Record<string, string[]> = {
  "single-sign-on": ["SSO", "OIDC", "OpenID Connect"],
  kubernetes: ["k8s"],
  commands: ["CLI"],
};

function entries(address: string, { title, headings, topics }: ManualPage): Entry[] {
  const file = address.slice(address.lastIndexOf("/") + 1);
  const page: Entry = {
    kind: "Manual",
    name: title,
    aliases: [file],
    keywords: ABBREVIATIONS[file],
    to: address,
  };
  if (BACKGROUND.test(address)) return [page];
  return [
    { ...page, topics },
    ...headings.map(
      ({ text, anchor }): Entry => ({
        kind: "Manual",
        name: text,
        note: title,
        isSection: true,
        to: `${address}#${anchor}`,
      }),
    ),
  ];
}

export const MANUAL_ENTRIES = [...MANUAL]
  .flatMap(([address, page]) => (page.isSignpost ? [] : entries(address, page)))
  .map(index);
