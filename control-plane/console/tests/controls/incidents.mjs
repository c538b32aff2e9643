// What the pages of incidents leave out.
export default {
  SilenceChange: {
    without: { incident_id: "It cannot change. A silence gets it on the incident's page." },
  },
};
