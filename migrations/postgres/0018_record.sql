-- The record of verdicts is computed again from the checks, and regions have votes.

-- Times in which a monitor's record must be computed again.
CREATE TABLE outdated_records (
    organisation_id UUID NOT NULL,
    monitor_id      UUID NOT NULL,
    is_upgrade      BOOLEAN NOT NULL,          -- an older version wrote the record; this waits for all other work
    cause           TEXT NOT NULL,             -- upgrade change late
    from_at         BIGINT NOT NULL,
    until_at        BIGINT NOT NULL,
    marked_at       BIGINT NOT NULL,
    due_at          BIGINT NOT NULL,
    is_claimed      BOOLEAN NOT NULL,          -- being computed; a new mark resets it, and the result is dropped
    PRIMARY KEY (organisation_id, monitor_id, is_upgrade)
);
CREATE INDEX outdated_records_due ON outdated_records (is_upgrade, due_at);
INSERT INTO outdated_records
SELECT organisation_id, id, TRUE, 'upgrade', created_at, CAST(extract(epoch FROM now()) * 1000 AS BIGINT), CAST(extract(epoch FROM now()) * 1000 AS BIGINT), 0, FALSE FROM monitors;

-- What the checks corrected in the record, for explanations.
CREATE TABLE corrections (
    organisation_id UUID NOT NULL,
    monitor_id      UUID NOT NULL,
    from_at         BIGINT NOT NULL,
    corrected_at    BIGINT NOT NULL,
    until_at        BIGINT NOT NULL,
    before_verdict  TEXT,                      -- null: not checked
    after_verdict   TEXT,
    PRIMARY KEY (organisation_id, monitor_id, from_at, corrected_at)
);
CREATE INDEX corrections_old ON corrections (until_at);  -- retention

ALTER TABLE incidents ADD COLUMN recovered_at BIGINT;       -- of a resolved one: when the failure ended by the checks
ALTER TABLE monitor_states ADD COLUMN recovered_at BIGINT;  -- the same while its incident is open

-- When each service was running without a pause. It replaces `gateways`.
CREATE TABLE presence (
    role     TEXT NOT NULL,                    -- gateway api
    run      UUID NOT NULL,                    -- of a process
    since    BIGINT NOT NULL,
    heard_at BIGINT NOT NULL,
    PRIMARY KEY (role, run, since)
);
CREATE INDEX presence_heard ON presence (role, heard_at);
INSERT INTO presence SELECT 'gateway', id, since, heard_at FROM gateways;
INSERT INTO presence SELECT 'api', id, since, heard_at FROM gateways;
DROP TABLE gateways;

ALTER TABLE monitors ADD COLUMN target_revision BIGINT NOT NULL DEFAULT 0;  -- the first with the present target
ALTER TABLE assignments ADD COLUMN first_due_ms BIGINT;  -- when its first slot is due, if not at its beginning
ALTER TABLE assignments ADD COLUMN able_at BIGINT;       -- start of its first check that succeeded or failed
ALTER TABLE assignments ADD COLUMN has_refused BOOLEAN NOT NULL DEFAULT FALSE;  -- its agent may not or cannot check

-- Regions keep their votes, unless all that is known of them is a refusal.
UPDATE assignments SET has_refused = TRUE WHERE EXISTS (SELECT 1 FROM region_states r
    WHERE r.organisation_id = assignments.organisation_id AND r.monitor_id = assignments.monitor_id
        AND r.region_id = assignments.region_id AND r.observed_at IS NULL AND r.reason <> 'policy_rate'
        AND (r.reason LIKE 'policy%' OR r.reason LIKE 'unsupported%'));
UPDATE assignments SET able_at = assigned_at WHERE NOT has_refused;

-- Times in which all agents of a region were revoked.
CREATE TABLE revocations (
    organisation_id UUID NOT NULL,
    region_id       UUID NOT NULL,
    from_at         BIGINT NOT NULL,
    until_at        BIGINT,                    -- when another agent enrolled
    PRIMARY KEY (organisation_id, region_id, from_at)
);
INSERT INTO revocations (organisation_id, region_id, from_at)
SELECT organisation_id, region_id, MAX(COALESCE(last_heartbeat_at, enrolled_at)) FROM agents
GROUP BY organisation_id, region_id HAVING COUNT(CASE WHEN state <> 'revoked' THEN 1 END) = 0;
