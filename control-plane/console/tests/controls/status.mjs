// Status pages, posts, windows and silences. See coverage.test.mjs.
const LISTED = { reason: "The list has the same fields." };
const PAGE = { in: ["parts/page-editor.tsx", "parts/page-appearance.tsx"] };
const POST = { in: ["parts/post-forms.tsx", "parts/post-fields.tsx"] };

export default {
  "GET /maintenance-windows/{id}": LISTED,
  "GET /silences/{id}": LISTED,
  "GET /status-posts/{id}": LISTED,
  "PATCH /maintenance-windows/{id}": { reason: "The form replaces the window, which can change every field." },

  NewStatusPage: PAGE,
  StatusPageChange: PAGE,
  NewStatusPost: POST,
  StatusPostChange: POST,
  NewMaintenanceWindow: { in: ["parts/suppression-form.tsx", "parts/repeats.tsx"] },
};
