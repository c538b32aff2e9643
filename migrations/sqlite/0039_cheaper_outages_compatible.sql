-- The board and the search for due monitors read only these columns of all monitors.
CREATE INDEX monitors_revisions ON monitors (organisation_id, id, revision, enabled);

-- No index names `failures`, so a failure that repeats changes only its row. Every failure is part of a streak.
DROP INDEX region_states_failing;
CREATE INDEX region_states_failing ON region_states (organisation_id) WHERE streak_began IS NOT NULL;
DROP INDEX region_states_down;
CREATE INDEX region_states_down ON region_states (reason) WHERE state = 'down';
