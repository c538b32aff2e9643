-- Finds the resources that have had a name, for If-Match. Longer subjects are comments rather than
-- names, and may not fit into an index entry.
CREATE INDEX audit_log_names ON audit_log (organisation_id, kind, subject, subject_id)
    WHERE LENGTH(subject) <= 500;
