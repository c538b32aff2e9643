// API fields that the incident pages deliberately omit. See coverage.test.mjs.
export default {
  SilenceChange: {
    without: { incident_id: "It cannot change. A silence gets it on the incident's page." },
  },
};
