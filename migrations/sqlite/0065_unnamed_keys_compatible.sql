-- Version 0.6.0 stored keys without a sensitive name, and the secrets in job logs, in plain text.
-- The control plane encrypts or redacts them when it starts.
INSERT INTO upkeep (name, position) SELECT 'seal_unnamed_keys', 0
WHERE EXISTS (SELECT 1 FROM organisations);
