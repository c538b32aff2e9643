-- Named secrets, which monitors and channels share.

CREATE TABLE secrets (
    organisation_id  BLOB NOT NULL,
    id               BLOB NOT NULL,
    name             TEXT NOT NULL,
    lower_name       TEXT NOT NULL,  -- references ignore case
    hosts            TEXT NOT NULL,  -- JSON: the hosts and origins that may receive it
    source           TEXT,  -- where a manager keeps the value; NULL: somebody entered it
    sealed_value     BLOB NOT NULL,
    value_changed_at BIGINT NOT NULL,
    refreshed_at     BIGINT,
    failing_since    BIGINT,  -- the first of the refreshes that have failed in a row
    failure          TEXT,
    revision         BIGINT NOT NULL,
    created_at       BIGINT NOT NULL,
    updated_at       BIGINT NOT NULL,
    PRIMARY KEY (organisation_id, id),
    UNIQUE (organisation_id, lower_name)
);

-- Only these references are filled. Any other {{secret.NAME}} was stored as text, and stays text.
-- monitor_revisions.sealed_spec has the values, and monitors.sealed_spec has the references.
CREATE TABLE secret_uses (
    organisation_id BLOB NOT NULL,
    secret_id       BLOB NOT NULL,
    owner_id        BLOB NOT NULL,  -- a monitor or a channel
    PRIMARY KEY (organisation_id, secret_id, owner_id)
);
CREATE INDEX secret_uses_owner ON secret_uses (organisation_id, owner_id);
