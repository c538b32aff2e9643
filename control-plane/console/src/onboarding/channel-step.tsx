// The last step: a test message has arrived.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useAll } from "../api/load";
import { may } from "../api/me";
import type { ChannelTest, CreatedChannel } from "../api/types";
import { ChannelForm, NewSecret } from "../notifications/channel-form";
import { NAMES } from "../parts/channel-kinds";
import { TestAnswers, sendTest } from "../notifications/channel-test";
import { Action } from "../parts/form";
import { Nothing } from "../parts/page";
import { Step } from "./step";

const REFRESH_SECONDS = 5;

interface ChannelStepProps {
  tested: ChannelTest | null;
  setTested: (test: ChannelTest | null) => void;
}

export const ChannelStep = (props: ChannelStepProps): JSX.Element => (
  <Step isDone={props.tested?.accepted === true} title="Set up notifications">
    {may("editor") ? (
      <FirstChannel {...props} />
    ) : (
      <p>Ask an editor or admin to add a notification channel.</p>
    )}
  </Step>
);

function FirstChannel({ tested, setTested }: ChannelStepProps): JSX.Element {
  const { data, error, reload } = useAll("/channels", REFRESH_SECONDS);
  const [made, setMade] = useState<CreatedChannel>();
  const [isEditing, setEditing] = useState(false);
  const [isSending, setSending] = useState(false);
  // Only a default channel gets the alerts of a monitor that names none.
  const channel = made
    ? (data?.find(({ id }) => id === made.id) ?? made)
    : data?.find((one) => one.default && one.enabled);
  const test = async (id: string): Promise<void> => {
    setTested(null);
    setSending(true);
    setTested(
      await sendTest(id).catch(({ message }: Error) => ({
        accepted: false,
        results: [{ recipient: "", accepted: false, error: message }],
      })),
    );
    setSending(false);
  };
  const added = (one?: CreatedChannel): void => {
    setMade(one);
    reload();
    if (one) void test(one.id);
  };
  if (!data)
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  if (!channel)
    return (
      <>
        <p>Choose where alerts go.</p>
        <ChannelForm isFirst close={added} />
      </>
    );
  const discard = async (): Promise<void> => {
    await api.DELETE("/channels/{id}", byId(channel.id));
    setTested(null);
    added();
  };
  const edited = (): void => {
    setEditing(false);
    reload();
  };
  return (
    <>
      <p>
        {tested
          ? `The test notification ${tested.accepted ? "was" : "could not be"} delivered to`
          : "Your channel is"}{" "}
        <b>{channel.name}</b> ({NAMES[channel.kind] ?? channel.kind}).
      </p>
      <NewSecret of={made} />
      {isSending && <p role="status">Sending a test notification…</p>}
      {tested && !tested.accepted && <TestAnswers name={channel.name} test={tested} />}
      {isEditing ? (
        <ChannelForm isFirst channel={channel} close={edited} />
      ) : (
        !tested?.accepted && (
          <div class="inline">
            <Action class="button main" act={() => test(channel.id)} disabled={isSending}>
              {tested ? "Resend test" : "Send a test"}
            </Action>
            <button type="button" class="button" onClick={() => setEditing(true)}>
              Edit
            </button>
            {made && <Action act={discard}>Change channel type</Action>}
          </div>
        )
      )}
    </>
  );
}
