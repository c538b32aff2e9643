-- True if the channel's URL or routing key changed after this delivery was attempted, so that the
-- current destination doesn't have it.
ALTER TABLE deliveries ADD COLUMN is_outdated BOOLEAN NOT NULL DEFAULT FALSE;
