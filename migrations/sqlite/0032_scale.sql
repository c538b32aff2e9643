-- Retention of revisions and notifications, and large outages.

CREATE INDEX monitor_revisions_old ON monitor_revisions (created_at) WHERE revision > 1;
CREATE INDEX deliveries_old ON deliveries (settled_at) WHERE settled_at IS NOT NULL;
CREATE INDEX page_intents_old ON page_intents (settled_at) WHERE settled_at IS NOT NULL;
CREATE INDEX verdicts_old ON verdicts (since);

-- Until then, time alone changes nothing about its outage.
ALTER TABLE monitor_states ADD COLUMN unchanged_until BIGINT NOT NULL DEFAULT 0;
-- Finds the regions that cannot connect, for traces.
CREATE INDEX region_states_down ON region_states (reason) WHERE failures > 0 AND state = 'down';
