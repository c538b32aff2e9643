// What a status page shows: components, response times and repeating maintenance.
import type { JSX } from "preact";
import { useAll } from "../api/load";
import {
  type MaintenanceNotice,
  type StatusPage,
  type StatusPagePart,
  maintenanceNoticeValues,
  partWordValues,
} from "../api/types";
import { COMPONENT_STATES } from "./posts";
import type { Change } from "../parts/use-draft";
import type { Problems } from "../parts/form";
import { SelectField, TextField } from "../parts/inputs";
import { Ordered } from "../parts/ordered-field-list";
import { MonitorPicker } from "../parts/resource-pickers";

export type Content = Pick<
  StatusPage,
  "parts" | "groups" | "response_times" | "maintenance" | "outage_delay"
>;

interface FieldsProps {
  value: Content;
  change: Change<Content>;
  problems: Problems;
}

export const COMPONENT: StatusPagePart = { name: "", monitors: [], state: "automatic" };

const NOTICES: Record<MaintenanceNotice, string> = {
  hidden: "Don't announce",
  unnamed: "Announce as “Scheduled maintenance”",
  named: "Announce with the maintenance window's name",
};

export const ComponentFields = ({ value, change, problems }: FieldsProps): JSX.Element => (
  <fieldset>
    <legend>Components</legend>
    <Components
      at=""
      value={value.parts}
      change={(parts) => change({ parts })}
      problems={problems}
    />
    <Ordered
      noun="Group"
      add="Add a group"
      value={value.groups}
      change={(groups) => change({ groups })}
      blank={{ name: "", parts: [COMPONENT] }}
    >
      {(group, changeGroup, place) => (
        <>
          <TextField
            label="Group"
            name={`groups[${place}].name`}
            problems={problems}
            example="Payments"
            value={group.name}
            change={(name) => changeGroup({ name })}
          />
          <Components
            at={`groups[${place}].`}
            value={group.parts}
            change={(parts) => changeGroup({ parts })}
            problems={problems}
          />
        </>
      )}
    </Ordered>
  </fieldset>
);

const Components = ({
  at,
  value,
  change,
  problems,
}: {
  at: string;
  value: StatusPagePart[];
  change: (parts: StatusPagePart[]) => void;
  problems: Problems;
}): JSX.Element => (
  <Ordered
    noun="Component"
    add={at ? "Add a component to this group" : "Add a component"}
    value={value}
    change={change}
    blank={COMPONENT}
  >
    {(part, changePart, place) => (
      <>
        <div class="field-row">
          <TextField
            label="Component"
            name={`${at}parts[${place}].name`}
            problems={problems}
            example="Payments API"
            value={part.name}
            change={(name) => changePart({ name })}
          />
          <SelectField
            label="Status"
            name={`${at}parts[${place}].state`}
            problems={problems}
            options={partWordValues}
            words={COMPONENT_STATES}
            value={part.state ?? "automatic"}
            change={(state) => changePart({ state })}
          />
        </div>
        <MonitorPicker
          isOwn
          label="Monitors"
          name={`${at}parts[${place}].monitors`}
          problems={problems}
          value={part.monitors ?? []}
          change={(monitors) => changePart({ monitors })}
          hint={
            part.monitors?.length
              ? "Visitors never see these names."
              : "With no monitors, set the status manually or with an incident post."
          }
        />
      </>
    )}
  </Ordered>
);

export function ExtraFields({ value, change, problems }: FieldsProps): JSX.Element {
  const regions = useAll("/regions").data?.map((region) => region.name) ?? [];
  const unused = regions.find((name) =>
    value.response_times.every(({ region }) => region !== name),
  );
  return (
    <>
      <TextField
        label="Outage delay"
        name="outage_delay"
        problems={problems}
        example="2m"
        hint="How long an outage must last before visitors see it, from 0s to 1h."
        value={value.outage_delay ?? ""}
        change={(delay) => change({ outage_delay: delay || null })}
      />
      <fieldset>
        <legend>Response times</legend>
        <p class="hint page-note">
          Optional. The page charts the first monitor of each component in the regions that you add.
          Visitors see only your labels.
        </p>
        <Ordered
          noun="Region"
          add="Add a region"
          value={value.response_times}
          change={(response_times) => change({ response_times })}
          blank={{ region: unused ?? "", label: "" }}
        >
          {({ region, label }, changeRegion, place) => (
            <div class="field-row">
              <SelectField
                label="Region"
                name={`response_times[${place}].region`}
                problems={problems}
                options={[...new Set([...regions, region])]}
                words={{ "": "Choose one" }}
                value={region}
                change={(region) => changeRegion({ region })}
              />
              <TextField
                label="Public label"
                name={`response_times[${place}].label`}
                problems={problems}
                example="Europe"
                value={label}
                change={(label) => changeRegion({ label })}
              />
            </div>
          )}
        </Ordered>
      </fieldset>
      <fieldset>
        <legend>Scheduled maintenance</legend>
        <SelectField
          label="Recurring maintenance"
          name="maintenance"
          problems={problems}
          options={maintenanceNoticeValues}
          words={NOTICES}
          value={value.maintenance}
          change={(maintenance) => change({ maintenance })}
          hint="Applies to recurring maintenance windows that affect a component. Subscribers are notified up to 7 days before each occurrence. Existing announcements remain until you delete them."
        />
      </fieldset>
    </>
  );
}
