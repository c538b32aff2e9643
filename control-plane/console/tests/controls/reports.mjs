// coverage.test.mjs checks that the console supports the whole API. This file lists the exceptions
// for SLOs, report schedules and corrections.
const SAME_FIELDS_AS_LIST_ENDPOINT = { reason: "The list has the same fields." };
const CONSOLE_USES_PUT = { reason: "The form sends all fields with PUT." };

export default {
  "GET /objectives/{id}": SAME_FIELDS_AS_LIST_ENDPOINT,
  "GET /report-schedules/{id}": SAME_FIELDS_AS_LIST_ENDPOINT,
  "GET /corrections/{id}": SAME_FIELDS_AS_LIST_ENDPOINT,
  "PATCH /objectives/{id}": CONSOLE_USES_PUT,
  "PATCH /report-schedules/{id}": CONSOLE_USES_PUT,
};
