// Read-only load test that simulates console users. See docs/operations/size.md for instructions.
import { fail, sleep } from "k6";
import http from "k6/http";

const apiUrl = `${(__ENV.HYPERVERGE_URL ?? "").trim().replace(/\/+$/, "")}/api/v1`;
const token = (__ENV.HYPERVERGE_TOKEN ?? "").trim();
const PAGES = [
  "monitors",
  "incidents?state=unresolved",
  "monitors/{id}",
  "monitors/{id}/regions",
  "monitors/{id}/results",
];
// How often the console polls for dashboard updates.
const POLL_INTERVAL_SECONDS = 2;

// A replica that does not recognise the `since` cursor tells the client to reload.
const HTTP_GONE = 410;

http.setResponseCallback(http.expectedStatuses(200, HTTP_GONE));

// k6 only prints per-page timings for metrics with a threshold, so these thresholds always pass.
const PAGE_THRESHOLDS = Object.fromEntries(
  ["board", ...PAGES].map((page) => [`http_req_duration{name:${page}}`, ["min>=0"]]),
);

export const options = {
  vus: 50,
  duration: "1m",
  thresholds: { http_req_failed: ["rate==0"], http_req_duration: ["p(95)<50"], ...PAGE_THRESHOLDS },
};

/**
 * @param {string} path
 * @param {string} name the tag that groups requests in k6's results
 */
function get(path, name = path) {
  const response = http.get(`${apiUrl}/${path}`, {
    headers: { authorization: `Bearer ${token}` },
    tags: { name },
  });
  if (![200, HTTP_GONE].includes(response.status))
    fail(`GET ${path} returned HTTP ${response.status}: ${response.body ?? response.error}`);
  return response;
}

/** @param {string[]} list */
const randomItem = (list) => list[Math.floor(Math.random() * list.length)];

export function setup() {
  if (!__ENV.HYPERVERGE_URL || !token) fail("set HYPERVERGE_URL and HYPERVERGE_TOKEN");
  const ids = get("monitors?limit=200").json("items.#.id");
  if (ids.length === 0) fail("the organisation has no monitor");
  return { ids, next: get("board").json("next") };
}

/** @type {number | undefined} */
let dashboardCursor;

/** @param {{ ids: string[], next: number }} start */
export default function visit({ ids, next }) {
  sleep(2 * POLL_INTERVAL_SECONDS * Math.random());
  const changes = get(`board?since=${dashboardCursor ?? next}`, "board");
  dashboardCursor = (changes.status === HTTP_GONE ? get("board") : changes).json("next");
  const page = randomItem(PAGES);
  get(page.replace("{id}", randomItem(ids)), page);
}
