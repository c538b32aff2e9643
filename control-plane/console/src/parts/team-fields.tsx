// Form fields for teams.
import type { JSX } from "preact";
import { me, usesTeams } from "../api/me";
import { type Team, isTeamEditor } from "../auth/teams";
import { SelectField } from "./inputs";
import { Picker, type FieldProps } from "./picker";

interface TeamFieldProps {
  value: Team;
  change: (team: string) => void;
  /** If true, the field includes an option to share the resource with all teams. */
  isShareable?: boolean;
}

/** Selects the team that owns a resource. The field is hidden until the organisation has a team. */
export function TeamField({ value, change, isShareable }: TeamFieldProps): JSX.Element | null {
  if (!usesTeams() && !value) return null;

  const { teams = [], all_teams = [] } = me.value ?? {};
  const options = isTeamEditor(me.value)
    ? teams
    : ["", ...(isShareable ? ["*"] : []), ...all_teams];

  return (
    <SelectField<string>
      label="Team"
      name="team"
      options={[...new Set([...options, value ?? ""])]}
      optionLabels={{ "": "None (editors only)", "*": "Shared with all teams" }}
      value={value ?? ""}
      change={change}
    />
  );
}

/** Selects the teams of a user or API token. */
export const TeamsPicker = (
  props: Pick<FieldProps, "value" | "change" | "problems">,
): JSX.Element => (
  <Picker
    {...props}
    allowCustom
    suggestNewFirst
    label="Teams"
    name="teams"
    placeholder="For example, payments"
    options={(me.value?.all_teams ?? []).map((value) => ({ value }))}
  />
);
