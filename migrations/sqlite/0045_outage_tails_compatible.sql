-- The time between an outage's last failed check and its end. It counts as maintenance if that
-- check ran during a maintenance window.
CREATE TABLE outage_tails (
    organisation_id BLOB NOT NULL,
    monitor_id      BLOB NOT NULL,
    ended_at        BIGINT NOT NULL,
    last_failed_at  BIGINT NOT NULL,           -- when the last failed check started
    PRIMARY KEY (organisation_id, monitor_id, ended_at)
);
CREATE INDEX outage_tails_ended ON outage_tails (ended_at);

-- Version 0.2.0 stored a job as up before its first ping. Evaluate these jobs again.
UPDATE heartbeats SET look_at = 0 WHERE ended_at IS NULL;
