-- How the names in `matchers` have changed, so that the past keeps the names of its time.
-- JSON: control-core's notification::name_changes::NameChanges
ALTER TABLE suppressions ADD COLUMN name_changes TEXT NOT NULL DEFAULT '[]';

-- An open incident has the present name of its monitor, because silences match that name.
UPDATE incidents SET subject_name = m.name FROM monitors m
WHERE incidents.subject_kind = 'monitor' AND incidents.resolved_at IS NULL
    AND m.organisation_id = incidents.organisation_id AND m.id = unhex(incidents.subject_id, '-')
    AND m.name <> incidents.subject_name;
