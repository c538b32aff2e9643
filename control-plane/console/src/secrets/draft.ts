// The secret form's state, and its conversion into API requests.
import type { NewNamedSecret, Secret, SecretChange } from "../api/types";

/** Returns the placeholder that refers to a secret in a monitor or channel. */
export const secretReference = (name: string): string => `{{secret.${name}}}`;

export interface SecretDraft {
  name: string;
  hosts: string;
  isManaged: boolean;
  value: string;
  source: string;
  /** Undefined unless the user changed the team. */
  team?: string;
}

export const EMPTY_DRAFT: SecretDraft = {
  name: "",
  hosts: "",
  isManaged: false,
  value: "",
  source: "",
};

type StoredSecret = Pick<Secret, "name" | "hosts" | "source">;

export const toSecretDraft = ({ name, hosts, source }: StoredSecret): SecretDraft => ({
  name,
  hosts: hosts.join(", "),
  isManaged: Boolean(source),
  value: "",
  source: source ?? "",
});

const parseHosts = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);

/** The secret's value is sent without trimming, because whitespace may be part of it. */
export const toCreateRequest = ({
  name,
  hosts,
  isManaged,
  value,
  source,
  team,
}: SecretDraft): NewNamedSecret => ({
  name,
  hosts: parseHosts(hosts),
  ...(team !== undefined && { team }),
  ...(isManaged ? { source } : { value }),
});

/** An empty value is omitted from the request, which leaves the stored value unchanged. */
export const toUpdateRequest = ({
  hosts,
  isManaged,
  value,
  source,
  team,
}: SecretDraft): SecretChange => ({
  hosts: parseHosts(hosts),
  ...(team !== undefined && { team }),
  source: isManaged ? source : null,
  ...(!isManaged && value ? { value } : {}),
});

/** Whether every word of `text` appears in the secret's name, hosts or source. */
export function matchesFilter({ name, hosts, source }: StoredSecret, text: string): boolean {
  const searchText = [name, ...hosts, source ?? ""].join(" ").toLowerCase();
  return text
    .toLowerCase()
    .split(/\s+/)
    .every((word) => searchText.includes(word));
}
