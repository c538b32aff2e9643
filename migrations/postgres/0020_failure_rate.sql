-- Failure rates, and extra checks while a monitor is down.

ALTER TABLE monitor_states ADD COLUMN recent_checks TEXT;  -- JSON: control-core's RecentChecks; null: none has failed
ALTER TABLE monitor_states ADD COLUMN is_watched BOOLEAN NOT NULL DEFAULT FALSE;  -- they need every result, also a success
ALTER TABLE monitor_states ADD COLUMN recheck TEXT NOT NULL DEFAULT 'null';  -- JSON: control-core's Recheck
