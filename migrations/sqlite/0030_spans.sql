-- The exported span of an event that a check caused. Its notifications continue that trace, in any process.
ALTER TABLE incident_events ADD COLUMN traceparent TEXT;  -- W3C Trace Context
