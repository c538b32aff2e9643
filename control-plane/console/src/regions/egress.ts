// The console suggests shell commands that contain IP addresses and hostnames. This module
// validates those values first, to prevent shell injection.

const isIpv4 = (text: string): boolean =>
  /^((0|[1-9]\d{0,2})(\.(?!$)|$)){4}$/.test(text) &&
  text.split(".").every((part) => Number(part) <= 255);

const isIpv6 = (text: string): boolean =>
  /^[0-9a-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]/`);

/** Whether the text is an IP address, or a network such as `10.0.0.0/8`. */
export function isIpOrCidr(text: string): boolean {
  const [, address = "", prefix = "0"] = /^([^/\s]+)(?:\/(0|[1-9]\d{0,2}))?$/.exec(text) ?? [];
  return isIpv4(address) ? Number(prefix) <= 32 : isIpv6(address) && Number(prefix) <= 128;
}

/** Returns the destination if it is an IP address, a network or a plain host name. */
export function shellSafeDestination(destination: string | null | undefined): string | undefined {
  return destination && (isIpOrCidr(destination) || /^\w[\w.-]*$/.test(destination))
    ? destination
    : undefined;
}
