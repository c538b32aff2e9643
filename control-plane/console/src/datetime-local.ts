// Times as `datetime-local` has them: what the clocks of a zone show.
import { LOCAL_ZONE } from "./parts/inputs";

const DAY_MS = 86_400_000;

/** Swedish writes dates in the order of ISO 8601. */
export const wallTime = (at: string | number, timeZone = LOCAL_ZONE): string =>
  new Date(at)
    .toLocaleString("sv-SE", { timeZone, dateStyle: "short", timeStyle: "short" })
    .replace(" ", "T");

/** The moment for the API. `stored` stays as it is, with its seconds, if the field still shows it. */
export function instant(text: string, stored?: string | null, zone = LOCAL_ZONE): string {
  if (stored && wallTime(stored, zone) === text) return stored;
  const asUtc = Date.parse(`${text}Z`);
  if (Number.isNaN(asUtc)) throw new Error("Enter both the date and the time.");
  const offsets = [asUtc - DAY_MS, asUtc + DAY_MS].map(
    (at) => Date.parse(`${wallTime(at, zone)}Z`) - at,
  );
  const found = offsets.map((offset) => asUtc - offset).find((at) => wallTime(at, zone) === text);
  if (found === undefined)
    throw new Error(
      `${text.replace("T", " ")} does not exist in ${zone} because of a daylight saving change. Choose another time.`,
    );
  return new Date(found).toISOString();
}
