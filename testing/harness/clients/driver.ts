// Reads API requests from stdin, one JSON object per line. Sends each request through the generated
// TypeScript client. `__main__.py` copies this file next to the client, so that the imports
// resolve.
import { createInterface } from "node:readline";
import { client } from "./hyperverge/client.gen";
import * as sdk from "./hyperverge/sdk.gen";

interface Call {
  operation: keyof typeof sdk;
  /** The options need no real type here, because typescript_client.py type-checks each request. */
  options: never;
}
type Operation = (
  options: never,
) => Promise<{ data?: unknown; error?: unknown; response?: Response }>;

client.setConfig({ baseUrl: process.env.HYPERVERGE_URL, auth: process.env.HYPERVERGE_TOKEN });

for await (const line of createInterface({ input: process.stdin })) {
  const call: Call = JSON.parse(line);
  const operations: Record<Call["operation"], Operation> = sdk;
  const { data, error, response } = await operations[call.operation](call.options);
  console.log(JSON.stringify([response?.status, data ?? error]));
}
