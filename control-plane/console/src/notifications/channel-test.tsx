// Sends a test notification and shows the result for each recipient.
import type { JSX } from "preact";
import { answer, api, byId } from "../api/client";
import type { ChannelTest, ChannelTestResult } from "../api/types";
import { BlockedReceiverHelp } from "../regions/egress-help";

export const sendTest = (id: string): Promise<ChannelTest> =>
  answer(api.POST("/channels/{id}/test", byId(id)));

interface ChannelTestResultsProps {
  name: string;
  test: ChannelTest;
}

export const ChannelTestResults = ({ name, test }: ChannelTestResultsProps): JSX.Element => (
  <div class="test-answers">
    <p role="status" class={test.accepted ? "" : "rule"}>
      {test.results.map((result) => describeResult(result, name)).join("; ")}
    </p>
    <BlockedReceiverHelp
      address={test.results.find((result) => !result.accepted)?.blocked_destination}
    />
  </div>
);

function describeResult(result: ChannelTestResult, channelName: string): string {
  const origin = result.region ? ` from ${result.region}` : "";
  const outcome = result.accepted ? "test delivered" : (result.error ?? "rejected");
  return `${result.recipient || channelName}${origin}: ${outcome}`;
}
