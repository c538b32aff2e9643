// Named secrets: their references, and the requests that their forms send.
import type { NewNamedSecret, Secret, SecretChange } from "../api/types";

/** What a monitor or channel writes instead of the value. */
export const reference = (name: string): string => `{{secret.${name}}}`;

/** What somebody typed into the form of a secret. */
export interface SecretDraft {
  name: string;
  hosts: string;
  isManaged: boolean;
  value: string;
  source: string;
  /** Absent unless the form changed it. */
  team?: string;
}

export const EMPTY_DRAFT: SecretDraft = {
  name: "",
  hosts: "",
  isManaged: false,
  value: "",
  source: "",
};

type Stored = Pick<Secret, "name" | "hosts" | "source">;

export const draftOf = ({ name, hosts, source }: Stored): SecretDraft => ({
  name,
  hosts: hosts.join(", "),
  isManaged: Boolean(source),
  value: "",
  source: source ?? "",
});

const hostsOf = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);

/** The body that creates a secret. The value is not trimmed, because spaces may belong to it. */
export const newSecret = ({
  name,
  hosts,
  isManaged,
  value,
  source,
  team,
}: SecretDraft): NewNamedSecret => ({
  name,
  hosts: hostsOf(hosts),
  ...(team !== undefined && { team }),
  ...(isManaged ? { source } : { value }),
});

/** The body that changes a secret. Without a new value, a secret that loses its source keeps the last one. */
export const secretChange = ({
  hosts,
  isManaged,
  value,
  source,
  team,
}: SecretDraft): SecretChange => ({
  hosts: hostsOf(hosts),
  ...(team !== undefined && { team }),
  source: isManaged ? source : null,
  ...(!isManaged && value ? { value } : {}),
});

/** Whether the name, hosts or source of a secret contain every word of `text`. */
export function matches({ name, hosts, source }: Stored, text: string): boolean {
  const all = [name, ...hosts, source ?? ""].join(" ").toLowerCase();
  return text
    .toLowerCase()
    .split(/\s+/)
    .every((word) => all.includes(word));
}
