// API coverage exceptions for SLOs, report schedules and corrections. See coverage.test.mjs.
const COVERED_BY_LIST = { reason: "The list has the same fields." };
const COVERED_BY_PUT = { reason: "The form sends all fields with PUT." };

export default {
  "GET /objectives/{id}": COVERED_BY_LIST,
  "GET /report-schedules/{id}": COVERED_BY_LIST,
  "GET /corrections/{id}": COVERED_BY_LIST,
  "PATCH /objectives/{id}": COVERED_BY_PUT,
  "PATCH /report-schedules/{id}": COVERED_BY_PUT,
};
