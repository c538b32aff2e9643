-- When the resource was last edited. NULL, which older versions write, means the same as created_at.
ALTER TABLE channels ADD COLUMN updated_at BIGINT;
ALTER TABLE suppressions ADD COLUMN updated_at BIGINT;
ALTER TABLE regions ADD COLUMN updated_at BIGINT;

-- Incremented on each edit, and compared with If-Match.
ALTER TABLE regions ADD COLUMN revision BIGINT NOT NULL DEFAULT 1;
