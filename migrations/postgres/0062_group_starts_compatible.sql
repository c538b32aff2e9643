-- When the first of the failures that formed the group started. NULL for groups from before 0.7.0.
ALTER TABLE incident_groups ADD COLUMN started_at BIGINT;

-- Version 0.6.0 stored a shared error as a region with this prefix, but also reads the new form.
UPDATE incident_groups SET cause_kind = 'failure',
    cause_value = SUBSTR(cause_value, LENGTH('any region, failing with ') + 1)
WHERE cause_kind = 'region' AND cause_value LIKE 'any region, failing with %';
