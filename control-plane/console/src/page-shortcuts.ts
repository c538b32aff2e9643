// Keyboard shortcuts for the main pages. For example, `g` then `m` opens Monitors.
export const PAGE_SHORTCUTS = [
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
