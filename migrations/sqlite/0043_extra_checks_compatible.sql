-- The host that the monitor connects to, or empty. Null until the monitor has been indexed.
ALTER TABLE monitors ADD COLUMN host TEXT;
CREATE INDEX monitors_host ON monitors (host, organisation_id);

-- The most checks that the round can run in all regions together, for the host's request budget.
ALTER TABLE bursts ADD COLUMN max_checks BIGINT NOT NULL DEFAULT 0;

-- Whether a silence, a maintenance window, notify_after or a dependency has suppressed the
-- notification, and when that ended. The alert then needs a failed check from after that time.
ALTER TABLE page_intents ADD COLUMN was_suppressed BOOLEAN NOT NULL DEFAULT FALSE;
ALTER TABLE page_intents ADD COLUMN suppression_ended_at BIGINT;
