// The "My teams" filter. It stores the team names in the URL, so that a shared link shows the same
// results to every user.
import type { JSX } from "preact";
import { me } from "../api/me";
import { narrow, query } from "../routes";
import { Tabs } from "./form";

export function TeamFilter(): JSX.Element | null {
  const ownTeams = me.value?.teams?.join() ?? "";
  const selected = query.value.get("team") ?? "";
  const options: [string, string][] = [["", "All teams"]];
  if (ownTeams) options.push([ownTeams, "My teams"]);
  if (selected && selected !== ownTeams) options.push([selected, selected]);

  return options.length > 1 ? (
    <Tabs
      label="Teams"
      value={selected}
      options={options}
      choose={(team) => narrow({ team, cursor: null })}
    />
  ) : null;
}
