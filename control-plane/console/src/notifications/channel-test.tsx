// A test message, and what each recipient answered.
import type { JSX } from "preact";
import { answer, api, byId } from "../api/client";
import type { ChannelTest } from "../api/types";
import { AllowReceiver } from "../regions/egress-help";

export const sendTest = (id: string): Promise<ChannelTest> =>
  answer(api.POST("/channels/{id}/test", byId(id)));

export const TestAnswers = ({ name, test }: { name: string; test: ChannelTest }): JSX.Element => (
  <div class="test-answers">
    <p role="status" class={test.accepted ? "" : "rule"}>
      {test.results
        .map(
          (one) =>
            `${one.recipient || name}${one.region ? ` from ${one.region}` : ""}: ${one.accepted ? "test delivered" : (one.error ?? "rejected")}`,
        )
        .join("; ")}
    </p>
    <AllowReceiver address={test.results.find((one) => !one.accepted)?.blocked_destination} />
  </div>
);
