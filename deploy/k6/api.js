// Read-only load test that simulates console users. See docs/operations/size.md for instructions.
import { fail, sleep } from "k6";
import http from "k6/http";

const base = `${(__ENV.HYPERVERGE_URL ?? "").trim().replace(/\/+$/, "")}/api/v1`;
const token = (__ENV.HYPERVERGE_TOKEN ?? "").trim();
const PAGES = [
  "monitors",
  "incidents?state=unresolved",
  "monitors/{id}",
  "monitors/{id}/regions",
  "monitors/{id}/results",
];
// How often the console polls for dashboard updates.
const PAUSE_SECONDS = 2;

// A replica that does not recognise the `since` cursor tells the client to reload.
const GONE = 410;

http.setResponseCallback(http.expectedStatuses(200, GONE));

// k6 only prints per-page timings for metrics with a threshold, so these thresholds always pass.
const EACH_PAGE = Object.fromEntries(
  ["board", ...PAGES].map((page) => [`http_req_duration{name:${page}}`, ["min>=0"]]),
);

export const options = {
  vus: 50,
  duration: "1m",
  thresholds: { http_req_failed: ["rate==0"], http_req_duration: ["p(95)<50"], ...EACH_PAGE },
};

/**
 * @param {string} path
 * @param {string} name groups the requests in the results of k6
 */
function get(path, name = path) {
  const answer = http.get(`${base}/${path}`, {
    headers: { authorization: `Bearer ${token}` },
    tags: { name },
  });
  if (![200, GONE].includes(answer.status))
    fail(`GET ${path} answers ${answer.status}: ${answer.body ?? answer.error}`);
  return answer;
}

/** @param {string[]} list */
const anyOf = (list) => list[Math.floor(Math.random() * list.length)];

export function setup() {
  if (!__ENV.HYPERVERGE_URL || !token) fail("set HYPERVERGE_URL and HYPERVERGE_TOKEN");
  const ids = get("monitors?limit=200").json("items.#.id");
  if (ids.length === 0) fail("the organisation has no monitor");
  return { ids, next: get("board").json("next") };
}

/** @type {number | undefined} */
let since;

/** @param {{ ids: string[], next: number }} start */
export default function visit({ ids, next }) {
  sleep(2 * PAUSE_SECONDS * Math.random());
  const changes = get(`board?since=${since ?? next}`, "board");
  since = (changes.status === GONE ? get("board") : changes).json("next");
  const page = anyOf(PAGES);
  get(page.replace("{id}", anyOf(ids)), page);
}
