-- The incident that a silence covers, with the group that it leads, besides what `matchers` names.
ALTER TABLE suppressions ADD COLUMN incident_id UUID;
