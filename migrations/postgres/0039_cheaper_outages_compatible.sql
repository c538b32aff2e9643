-- The board and the search for due monitors read only these columns of all monitors.
CREATE INDEX monitors_revisions ON monitors (organisation_id, id, revision, enabled);

-- One commit changes all rows of a page, because they were written together. Their new versions must fit beside them.
ALTER TABLE monitor_states SET (fillfactor = 50);
ALTER TABLE region_states SET (fillfactor = 50);

-- No index names `failures`, so a failure that repeats changes only its row. Every failure is part of a streak.
DROP INDEX region_states_failing;
CREATE INDEX region_states_failing ON region_states (organisation_id) WHERE streak_began IS NOT NULL;
DROP INDEX region_states_down;
CREATE INDEX region_states_down ON region_states (reason) WHERE state = 'down';
