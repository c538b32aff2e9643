// Objectives, report schedules and corrections. See coverage.test.mjs.
const LISTED = { reason: "The list has the same fields." };
const REPLACED = { reason: "The form sends all fields with PUT." };

export default {
  "GET /objectives/{id}": LISTED,
  "GET /report-schedules/{id}": LISTED,
  "GET /corrections/{id}": LISTED,
  "PATCH /objectives/{id}": REPLACED,
  "PATCH /report-schedules/{id}": REPLACED,
};
