// One button for each duration of a quick silence. The `s` key presses the first.
import type { JSX } from "preact";
import type { Team } from "../auth/teams";
import { Action } from "./form";

const SILENCE_DURATIONS_HOURS = [1, 4, 12, 24];

interface SilenceButtonsProps {
  team: Team;
  silence: (hours: number) => Promise<unknown>;
}

export const SilenceButtons = ({ team, silence }: SilenceButtonsProps): JSX.Element => (
  <>
    {SILENCE_DURATIONS_HOURS.map((hours, index) => (
      <Action
        key={hours}
        needs="editor"
        team={team}
        by={index === 0 ? "s" : undefined}
        act={() => silence(hours)}
      >
        <span class="unseen">Silence for </span>
        {hours}h
      </Action>
    ))}
  </>
);
