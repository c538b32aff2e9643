-- The first of the consecutive revisions that run the same check as this one. Null means that the
-- check starts with this revision, which is also what older releases assume.
ALTER TABLE monitor_revisions ADD COLUMN check_revision BIGINT;
ALTER TABLE assignments ADD COLUMN check_revision BIGINT;
-- The first slot that runs under this revision, if the agent ran earlier slots under a previous one.
ALTER TABLE assignments ADD COLUMN takeover_slot BIGINT;
-- Whether the anchor is derived from the monitor ID. The planner moves all other anchors.
ALTER TABLE assignments ADD COLUMN is_spread BOOLEAN NOT NULL DEFAULT FALSE;

-- An order isn't signed while it waits for a turn on `held_for_host`. It waits no longer than `start_by`.
ALTER TABLE bursts ADD COLUMN held_for_host TEXT;
ALTER TABLE bursts ADD COLUMN start_by BIGINT;
ALTER TABLE trials ADD COLUMN held_for_host TEXT;
ALTER TABLE trials ADD COLUMN start_by BIGINT;
-- The number of tokens that the order takes.
ALTER TABLE bursts ADD COLUMN cost BIGINT NOT NULL DEFAULT 1;
ALTER TABLE trials ADD COLUMN cost BIGINT NOT NULL DEFAULT 1;
-- Equal for monitors that open the same connection.
ALTER TABLE bursts ADD COLUMN endpoint TEXT;

CREATE TABLE pacers (
    organisation_id UUID NOT NULL,
    queue           TEXT NOT NULL,             -- first_checks orders
    buckets         TEXT NOT NULL,             -- JSON: the protocol's pacing::Pacer
    PRIMARY KEY (organisation_id, queue)
);
