export default {
  MonitorSpec: { reason: "Its controls are tables, which monitor-fields.test.mjs compares with the schema." },
};
