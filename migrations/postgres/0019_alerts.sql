-- Outages apart from warnings, reminders, escalation, and warnings of certificates.

ALTER TABLE incidents ADD COLUMN track TEXT NOT NULL DEFAULT 'verdict';  -- verdict outage certificate
ALTER TABLE incidents ADD COLUMN acknowledged_as TEXT;  -- the name that somebody gave on the page of a link
DROP INDEX incidents_one_open;
CREATE UNIQUE INDEX incidents_one_open ON incidents (organisation_id, subject_kind, subject_id, track) WHERE resolved_at IS NULL;
CREATE INDEX incidents_grouped_end ON incidents (organisation_id, resolved_at) WHERE group_id IS NOT NULL;

ALTER TABLE channels ADD COLUMN remind_every BIGINT;  -- ms; null: no reminders
ALTER TABLE channels ADD COLUMN time_zone TEXT;       -- of the times in its messages; null: UTC

ALTER TABLE routes ADD COLUMN escalate TEXT NOT NULL DEFAULT '[]';  -- JSON: control-core's EscalationStep
ALTER TABLE routes ADD COLUMN hours TEXT NOT NULL DEFAULT '[]';     -- JSON: control-core's Hours; empty: always

-- Monitors whose checks saw a certificate that expires within about two weeks.
CREATE TABLE expiring_certificates (
    organisation_id UUID NOT NULL,
    monitor_id      UUID NOT NULL,
    expires_at      BIGINT NOT NULL DEFAULT 0,  -- of the certificate that it warned of
    warnings        BIGINT NOT NULL DEFAULT 0,  -- how often
    PRIMARY KEY (organisation_id, monitor_id)
);

-- An installation that is in use warns of certificates only if its configuration says so.
INSERT INTO upgrades (change, at)
SELECT 'certificate-warnings', CAST(extract(epoch FROM now()) * 1000 AS BIGINT) WHERE EXISTS (SELECT 1 FROM organisations);
