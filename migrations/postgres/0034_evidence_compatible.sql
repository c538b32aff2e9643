-- The facts of an incident, as JSON. Null if an older version wrote it.
ALTER TABLE incidents ADD COLUMN details TEXT;

-- What outlasts an edit, a pause or a start of a job, as JSON.
ALTER TABLE heartbeats ADD COLUMN carryover TEXT;

-- Scattered slow checks count now. A day is calculated again if its checks are still stored.
UPDATE slow_days SET checks = checks - 1;
