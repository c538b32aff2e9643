-- JSON: control-core's Rotation, or `null`.
ALTER TABLE routes ADD COLUMN rotation TEXT NOT NULL DEFAULT 'null';
