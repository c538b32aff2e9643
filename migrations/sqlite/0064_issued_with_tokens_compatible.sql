-- Set once a signed-in user has taken the token over. It then outlives the token in `created_by`.
ALTER TABLE api_tokens ADD COLUMN is_detached BOOLEAN NOT NULL DEFAULT FALSE;
-- The API token that was in `created_by` before it was taken over.
ALTER TABLE links ADD COLUMN created_with BLOB;
ALTER TABLE enrollment_tokens ADD COLUMN created_with BLOB;

-- Nothing outlives the token that created it. Tokens that have already ended are skipped, so that
-- the upgrade doesn't stop a pipeline without warning.
WITH RECURSIVE inherited (organisation_id, id, expires_at) AS (
    SELECT organisation_id, id, expires_at FROM api_tokens
    WHERE revoked_at IS NULL AND expires_at > CAST(strftime('%s', 'now') AS BIGINT) * 1000
    UNION
    SELECT t.organisation_id, t.id, i.expires_at FROM api_tokens t
    JOIN inherited i ON t.organisation_id = i.organisation_id AND t.created_by = i.id
)
UPDATE api_tokens SET expires_at = earliest.expires_at
FROM (SELECT id, MIN(expires_at) AS expires_at FROM inherited GROUP BY id) AS earliest
WHERE earliest.id = api_tokens.id
    AND (api_tokens.expires_at IS NULL OR api_tokens.expires_at > earliest.expires_at);

UPDATE links SET expires_at = t.expires_at FROM api_tokens t
WHERE t.id = links.created_by AND t.expires_at < links.expires_at
    AND t.revoked_at IS NULL AND t.expires_at > CAST(strftime('%s', 'now') AS BIGINT) * 1000;

UPDATE enrollment_tokens SET expires_at = t.expires_at FROM api_tokens t
WHERE t.id = enrollment_tokens.created_by AND t.expires_at < enrollment_tokens.expires_at
    AND t.revoked_at IS NULL AND t.expires_at > CAST(strftime('%s', 'now') AS BIGINT) * 1000;
