// Maps files in docs/ to console paths.

/** Maps `guides/slos.md` to `/manual/guides/slos`. A `README.md` maps to its directory. */
export const manualPath = (file: string): string =>
  `/manual/${file}`.replace(/(\/README)?\.md$/, "");
