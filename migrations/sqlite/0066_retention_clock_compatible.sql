-- Starts the retention clock at the last time that a control plane was running, so that the first start after an
-- upgrade doesn't have to trust the host's clock.
INSERT INTO leases (organisation_id, name, holder, fence, held_until, details)
SELECT zeroblob(16), 'retention_clock', zeroblob(16), 0, 0,
    CAST(heard_at AS TEXT)
FROM presence WHERE EXISTS (SELECT 1 FROM installation) ORDER BY heard_at DESC LIMIT 1;
