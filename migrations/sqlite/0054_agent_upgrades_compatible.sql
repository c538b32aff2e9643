-- Checks that started after this time were run by the agent's current version. Null if the version
-- hasn't changed since enrolment, or since this column was added.
ALTER TABLE agents ADD COLUMN version_since BIGINT;
