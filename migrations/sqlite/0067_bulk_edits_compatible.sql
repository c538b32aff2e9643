-- An organisation's unfinished bulk edit, which is resumed after a restart.
CREATE TABLE bulk_edits (
    organisation_id BLOB NOT NULL PRIMARY KEY,
    id              BLOB NOT NULL,
    done            BIGINT NOT NULL,            -- the number of monitors that have been processed
    advanced_at     BIGINT NOT NULL,
    sealed_edit     BLOB NOT NULL               -- encrypted, because a change can contain secrets
);
