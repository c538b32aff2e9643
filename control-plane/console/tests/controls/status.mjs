// coverage.test.mjs checks that the console supports the whole API. This file lists the exceptions
// for status pages, maintenance windows and silences.
const SAME_FIELDS_AS_LIST_ENDPOINT = { reason: "The list has the same fields." };
const CONSOLE_USES_PATCH = { reason: "The forms use PATCH." };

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
  "GET /maintenance-windows/{id}": SAME_FIELDS_AS_LIST_ENDPOINT,
  "GET /status-posts/{id}": SAME_FIELDS_AS_LIST_ENDPOINT,
  "PATCH /maintenance-windows/{id}": {
    reason: "The form replaces the window, which can change every field.",
  },
  "PUT /maintenance-windows/{id}": {
    reason: "The form uses the equivalent POST /maintenance-windows/{id}/replace.",
  },
  "PUT /silences/{id}": CONSOLE_USES_PATCH,
  "PUT /status-pages/{id}": CONSOLE_USES_PATCH,
  "PUT /status-posts/{id}": CONSOLE_USES_PATCH,

  NewStatusPage: STATUS_PAGE_FORMS,
  StatusPageChange: STATUS_PAGE_FORMS,
  NewStatusPost: POST_FORMS,
  StatusPostChange: POST_FORMS,
  NewStatusUpdate: POST_FORMS,
  NewMaintenanceWindow: { in: ["maintenance/suppression-form.tsx", "maintenance/recurrence.tsx"] },
};
