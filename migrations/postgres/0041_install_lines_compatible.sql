-- Version 0.4.0 stored the install command, which contains the enrolment token, in the audit log.
--
-- Its replicas keep writing such entries during a rolling upgrade, so a trigger scrubs new rows.
-- Creating the trigger waits for running inserts, so the UPDATE below misses no entry.
CREATE OR REPLACE FUNCTION scrub_install_line() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.changes := (NEW.changes::jsonb - 'install_line')::text;
    RETURN NEW;
END
$$;

CREATE TRIGGER audit_log_scrub_install_line BEFORE INSERT ON audit_log FOR EACH ROW
WHEN (NEW.kind = 'enrollment-token' AND NEW.changes LIKE '%"install_line"%')
EXECUTE FUNCTION scrub_install_line();

-- The old row versions stay in the table's files, so the first control plane to start rewrites it.
WITH scrubbed AS (
    UPDATE audit_log SET changes = (changes::jsonb - 'install_line')::text
    WHERE kind = 'enrollment-token' AND changes LIKE '%"install_line"%'
    RETURNING id
)
INSERT INTO upkeep (name, position)
SELECT 'rewrite_audit_log', 0 WHERE EXISTS (SELECT 1 FROM scrubbed);
