-- A digest of the recipients whose reserve the round used, or 0 if it counts towards the shared limits.
ALTER TABLE bursts ADD COLUMN reserved_for BIGINT NOT NULL DEFAULT 0;
