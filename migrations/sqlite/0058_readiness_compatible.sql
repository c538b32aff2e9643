-- When the channel's destination or secrets last changed. Earlier fallback tests no longer count.
ALTER TABLE channels ADD COLUMN reconfigured_at BIGINT;
UPDATE channels SET reconfigured_at = updated_at;

-- JSON that describes a stored timestamp, such as the file of the latest backup.
ALTER TABLE leases ADD COLUMN details TEXT;
