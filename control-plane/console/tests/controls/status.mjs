// Status pages, posts, windows and silences. See coverage.test.mjs.
const LISTED = { reason: "The list has the same fields." };
const PATCHED = { reason: "The forms use PATCH." };
const PAGE = {
  in: [
    "parts/page-editor.tsx",
    "status-pages/content-fields.tsx",
    "status-pages/appearance-fields.tsx",
    "status-pages/access-fields.tsx",
  ],
};
const POST = {
  in: ["status-pages/post-forms.tsx", "status-pages/post-fields.tsx", "status-pages/posts.ts"],
};

export default {
  "GET /maintenance-windows/{id}": LISTED,
  "GET /status-posts/{id}": LISTED,
  "PATCH /maintenance-windows/{id}": {
    reason: "The form replaces the window, which can change every field.",
  },
  "PUT /maintenance-windows/{id}": {
    reason: "The form uses the equivalent POST /maintenance-windows/{id}/replace.",
  },
  "PUT /silences/{id}": PATCHED,
  "PUT /status-pages/{id}": PATCHED,
  "PUT /status-posts/{id}": PATCHED,

  NewStatusPage: PAGE,
  StatusPageChange: PAGE,
  NewStatusPost: POST,
  StatusPostChange: POST,
  NewStatusUpdate: POST,
  NewMaintenanceWindow: { in: ["maintenance/suppression-form.tsx", "maintenance/recurrence.tsx"] },
};
