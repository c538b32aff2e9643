-- Finds a renamed resource by its old name, so that an error can give the new one.
CREATE INDEX audit_log_renames ON audit_log (organisation_id, kind, id)
    WHERE action = 'changed' AND changes LIKE '%"name":["%';
