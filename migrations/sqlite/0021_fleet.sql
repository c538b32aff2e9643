-- Several agents in a region, tokens for many agents, and private regions.

ALTER TABLE agents ADD COLUMN process_id BLOB;  -- of its newest session; another one means a restart
ALTER TABLE agents ADD COLUMN settled_at BIGINT;  -- from then on, monitors are spread to it
ALTER TABLE agents ADD COLUMN has_left BOOLEAN NOT NULL DEFAULT FALSE;  -- its newest session announced a stop
ALTER TABLE agents ADD COLUMN is_draining BOOLEAN NOT NULL DEFAULT FALSE;
ALTER TABLE agents ADD COLUMN is_ephemeral BOOLEAN NOT NULL DEFAULT FALSE;
ALTER TABLE agents ADD COLUMN token_id BLOB;  -- the token that it used last; the same key may use it again

ALTER TABLE assignments ADD COLUMN refusal TEXT;  -- current, or earlier: before the agent's last start
CREATE INDEX assignments_refused ON assignments (organisation_id, agent_id) WHERE refusal = 'current';

-- used_at and used_by describe the newest use.
ALTER TABLE enrollment_tokens ADD COLUMN uses BIGINT NOT NULL DEFAULT 1;
ALTER TABLE enrollment_tokens ADD COLUMN used BIGINT NOT NULL DEFAULT 0;
ALTER TABLE enrollment_tokens ADD COLUMN is_ephemeral BOOLEAN NOT NULL DEFAULT FALSE;
UPDATE enrollment_tokens SET used = 1 WHERE used_at IS NOT NULL;

-- The newest time in which ["*"] left the region out.
ALTER TABLE regions ADD COLUMN private_from BIGINT;
ALTER TABLE regions ADD COLUMN private_until BIGINT;  -- null while it is private

-- Revisions of monitors keep the names of their time.
CREATE TABLE former_region_names (
    organisation_id BLOB NOT NULL,
    name            TEXT NOT NULL,
    until_at        BIGINT NOT NULL,
    region_id       BLOB NOT NULL,
    PRIMARY KEY (organisation_id, name, until_at)
);
