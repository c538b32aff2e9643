// The import form's state, and its conversion into an API request.
import type { ImportFile, ImportFormat, ImportRequest } from "../api/types";

const MAX_UPLOAD_MIB = 24;

/** Format-specific options. Lists such as `tags` are strings with one entry per line. */
export const DEFAULT_IMPORT_OPTIONS = {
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
  /**
   * The import preview can report missing parameters. This maps the name of each missing parameter
   * to the value that the user entered.
   */
  requestedValues: new Map<string, string>(),
};

export type ImportDraft = typeof DEFAULT_IMPORT_OPTIONS & {
  format: ImportFormat | "auto";
  /** Whether the API chose `format`. Other files then need another detection. */
  isDetected?: boolean;
  files: File[];
  variables: Record<string, string>;
};

const splitLines = (text: string): string[] =>
  text
    .split("\n")
    .map((line) => line.trim())
    .filter(Boolean);

export function toRequestOptions(draft: ImportDraft): Partial<ImportRequest> {
  const requestedEntries = [...draft.requestedValues].filter(([, value]) => value);
  const addedEntries = draft.values
    .filter(({ name, value }) => name || value)
    .map(({ name, value }) => [name.trim(), value] as const);
  const commonOptions = {
    prefix: draft.prefix.trim() || null,
    values: Object.fromEntries([...requestedEntries, ...addedEntries]),
    exclude: splitLines(draft.exclude),
  };
  if (draft.format === "postman") {
    return {
      ...commonOptions,
      all_methods: draft.hasAllMethods,
      allow_writes: draft.allowedWrites,
    };
  }
  if (draft.format !== "openapi") return {};

  return {
    ...commonOptions,
    base_url: draft.baseUrl.trim() || null,
    tags: splitLines(draft.tags),
    paths: splitLines(draft.paths),
    operations: splitLines(draft.operations),
    credentials: draft.credentials.trim() || null,
    no_formats: !draft.checksFormats,
    no_content_type: !draft.checksContentType,
  };
}

export function filesToUpload({ format, files, environments, urls }: ImportDraft): File[] {
  const uploads = urls.trim() ? [new File([urls], "pasted.txt")] : [...files, ...environments];
  if (uploads.length === environments.length) {
    throw new Error(format === "urls" ? "Choose a file, or paste URLs." : "Choose a file.");
  }
  if (uploads.reduce((sum, file) => sum + file.size, 0) >= MAX_UPLOAD_MIB * 2 ** 20) {
    throw new Error(
      `Uploads must be smaller than ${MAX_UPLOAD_MIB} MiB. Use "hyperverge import" for larger files.`,
    );
  }
  return uploads;
}

const encodeFile = (file: File): Promise<ImportFile> =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () =>
      resolve({ name: file.name, content: String(reader.result).split(",")[1] ?? "" });
    reader.onerror = () => reject(new Error(`${file.name} could not be read. Choose it again.`));
    reader.readAsDataURL(file);
  });

export const buildImportRequest = async (draft: ImportDraft): Promise<ImportRequest> => ({
  format: draft.format === "auto" ? undefined : draft.format,
  files: await Promise.all(filesToUpload(draft).map(encodeFile)),
  variables: draft.variables,
  ...toRequestOptions(draft),
});
