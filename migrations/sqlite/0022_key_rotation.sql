-- Keys that rotate while the installation runs. key_fingerprints has the current key of each kind.

CREATE TABLE other_keys (
    name        TEXT NOT NULL,
    fingerprint TEXT NOT NULL,
    state       TEXT NOT NULL,  -- next: some process still lacks it; old: replaced, and not retired
    created_at  BIGINT NOT NULL,
    PRIMARY KEY (name, fingerprint)
);

-- Running processes. Lists of fingerprints are sorted, with spaces between them.
CREATE TABLE key_holders (
    run      BLOB NOT NULL PRIMARY KEY,
    process  TEXT NOT NULL,  -- host and process id, for people
    held     TEXT NOT NULL,
    in_use   TEXT NOT NULL,  -- the keys that it takes for the current ones
    heard_at BIGINT NOT NULL
);

-- The link keys and assignment keys that it knows. Empty: those from before the first rotation.
ALTER TABLE agents ADD COLUMN trusted_keys TEXT NOT NULL DEFAULT '';
ALTER TABLE enrollment_tokens ADD COLUMN trusted_keys TEXT NOT NULL DEFAULT '';
-- The assignment keys that it names, and then its agent's trusted_keys when it was signed.
ALTER TABLE assignment_sets ADD COLUMN signed_for TEXT NOT NULL DEFAULT '';

-- An agent's id is the fingerprint of its first key.
ALTER TABLE agents ADD COLUMN key_id TEXT;  -- of public_key, if that is a later one
ALTER TABLE agents ADD COLUMN next_key_id TEXT;  -- announced, and not used yet
CREATE UNIQUE INDEX agents_key ON agents (key_id);
CREATE UNIQUE INDEX agents_next_key ON agents (next_key_id);
