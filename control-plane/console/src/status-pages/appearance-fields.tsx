// Status page settings for the logo, brand colour and links.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { StatusPage } from "../api/types";
import { LOGO_MIME_TYPES, readLogo } from "./logo";
import type { UpdateDraft } from "../parts/use-draft";
import { Field, type Problems } from "../parts/form";
import { TextField } from "../parts/inputs";
import { OrderedFieldList } from "../parts/ordered-field-list";

const EXAMPLE_COLOUR = "#0a7c5a";

type Appearance = Pick<StatusPage, "logo" | "colour" | "links">;

interface AppearanceFieldsProps {
  value: Appearance;
  change: UpdateDraft<Appearance>;
  problems: Problems;
}

export function AppearanceFields({ value, change, problems }: AppearanceFieldsProps): JSX.Element {
  const [logoProblems, setLogoProblems] = useState<Problems>({});

  const handleLogoUpload = async (input: HTMLInputElement): Promise<void> => {
    try {
      if (input.files?.[0]) change({ logo: await readLogo(input.files[0]) });
      setLogoProblems({});
    } catch (error) {
      setLogoProblems({ logo: (error as Error).message });
    }
    input.value = "";
  };

  const hexDigits =
    value.colour
      ?.trim()
      .replace("#", "")
      .replace(/^(.)(.)(.)$/, "$1$1$2$2$3$3") ?? "";

  return (
    <fieldset>
      <legend>Appearance</legend>
      <div class="field-row">
        <div class="logo-field">
          <Field
            label="Logo"
            name="logo"
            problems={{ ...problems, ...logoProblems }}
            hint="PNG, JPEG, GIF, WebP or SVG."
          >
            <input
              type="file"
              accept={LOGO_MIME_TYPES}
              onChange={(event) => handleLogoUpload(event.currentTarget)}
            />
          </Field>
          {value.logo && (
            <p class="inline">
              <img src={value.logo} alt="Logo preview" />{" "}
              <button type="button" class="button small" onClick={() => change({ logo: null })}>
                Remove logo
              </button>
            </p>
          )}
        </div>
        <div class="colour-field">
          <TextField
            label="Brand colour"
            name="colour"
            problems={problems}
            hint="Used for links, and adjusted for contrast."
            example={EXAMPLE_COLOUR}
            value={value.colour ?? ""}
            change={(colour) => change({ colour })}
          />
          <input
            type="color"
            aria-label="Colour picker"
            value={/^[\da-f]{6}$/i.test(hexDigits) ? `#${hexDigits}` : EXAMPLE_COLOUR}
            onInput={(event) => change({ colour: event.currentTarget.value })}
          />
        </div>
      </div>
      <OrderedFieldList
        itemLabel="Link"
        addLabel="Add a link"
        value={value.links}
        change={(links) => change({ links })}
        emptyItem={{ title: "", url: "" }}
      >
        {(link, changeLink, index) => (
          <div class="field-row">
            <TextField
              label="Link text"
              name={`links[${index}].title`}
              problems={problems}
              example="Support"
              value={link.title}
              change={(title) => changeLink({ title })}
            />
            <TextField
              label="Link URL"
              name={`links[${index}].url`}
              problems={problems}
              example="example.com/support"
              value={link.url}
              change={(url) => changeLink({ url })}
            />
          </div>
        )}
      </OrderedFieldList>
    </fieldset>
  );
}
