-- Route traces: the order for an agent, and its answer.
CREATE TABLE traces (
    organisation_id BLOB NOT NULL,
    id              BLOB NOT NULL,
    agent_id        TEXT NOT NULL,
    region          TEXT NOT NULL,
    address         TEXT,                      -- with the port; null if the region has none to trace
    request_id      BLOB,                      -- set if a person asked, the same in all regions
    asked_at        BIGINT NOT NULL,
    expires_at      BIGINT NOT NULL,
    envelope        BLOB,                      -- wire Envelope of the TraceOrder, while it is open
    answer          BLOB,                      -- wire TraceAnswer
    answered_at     BIGINT,
    PRIMARY KEY (organisation_id, id)
);
CREATE INDEX traces_open ON traces (expires_at) WHERE answer IS NULL;
CREATE INDEX traces_asked ON traces (organisation_id, asked_at);

-- The traces of an incident. Incidents of one address share theirs.
CREATE TABLE incident_traces (
    organisation_id BLOB NOT NULL,
    incident_id     BLOB NOT NULL,
    region          TEXT NOT NULL,
    number          BIGINT NOT NULL,           -- from 0 in each region, so that two schedulers ask once
    trace_id        BLOB NOT NULL,
    asked_at        BIGINT NOT NULL,
    PRIMARY KEY (organisation_id, incident_id, region, number)
);
