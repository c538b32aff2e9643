// Calls one operation of the generated client for each line of input. The campaign copies this file next to the client.
import { createInterface } from "node:readline";
import { client } from "./hyperverge/client.gen";
import * as sdk from "./hyperverge/sdk.gen";

interface Call {
  operation: keyof typeof sdk;
  /** The types of the options are checked by typescript_client.py. */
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
