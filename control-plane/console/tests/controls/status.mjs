// API coverage exceptions for status pages, maintenance and silences. See coverage.test.mjs.
const COVERED_BY_LIST = { reason: "The list has the same fields." };
const COVERED_BY_PATCH = { reason: "The forms use PATCH." };

const STATUS_PAGE_FORMS = {
  in: [
    "parts/page-editor.tsx",
    "status-pages/content-fields.tsx",
    "status-pages/appearance-fields.tsx",
    "status-pages/access-fields.tsx",
  ],
};

const POST_FORMS = {
  in: ["status-pages/post-forms.tsx", "status-pages/post-fields.tsx", "status-pages/posts.ts"],
};

export default {
  "GET /maintenance-windows/{id}": COVERED_BY_LIST,
  "GET /status-posts/{id}": COVERED_BY_LIST,
  "PATCH /maintenance-windows/{id}": {
    reason: "The form replaces the window, which can change every field.",
  },
  "PUT /maintenance-windows/{id}": {
    reason: "The form uses the equivalent POST /maintenance-windows/{id}/replace.",
  },
  "PUT /silences/{id}": COVERED_BY_PATCH,
  "PUT /status-pages/{id}": COVERED_BY_PATCH,
  "PUT /status-posts/{id}": COVERED_BY_PATCH,

  NewStatusPage: STATUS_PAGE_FORMS,
  StatusPageChange: STATUS_PAGE_FORMS,
  NewStatusPost: POST_FORMS,
  StatusPostChange: POST_FORMS,
  NewStatusUpdate: POST_FORMS,
  NewMaintenanceWindow: { in: ["maintenance/suppression-form.tsx", "maintenance/recurrence.tsx"] },
};
