-- For each series, what ingest compares new checks with. The task `latency` writes it.
CREATE TABLE bands (
    series          BIGINT NOT NULL PRIMARY KEY,
    visit_at        BIGINT NOT NULL DEFAULT 0, -- when the task reads its new checks; -1 while learning is off
    read_until_us   BIGINT,                    -- when the newest check that it read was due
    target_revision BIGINT NOT NULL DEFAULT 0, -- of the monitor; another target starts anew
    limit_us        BIGINT,                    -- null while there is no band
    certificate_expires_s BIGINT,
    certificate_since BIGINT
);
CREATE INDEX bands_due ON bands (visit_at);
INSERT INTO bands (series) SELECT id FROM series;

-- control-core's latency::Detector. It is large, so it is apart from what ingest reads.
CREATE TABLE detectors (
    series          BIGINT NOT NULL PRIMARY KEY,
    body            BYTEA NOT NULL
);

-- Series with a slow check or another certificate, which the task visits at once.
CREATE TABLE unusual_series (
    series          BIGINT NOT NULL PRIMARY KEY
);

CREATE TABLE slowdowns (
    organisation_id UUID NOT NULL,
    monitor_id      UUID NOT NULL,
    region_id       UUID NOT NULL,
    started_at      BIGINT NOT NULL,
    ended_at        BIGINT,
    ending          TEXT,                      -- recovered interrupted adopted replaced
    opened_at       BIGINT NOT NULL,           -- when its start was stored
    resolved_at     BIGINT,                    -- when its end was stored
    phase           TEXT,
    usual_us        BIGINT NOT NULL,
    observed_us     BIGINT NOT NULL,
    factor          DOUBLE PRECISION NOT NULL,
    PRIMARY KEY (organisation_id, monitor_id, region_id, started_at)
);
CREATE INDEX slowdowns_open ON slowdowns (organisation_id, monitor_id) WHERE resolved_at IS NULL;
CREATE INDEX slowdowns_resolved ON slowdowns (organisation_id, resolved_at);
