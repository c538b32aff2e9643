-- Deleting or renaming a monitor searches only the monitors that have dependencies.
CREATE INDEX monitors_dependents ON monitors (organisation_id, name) WHERE open_spec LIKE '%"depends_on"%';
