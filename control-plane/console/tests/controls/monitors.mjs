export default {
  MonitorSpec: {
    reason: "Its controls are tables, which monitor-fields.test.mjs compares with the schema.",
  },
  MonitorChange: { reason: "It has the same fields as MonitorSpec." },
};
