// Maps files in docs/ to console paths.

/** Maps `guides/slos.md` to `/manual/guides/slos`, and a `README.md` to its directory. */
export const manualPath = (file: string): string =>
  `/manual/${file}`.replace(/(\/README)?\.md$/, "");
