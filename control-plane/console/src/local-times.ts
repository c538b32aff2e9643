// Converts the UTC times in the control plane's sentences to the time zone that the console shows.
import { full, fullWithSeconds } from "./time";

const UTC_TIME_PATTERN = /\b(\d{1,2} [A-Z][a-z]{2} \d{4}), (\d\d:\d\d)(:\d\d)? UTC\b/g;

export const localiseTimes = (text: string): string =>
  text.replace(UTC_TIME_PATTERN, (match, date: string, time: string, seconds?: string) => {
    const timestamp = Date.parse(`${date} ${time}${seconds ?? ""} GMT`);
    if (Number.isNaN(timestamp)) return match;
    return seconds ? fullWithSeconds(timestamp) : full(timestamp);
  });
