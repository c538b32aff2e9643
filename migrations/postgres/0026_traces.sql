-- Route traces: the order for an agent, and its answer.
CREATE TABLE traces (
    organisation_id UUID NOT NULL,
    id              UUID NOT NULL,
    agent_id        TEXT NOT NULL,
    region          TEXT NOT NULL,
    address         TEXT,                      -- with the port; null if the region has none to trace
    request_id      UUID,                      -- set if a person asked, the same in all regions
    asked_at        BIGINT NOT NULL,
    expires_at      BIGINT NOT NULL,
    envelope        BYTEA,                     -- wire Envelope of the TraceOrder, while it is open
    answer          BYTEA,                     -- wire TraceAnswer
    answered_at     BIGINT,
    PRIMARY KEY (organisation_id, id)
);
CREATE INDEX traces_open ON traces (expires_at) WHERE answer IS NULL;
CREATE INDEX traces_asked ON traces (organisation_id, asked_at);

-- The traces of an incident. Incidents of one address share theirs.
CREATE TABLE incident_traces (
    organisation_id UUID NOT NULL,
    incident_id     UUID NOT NULL,
    region          TEXT NOT NULL,
    number          BIGINT NOT NULL,           -- from 0 in each region, so that two schedulers ask once
    trace_id        UUID NOT NULL,
    asked_at        BIGINT NOT NULL,
    PRIMARY KEY (organisation_id, incident_id, region, number)
);
