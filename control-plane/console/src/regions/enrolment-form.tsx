// Creates an enrolment token, and shows the commands that place an agent with it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import type { MadeEnrollmentToken } from "../api/types";
import { EnrolmentTokens } from "./enrolment-tokens";
import { Action, Field, type Problems, Rest, problemsOf } from "../parts/form";
import { TextField } from "../parts/inputs";
import { Install } from "./install-instructions";

const ONE_AGENT = { uses: "1", expires_in: "1h", ephemeral: false };
const AUTOSCALING = { uses: "10000", expires_in: "365d", ephemeral: true };

export function Enrol({ regions, reload }: { regions: string[]; reload: () => void }): JSX.Element {
  const [region, setRegion] = useState("");
  const [isPrivate, setPrivate] = useState(false);
  const [terms, setTerms] = useState(ONE_AGENT);
  const [made, setMade] = useState<MadeEnrollmentToken | null>(null);
  const [problems, setProblems] = useState<Problems>({});
  const make = async (): Promise<void> => {
    try {
      const wanted = {
        region,
        ...(isPrivate ? { private: true } : {}),
        ...terms,
        uses: Number(terms.uses) || 0,
      };
      setMade(await answer(api.POST("/enrollment-tokens", { body: wanted })));
      setProblems({});
      reload();
    } catch (refused) {
      setProblems(problemsOf(refused));
    }
  };
  const add = async (): Promise<void> => {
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
        <Action class="button main" act={make} disabled={region === ""}>
          Generate install command
        </Action>
        {region !== "" && !regions.includes(region) && (
          <Action act={add}>Add region without an agent</Action>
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
            checked={terms.ephemeral}
            onChange={() => setTerms(terms.ephemeral ? ONE_AGENT : AUTOSCALING)}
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
            value={terms.uses}
            change={(uses) => setTerms({ ...terms, uses })}
          />
          <TextField
            label="Valid for"
            name="expires_in"
            problems={problems}
            value={terms.expires_in}
            change={(expires_in) => setTerms({ ...terms, expires_in })}
          />
        </div>
      </details>
      <Rest problems={problems} shown={["region", "uses", "expires_in"]} />
      {made && <Install made={made} />}
      <EnrolmentTokens key={made?.token} />
    </>
  );
}
