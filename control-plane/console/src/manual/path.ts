// Where the console shows a page of docs/.

/** `guides/slos.md` is at `/manual/guides/slos`. The `README.md` of a folder has the folder's address. */
export const manualAddress = (file: string): string =>
  `/manual/${file}`.replace(/(\/README)?\.md$/, "");
