// What typed text means in a picker.

export interface Option {
  value: string;
  /** Shown beside the value, and searched too. */
  note?: string;
}

/** The API reads `My Website` as `my-website`. */
export const slug = (text: string): string =>
  text
    .toLowerCase()
    .split(/[\s._-]+/)
    .filter(Boolean)
    .join("-");

/** The option that `text` names, in whatever case. */
export const named = (options: readonly Option[], text: string): Option | undefined =>
  options.find(({ value }) => value === text) ??
  options.find(({ value }) => value.toLowerCase() === text.toLowerCase());

/** The options that contain every word of `text`. The one that it names comes first, and those found by their note last. */
export function matching(options: readonly Option[], text: string): Option[] {
  const words = text.toLowerCase().split(/[\s=-]+/);
  const exact = named(options, text);
  const others = options.filter(
    (option) =>
      option !== exact &&
      words.every((word) => `${option.value} ${option.note ?? ""}`.toLowerCase().includes(word)),
  );
  const rank = ({ value }: Option): number =>
    value.toLowerCase().startsWith(text.toLowerCase())
      ? 0
      : words.every((word) => value.toLowerCase().includes(word))
        ? 1
        : 2;
  others.sort((a, b) => rank(a) - rank(b));
  return exact ? [exact, ...others] : others;
}

export const labelTexts = (labels: Record<string, string>): string[] =>
  Object.entries(labels).map((pair) => pair.join(":"));

/** Reads `name:value` or `name=value`. */
export function labelPair(text: string): [string, string] {
  const [name = "", value = ""] = text.split(/[:=](.*)/s).map((word) => word.trim());
  return [name, value];
}

/** A bare word means `word:yes`, as in imported tags. */
export const wholeLabel = (text: string): string => (/[:=]/.test(text) ? text : `${text}:yes`);

/** Why `text` cannot join the labels in `chosen`. */
export function labelProblem(text: string, chosen: string[]): string | undefined {
  const [name, value] = labelPair(text);
  if (!name || !value)
    return `"${text}" is not a valid label. Use key:value, such as team:payments.`;
  const other = chosen.find((label) => labelPair(label)[0] === name);
  return other && `The label "${name}" can have only one value. Remove ${other} first.`;
}

/** Whether `labels` has all of `wanted`, in which `*` stands for any value. */
export const hasLabels = (
  labels: Record<string, string>,
  wanted: Record<string, string>,
): boolean =>
  Object.entries(wanted).every(
    ([name, value]) => Object.hasOwn(labels, name) && (value === "*" || labels[name] === value),
  );

/** The addresses in a list, also as mail programs write it: `"Lee, Ann" <ann@example.com>; bob@example.com`. */
export const mailAddresses = (text: string): string[] =>
  text
    .replace(/"[^"]*"(?=\s*<)/g, "")
    .split(/[,;\n]/)
    .flatMap((entry) => {
      const words = entry.split(/[\s<>]+/).filter(Boolean);
      // Without brackets, every word is meant as an address, and the API refuses a wrong one.
      return /<.*@.*>/.test(entry) ? words.filter((word) => word.includes("@")) : words;
    });
