// What the import page collects, and the request that it makes of it.
import type { ImportFile, ImportFormat, ImportRequest } from "../api/types";

const MAX_MIB = 24;

/** What belongs to one format. Lists are texts with an entry in each line. */
export const NO_OPTIONS = {
  urls: "",
  environments: [] as File[],
  baseUrl: "",
  prefix: "",
  values: [] as { name: string; value: string }[],
  tags: "",
  paths: "",
  operations: "",
  exclude: "",
  credentials: "",
  checksFormats: true,
  checksContentType: true,
  hasAllMethods: false,
  allowedWrites: [] as string[],
  /** The values that a preview asked for, by name. Empty values aren't sent. */
  requestedValues: new Map<string, string>(),
};

export type ImportDraft = typeof NO_OPTIONS & {
  format: ImportFormat;
  files: File[];
  variables: Record<string, string>;
};

const lines = (text: string): string[] =>
  text
    .split("\n")
    .map((line) => line.trim())
    .filter(Boolean);

export function optionsOf(draft: ImportDraft): Partial<ImportRequest> {
  const requested = [...draft.requestedValues].filter(([, value]) => value);
  const added = draft.values
    .filter(({ name, value }) => name || value)
    .map(({ name, value }) => [name.trim(), value] as const);
  const shared = {
    prefix: draft.prefix.trim() || null,
    values: Object.fromEntries([...requested, ...added]),
    exclude: lines(draft.exclude),
  };
  if (draft.format === "postman")
    return { ...shared, all_methods: draft.hasAllMethods, allow_writes: draft.allowedWrites };
  if (draft.format !== "openapi") return {};
  return {
    ...shared,
    base_url: draft.baseUrl.trim() || null,
    tags: lines(draft.tags),
    paths: lines(draft.paths),
    operations: lines(draft.operations),
    credentials: draft.credentials.trim() || null,
    no_formats: !draft.checksFormats,
    no_content_type: !draft.checksContentType,
  };
}

export function filesOf({ format, files, environments, urls }: ImportDraft): File[] {
  const all = urls.trim() ? [new File([urls], "pasted.txt")] : [...files, ...environments];
  if (all.length === environments.length)
    throw new Error(format === "urls" ? "Choose a file, or paste URLs." : "Choose a file.");
  if (all.reduce((sum, file) => sum + file.size, 0) >= MAX_MIB * 2 ** 20)
    throw new Error(
      `Uploads must be smaller than ${MAX_MIB} MiB. Use "hyperverge import" for larger files.`,
    );
  return all;
}

const encode = (file: File): Promise<ImportFile> =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () =>
      resolve({ name: file.name, content: String(reader.result).split(",")[1] ?? "" });
    reader.onerror = () => reject(new Error(`${file.name} could not be read. Choose it again.`));
    reader.readAsDataURL(file);
  });

export const requestOf = async (draft: ImportDraft): Promise<ImportRequest> => ({
  format: draft.format,
  files: await Promise.all(filesOf(draft).map(encode)),
  variables: draft.variables,
  ...optionsOf(draft),
});
