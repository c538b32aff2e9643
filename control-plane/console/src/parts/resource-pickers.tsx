// Pickers of monitors, labels, channels and regions, and the monitors that a choice matches.
import { computed } from "@preact/signals";
import { TriangleAlert } from "lucide-preact";
import type { JSX } from "preact";
import { live } from "../api/board";
import { useAll } from "../api/load";
import { mayUse } from "../api/me";
import {
  type Option,
  hasLabels,
  labelPair,
  labelProblem,
  labelTexts,
  slug,
  wholeLabel,
} from "./picker-input";
import { channelTeam } from "../auth/teams";
import { plural } from "../time";
import { Picker, type PickerProps } from "./picker";

const MAX_NAMED = 8;
const RELOAD_SECONDS = 15;

const allMonitors = computed(() =>
  [...(live.value?.items.values() ?? [])].sort((a, b) => (a.name < b.name ? -1 : 1)),
);
const allLabels = computed(() =>
  [
    ...Map.groupBy(
      allMonitors.value.flatMap(({ labels }) => labelTexts(labels)),
      String,
    ),
  ]
    .map(([value, uses]) => ({ value, note: plural(uses.length, "monitor") }))
    .sort((a, b) => a.value.localeCompare(b.value)),
);

const nameProblem = (name: string): string | undefined =>
  /^([a-z0-9-]+|\*)$/.test(name)
    ? undefined
    : `"${name}" is not a valid name. Use only letters, digits and hyphens.`;

interface NamesProps extends PickerProps {
  noun: string;
  /** Absent until they are loaded. Any name is taken meanwhile. */
  options: Option[] | undefined;
  free?: boolean;
}

function NamePicker({ noun, options, free, ...props }: NamesProps): JSX.Element {
  const missing = props.value.filter(
    (name) => name !== "*" && options?.every(({ value }) => value !== name),
  );
  const warning =
    missing.length > 0 ? `No ${noun} named ${missing.join(" or ")} was found.` : undefined;
  return (
    <Picker
      {...props}
      options={options ?? []}
      free={free || !options}
      normalise={slug}
      refuse={nameProblem}
      warning={warning}
    />
  );
}

/** With `isOwn`, a team editor is only offered the monitors of their teams. */
export function MonitorPicker({
  without = [],
  isOwn,
  ...props
}: PickerProps & { free?: boolean; isOwn?: boolean; without?: string[] }): JSX.Element {
  const offered = allMonitors.value.filter(
    ({ name, labels }) => !isOwn || mayUse(labels.team) || props.value.includes(name),
  );
  const options = offered
    .filter(({ name }) => !without.includes(name))
    .map(({ name, title, target }) => ({ value: name, note: title ?? target }));
  return <NamePicker {...props} noun="monitor" options={live.value ? options : undefined} />;
}

export function ChannelPicker(props: PickerProps): JSX.Element {
  const channels = useAll("/channels", RELOAD_SECONDS).data?.filter(
    (channel) => mayUse(channelTeam(channel) ?? "*") || props.value.includes(channel.name),
  );
  const options = channels?.map(({ name, kind, enabled }) => ({
    value: name,
    note: enabled ? kind.replace("_", " ") : "disabled",
  }));
  return <NamePicker {...props} noun="channel" options={options} />;
}

export function RegionPicker(props: PickerProps): JSX.Element {
  const regions = useAll("/regions", RELOAD_SECONDS).data?.filter(
    (region) => !region.private || mayUse(region.team),
  );
  const options = regions?.map((region) => ({
    value: region.name,
    note: `${region.private ? "private, " : ""}${plural(region.agents, "agent")}`,
  }));
  return <NamePicker {...props} noun="region" options={options} />;
}

/** With `sets`, it gives labels to monitors, and so takes a bare word too. */
export function LabelPicker({
  value,
  change,
  sets,
  ...props
}: PickerProps<Record<string, string>> & { sets?: boolean }): JSX.Element {
  const whole = sets ? wholeLabel : String;
  // The name of a stored label may contain a colon, so its text is not read again.
  const pairOf = (text: string): [string, string] =>
    [value, ...allMonitors.value.map(({ labels }) => labels)]
      .flatMap((labels) => Object.entries(labels))
      .find((pair) => pair.join(":") === text) ?? labelPair(whole(text));
  return (
    <Picker
      {...props}
      free
      creates={sets}
      options={allLabels.value}
      normalise={(text) => text.replace(/\s*[:=]\s*/, ":")}
      refuse={(text, chosen) =>
        labelProblem(
          whole(text),
          chosen.filter((label) => label !== whole(text)),
        )
      }
      value={labelTexts(value)}
      change={(texts) => change(Object.fromEntries(texts.map(pairOf)))}
    />
  );
}

interface MatchesProps {
  monitors?: string[];
  labels?: Record<string, string>;
  /** A monitor needs the name or the labels, not both. */
  either?: boolean;
  /** For a row that lists the same names already. */
  onlyWarns?: boolean;
}

/** The monitors that a choice covers at present. It warns if there is none. */
export function Matches({
  monitors = [],
  labels = {},
  either,
  onlyWarns,
}: MatchesProps): JSX.Element | null {
  if (!live.value) return null;
  const [byName, byLabel] = [monitors.length > 0, Object.keys(labels).length > 0];
  const names = allMonitors.value
    .filter((monitor) => {
      const [isNamed, isLabelled] = [
        monitors.includes(monitor.name),
        hasLabels(monitor.labels, labels),
      ];
      return either ? isNamed || (byLabel && isLabelled) : (isNamed || !byName) && isLabelled;
    })
    .map(({ name }) => name);
  if (onlyWarns && names.length > 0) return null;
  const more = names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : "";
  const both =
    byName && byLabel && !either
      ? " A monitor must match one of the names and all of the labels."
      : "";
  return (
    <p class={names.length > 0 ? "hint matches" : "hint matches caution"} aria-live="polite">
      {names.length > 0 ? (
        `Matches ${plural(names.length, "monitor")}: ${names.slice(0, MAX_NAMED).join(", ")}${more}.`
      ) : (
        <>
          <TriangleAlert aria-hidden="true" /> Matches no monitors, so this currently has no effect.
        </>
      )}
      {both}
    </p>
  );
}
