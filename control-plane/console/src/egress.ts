// Reads which private destination was refused. What it returns goes into shell commands, so it is validated.

const NOT_PUBLIC = /(?:^|\s)(\S+) is not a public address and no \[egress\] allow entry lists it/;
/** An agent does not reveal the addresses that a name has in its network. */
const PRIVATE_NAME = /(?:^|\s)([a-z0-9_][\w.-]*) resolves to an address that this agent's host does not allow/i;

const isV4 = (text: string): boolean => /^((0|[1-9]\d{0,2})(\.(?!$)|$)){4}$/.test(text) && text.split(".").every((part) => Number(part) <= 255);
const isV6 = (text: string): boolean => /^[0-9a-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]/`);

/** Whether the text is an IP address, or a network such as `10.0.0.0/8`. */
export function isNetwork(text: string): boolean {
  const [, address = "", prefix = "0"] = /^([^/\s]+)(?:\/(0|[1-9]\d{0,2}))?$/.exec(text) ?? [];
  return isV4(address) ? Number(prefix) <= 32 : isV6(address) && Number(prefix) <= 128;
}

/** The private address that a message of an agent or of the control plane refuses. */
export function refusedAddress(message: string | null | undefined): string | undefined {
  const address = NOT_PUBLIC.exec(message ?? "")?.[1];
  return address && isNetwork(address) ? address : undefined;
}

/** The name whose private address an agent refuses. */
export const refusedName = (message: string | null | undefined): string | undefined => PRIVATE_NAME.exec(message ?? "")?.[1];
