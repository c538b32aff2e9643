// What a report contains, whether it is shown or mailed.
import type { JSX } from "preact";
import { CheckField, TextField, ZoneField } from "../parts/inputs";
import { type FieldsProps, type Selection, SelectionFields } from "../parts/monitor-selection";

export interface Content extends Selection {
  title: string;
  group_by: string;
  time_zone: string;
  public: boolean;
}

export const CONTENT_FIELDS = ["monitors", "labels", "title", "group_by", "time_zone"];

/** The API has a default for each text that is left out. */
export const optionalTexts = ({
  title,
  group_by,
  time_zone,
}: Content): Partial<Pick<Content, "title" | "group_by" | "time_zone">> => ({
  title: title.trim() || undefined,
  group_by: group_by.trim() || undefined,
  time_zone: time_zone.trim() || undefined,
});

export const ContentFields = ({ value, change, problems }: FieldsProps<Content>): JSX.Element => (
  <>
    <div class="field-row">
      <ZoneField
        label="Time zone"
        name="time_zone"
        problems={problems}
        empty="UTC"
        value={value.time_zone}
        change={(time_zone) => change({ time_zone })}
      />
      <TextField
        label="Title"
        name="title"
        problems={problems}
        value={value.title}
        change={(title) => change({ title })}
      />
      <TextField
        label="Group by"
        name="group_by"
        problems={problems}
        empty="No groups"
        hint="A label, such as team."
        value={value.group_by}
        change={(group_by) => change({ group_by })}
      />
    </div>
    <SelectionFields problems={problems} value={value} change={change} />
    <CheckField
      label="Customer-facing (hide URLs, failure reasons and internal names)"
      value={value.public}
      change={(isOn) => change({ public: isOn })}
    />
  </>
);
