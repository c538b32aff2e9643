// Step 3 of the setup guide: add a channel and send a test notification.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { api, byId } from "../api/client";
import { useAll } from "../api/load";
import { hasRole } from "../api/me";
import type { ChannelTest, CreatedChannel } from "../api/types";
import { ChannelForm, SigningSecretNotice } from "../notifications/channel-form";
import { NAMES } from "../parts/channel-kinds";
import { ChannelTestResults, sendTest } from "../notifications/channel-test";
import { Action } from "../parts/form";
import { Nothing } from "../parts/page";
import { SetupStep } from "./step";

const REFRESH_SECONDS = 5;

interface ChannelStepProps {
  testResult: ChannelTest | null;
  setTestResult: (result: ChannelTest | null) => void;
}

export const ChannelStep = (props: ChannelStepProps): JSX.Element => (
  <SetupStep isDone={props.testResult?.accepted === true} title="Set up notifications">
    {hasRole("editor") ? (
      <FirstChannelSetup {...props} />
    ) : (
      <p>Ask an editor or admin to add a notification channel.</p>
    )}
  </SetupStep>
);

function FirstChannelSetup({ testResult, setTestResult }: ChannelStepProps): JSX.Element {
  const { data, error, reload } = useAll("/channels", REFRESH_SECONDS);
  const [createdChannel, setCreatedChannel] = useState<CreatedChannel>();
  const [isEditing, setEditing] = useState(false);
  const [isSending, setSending] = useState(false);

  // Look for a default channel. The first monitor has no channels of its own, so a default channel
  // receives its alerts.
  const channel = createdChannel
    ? (data?.find(({ id }) => id === createdChannel.id) ?? createdChannel)
    : data?.find((candidate) => candidate.default && candidate.enabled);

  const runTest = async (id: string): Promise<void> => {
    setTestResult(null);
    setSending(true);
    setTestResult(
      await sendTest(id).catch(({ message }: Error) => ({
        accepted: false,
        results: [{ recipient: "", accepted: false, error: message }],
      })),
    );
    setSending(false);
  };

  const handleCreated = (created?: CreatedChannel): void => {
    setCreatedChannel(created);
    reload();
    if (created) void runTest(created.id);
  };

  if (!data) {
    return (
      <Nothing error={error} loaded={false}>
        {" "}
      </Nothing>
    );
  }
  if (!channel) {
    return (
      <>
        <p>Choose where alerts go.</p>
        <ChannelForm isOnboarding close={handleCreated} />
      </>
    );
  }

  const deleteChannel = async (): Promise<void> => {
    await api.DELETE("/channels/{id}", byId(channel.id));
    setTestResult(null);
    handleCreated();
  };

  const handleEdited = (): void => {
    setEditing(false);
    reload();
  };

  return (
    <>
      <p>
        {testResult
          ? `The test notification ${testResult.accepted ? "was" : "could not be"} delivered to`
          : "Your channel is"}{" "}
        <b>{channel.name}</b> ({NAMES[channel.kind] ?? channel.kind}).
      </p>
      <SigningSecretNotice channel={createdChannel} />
      {isSending && <p role="status">Sending a test notification…</p>}
      {testResult && !testResult.accepted && (
        <ChannelTestResults name={channel.name} test={testResult} />
      )}
      {isEditing ? (
        <ChannelForm isOnboarding channel={channel} close={handleEdited} />
      ) : (
        !testResult?.accepted && (
          <div class="inline">
            <Action class="button main" act={() => runTest(channel.id)} disabled={isSending}>
              {testResult ? "Resend test" : "Send a test"}
            </Action>
            <button type="button" class="button" onClick={() => setEditing(true)}>
              Edit
            </button>
            {createdChannel && <Action act={deleteChannel}>Change channel type</Action>}
          </div>
        )
      )}
    </>
  );
}
