-- Version 0.4.0 stored the install command, which contains the enrolment token, in the audit log.
UPDATE audit_log SET changes = json_remove(changes, '$.install_line')
WHERE kind = 'enrollment-token' AND changes LIKE '%"install_line"%';

-- Erase the old rows from the database file and the write-ahead log.
INSERT INTO upkeep (name, position) VALUES ('overwrite_unused', 0)
ON CONFLICT (name) DO UPDATE SET position = 0;

-- A 0.4.0 process may still be using this file. SQLite triggers can't modify NEW, so this trigger
-- inserts a scrubbed copy and skips the original row, which therefore never reaches the disk.
CREATE TRIGGER audit_log_scrub_install_line BEFORE INSERT ON audit_log
WHEN NEW.kind = 'enrollment-token' AND NEW.changes LIKE '%"install_line"%'
BEGIN
    INSERT INTO audit_log (organisation_id, id, at, actor_id, actor, origin, action, kind,
        subject_id, subject, changes)
    VALUES (NEW.organisation_id, NEW.id, NEW.at, NEW.actor_id, NEW.actor, NEW.origin, NEW.action,
        NEW.kind, NEW.subject_id, NEW.subject, json_remove(NEW.changes, '$.install_line'));
    SELECT RAISE(IGNORE);
END;
