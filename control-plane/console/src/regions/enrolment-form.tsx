// Creates an enrolment token and shows the commands to install an agent with it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { asTypedNumber } from "../api/typed-number";
import type { MadeEnrollmentToken } from "../api/types";
import { EnrolmentTokens } from "./enrolment-tokens";
import { Action, Field, type Problems, Rest, problemsOf } from "../parts/form";
import { TextField } from "../parts/inputs";
import { InstallInstructions } from "./install-instructions";

const SINGLE_AGENT_TOKEN_LIMITS = { uses: "1", expires_in: "1h", ephemeral: false };
const AUTOSCALING_TOKEN_LIMITS = { uses: "10000", expires_in: "365d", ephemeral: true };

interface EnrolmentFormProps {
  regions: string[];
  reload: () => void;
}

export function EnrolmentForm({ regions, reload }: EnrolmentFormProps): JSX.Element {
  const [region, setRegion] = useState("");
  const [isPrivate, setPrivate] = useState(false);
  const [limits, setLimits] = useState(SINGLE_AGENT_TOKEN_LIMITS);
  const [enrolment, setEnrolment] = useState<MadeEnrollmentToken | null>(null);
  const inputs = JSON.stringify([region, isPrivate, limits]);
  const [enrolmentInputs, setEnrolmentInputs] = useState("");
  const [problems, setProblems] = useState<Problems>({});

  const createToken = async (): Promise<void> => {
    try {
      const request = {
        region,
        ...(isPrivate ? { private: true } : {}),
        ...limits,
        uses: asTypedNumber(limits.uses),
      };
      setEnrolment(await answer(api.POST("/enrollment-tokens", { body: request })));
      setEnrolmentInputs(inputs);
      setProblems({});
      reload();
    } catch (error) {
      setProblems(problemsOf(error));
    }
  };

  const addRegion = async (): Promise<void> => {
    await api.POST("/regions", { body: { name: region, private: isPrivate } });
    reload();
  };

  return (
    <>
      <div class="inline">
        <Field label="Region" name="region" problems={problems}>
          <input
            list="regions"
            value={region}
            onInput={(event) => setRegion(event.currentTarget.value)}
          />
          <datalist id="regions">
            {regions.map((name) => (
              <option key={name} value={name} />
            ))}
          </datalist>
        </Field>
        <Action class="button main" act={createToken} disabled={region === ""}>
          Generate install command
        </Action>
        {region !== "" && !regions.includes(region) && (
          <Action act={addRegion}>Add region without an agent</Action>
        )}
      </div>
      <p class="hint">Choose a region, or enter a new name such as eu-west to create one.</p>
      <div class="columns">
        <label class="check-field">
          <input type="checkbox" checked={isPrivate} onChange={() => setPrivate(!isPrivate)} />{" "}
          Private region (only runs monitors that select it)
        </label>
        <label class="check-field">
          <input
            type="checkbox"
            checked={limits.ephemeral}
            onChange={() =>
              setLimits(limits.ephemeral ? SINGLE_AGENT_TOKEN_LIMITS : AUTOSCALING_TOKEN_LIMITS)
            }
          />{" "}
          Autoscaling (reusable token, and no alert when an agent shuts down)
        </label>
      </div>
      <details>
        <summary>Enrolment token limits</summary>
        <div class="inline">
          <TextField
            label="Number of agents"
            name="uses"
            problems={problems}
            value={limits.uses}
            change={(uses) => setLimits({ ...limits, uses })}
          />
          <TextField
            label="Valid for"
            name="expires_in"
            problems={problems}
            value={limits.expires_in}
            change={(expires_in) => setLimits({ ...limits, expires_in })}
          />
        </div>
      </details>
      <Rest problems={problems} shown={["region", "uses", "expires_in"]} />
      {/* A command for another region would enrol the agent in the wrong place. */}
      {enrolment && enrolmentInputs === inputs && <InstallInstructions enrolment={enrolment} />}
      <EnrolmentTokens key={enrolment?.token} />
    </>
  );
}
