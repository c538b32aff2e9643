-- Starts the retention clock at the last time that a control plane was running, so that the first start after an
-- upgrade doesn't have to trust the host's clock.
INSERT INTO leases (organisation_id, name, holder, fence, held_until, details)
SELECT CAST('00000000-0000-0000-0000-000000000000' AS UUID), 'retention_clock', CAST('00000000-0000-0000-0000-000000000000' AS UUID), 0, 0,
    CAST(heard_at AS TEXT)
FROM presence WHERE EXISTS (SELECT 1 FROM installation) ORDER BY heard_at DESC LIMIT 1;
