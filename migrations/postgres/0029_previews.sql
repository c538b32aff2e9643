-- The answers that a person sees when trying a monitor. They are deleted when the request ends.
ALTER TABLE trials ADD COLUMN wants_preview BIGINT NOT NULL DEFAULT 0;  -- 1 while somebody waits for it
ALTER TABLE trials ADD COLUMN sealed_preview BYTEA;  -- wire Preview
