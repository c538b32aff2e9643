// Lists the API operations for SLOs, report schedules and corrections that the console doesn't
// call. coverage.test.mjs reads these exceptions.
const SAME_FIELDS_AS_LIST_ENDPOINT = { reason: "The list has the same fields." };
const CONSOLE_USES_PUT = { reason: "The form sends all fields with PUT." };

export default {
  "GET /objectives/{id}": SAME_FIELDS_AS_LIST_ENDPOINT,
  "GET /report-schedules/{id}": SAME_FIELDS_AS_LIST_ENDPOINT,
  "GET /corrections/{id}": SAME_FIELDS_AS_LIST_ENDPOINT,
  "PATCH /objectives/{id}": CONSOLE_USES_PUT,
  "PATCH /report-schedules/{id}": CONSOLE_USES_PUT,
};
