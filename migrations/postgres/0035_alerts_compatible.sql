-- When an incident became an alert, and as what: local no_data degraded unconfirmed down.
-- Null if an older version announced it. `paged` and `told_quietly` then say that it did.
ALTER TABLE incidents ADD COLUMN announced_at BIGINT;
ALTER TABLE incidents ADD COLUMN announced_as TEXT;
CREATE INDEX incidents_announced_before ON incidents (organisation_id, id)
    WHERE resolved_at IS NULL AND announced_at IS NULL AND (paged OR told_quietly);

-- What the channels hold: a row for each incident in an alert.
CREATE TABLE alert_members (
    organisation_id UUID NOT NULL,
    incident_id     UUID NOT NULL,
    channel_id      UUID NOT NULL,
    lead_id         UUID NOT NULL,    -- the incident whose id the alert's deliveries have
    level           TEXT NOT NULL,    -- JSON: how bad the channel knows it to be
    event_number    BIGINT,           -- of the first delivery that named it; null while it waits for that
    is_ended        BOOLEAN NOT NULL,
    PRIMARY KEY (organisation_id, incident_id, channel_id)
);
CREATE INDEX alert_members_open ON alert_members (organisation_id, lead_id) WHERE NOT is_ended;

-- The incidents whose alerts must be compared with what is wanted.
CREATE TABLE alert_marks (
    organisation_id UUID NOT NULL,
    incident_id     UUID NOT NULL,    -- nil: all open ones
    id              UUID NOT NULL,
    due_at          BIGINT NOT NULL,  -- 0 after a change
    announced_since BIGINT,           -- what was announced from then on has not been compared
    PRIMARY KEY (organisation_id, incident_id, id)
);
CREATE INDEX alert_marks_due ON alert_marks (due_at);

-- The delivery of the summary that includes this one.
ALTER TABLE deliveries ADD COLUMN summary_id UUID;
-- How often it is still sent again as a dead letter when its channel works again. Null: never.
ALTER TABLE deliveries ADD COLUMN revivals BIGINT;

-- The mails to subscribers and of reports in the last 24 hours, if they have a budget.
CREATE TABLE bulk_mails (
    organisation_id UUID NOT NULL,  -- nil, because all organisations share the mail server
    sent_at         BIGINT NOT NULL,
    mails           BIGINT NOT NULL,
    PRIMARY KEY (organisation_id, sent_at)
);
