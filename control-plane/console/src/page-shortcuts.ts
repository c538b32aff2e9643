// The main pages, each with the letter that opens it after `g`.
export const PLACES = [
  ["m", "Monitors", "/"],
  ["i", "Incidents", "/incidents"],
  ["r", "Regions", "/regions"],
  ["b", "SLOs", "/objectives"],
  ["u", "Reports", "/reports"],
  ["n", "Notifications", "/notifications"],
  ["t", "Maintenance", "/maintenance"],
  ["p", "Status pages", "/status-pages"],
  ["k", "Secrets", "/secrets"],
  ["s", "Settings", "/settings"],
  ["h", "Manual", "/manual"],
] as const;
