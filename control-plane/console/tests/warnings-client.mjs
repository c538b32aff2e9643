// Each `runnerImport` has its own module instances, so the test loads these two modules together.
export { api } from "../src/api/client.ts";
export { warnings } from "../src/api/warnings.ts";
