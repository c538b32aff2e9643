// Where the console writes a schema, and what it leaves out. See coverage.test.mjs.
const LISTED = { reason: "The list has the same fields." };

export default {
  "GET /agents/{id}": LISTED,
  "GET /channels/{id}": LISTED,
  "GET /routes/{id}": LISTED,
  "GET /secrets/{id}": LISTED,
  "GET /auth/oidc/begin": { reason: "The sign-in page links to it." },
  "GET /auth/oidc/callback": { reason: "The provider sends the browser there." },
  "GET /groups": { reason: "Groups bundle notifications and cannot be changed. The console lists their incidents." },
  "GET /groups/{id}": { reason: "The page of an incident shows its notifications." },
  "GET /incidents/{id}/timeline": { reason: "The page of an incident shows the decisions of its explanation." },
  "GET /metrics/probes": { reason: "It is for Prometheus." },
  "GET /monitors": { reason: "The board lists all monitors." },
  "GET /openapi.json": { reason: "It is for programs." },
  "GET /overview": { reason: "The board has the same states in fewer bytes." },
  "DELETE /dead-letters/{id}": { reason: "Discard does the same with POST." },
  "PATCH /routes/{id}": { reason: "The form sends the whole route with PUT." },
  "PUT /secrets/{id}": { reason: "The forms use PATCH." },
  "POST /tests": { reason: "It is a gate for deployments. People use Check now." },

  ChannelConfig: { reason: "A test compares the table of each kind with it." },
  NewChannel: { without: { enabled: "A saved channel has the button Disable.", templates: "A saved channel has Title and text." } },
  ChannelChange: { in: ["parts/channel-form.tsx", "parts/channel-line.tsx", "parts/templates.tsx"] },
  ImportRequest: { in: ["import-request.ts"] },
  NewNamedSecret: { in: ["secrets.ts"] },
  SecretChange: { in: ["secrets.ts"] },
  RefreshRequest: { reason: "A browser has its refresh token in a cookie." },
  Replay: { reason: "The console resends one dead letter, or all." },
  ManyMonitorsChange: { without: { dry_run: "The list shows the chosen monitors, and the button counts them." } },
  Wanted: { without: { prune: "An import never deletes.", paths: "Only pruning uses them.", repository: "An upload has none." } },
  SelectMonitors: { without: { labels: "People filter the list by labels, and choose all rows." } },
};
