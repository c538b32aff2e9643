CREATE TABLE objectives (
    organisation_id UUID NOT NULL,
    id              UUID NOT NULL,
    name            TEXT NOT NULL,
    spec            TEXT NOT NULL,   -- JSON: control-core's objective::ObjectiveSpec
    revision        BIGINT NOT NULL, -- 1 upward; also the ETag
    created_at      BIGINT NOT NULL,
    updated_at      BIGINT NOT NULL,
    PRIMARY KEY (organisation_id, id),
    UNIQUE (organisation_id, name)
);

-- The task `objectives` writes them.
CREATE TABLE objective_states (
    organisation_id UUID NOT NULL,
    objective_id    UUID NOT NULL,
    revision        BIGINT NOT NULL, -- of the objective
    calculated_at   BIGINT NOT NULL,
    state           TEXT NOT NULL,   -- JSON: the API's ObjectiveState
    PRIMARY KEY (organisation_id, objective_id)
);

-- When a monitor was slower than the limit of an objective. It outlasts the results.
CREATE TABLE slow_days (
    organisation_id UUID NOT NULL,
    monitor_id      UUID NOT NULL,
    limit_ms        BIGINT NOT NULL,
    day             BIGINT NOT NULL, -- since the Unix epoch
    checks          BIGINT NOT NULL, -- from which it was calculated; late results make them more
    timeline        TEXT NOT NULL,   -- JSON: control-core's uptime::Timeline
    PRIMARY KEY (organisation_id, monitor_id, limit_ms, day)
);
CREATE INDEX slow_days_old ON slow_days (day);

-- Changes of uptime by people. The table `corrections` has those that late results cause.
CREATE TABLE manual_corrections (
    organisation_id UUID NOT NULL,
    id              UUID NOT NULL,
    kind            TEXT NOT NULL,   -- exclude outage
    starts_at       BIGINT NOT NULL,
    ends_at         BIGINT NOT NULL,
    reason          TEXT NOT NULL,
    monitors        TEXT NOT NULL,   -- JSON: names, as in the request
    labels          TEXT NOT NULL,   -- JSON, as in the request
    monitor_count   BIGINT NOT NULL,
    created_by      UUID NOT NULL,
    created_at      BIGINT NOT NULL,
    PRIMARY KEY (organisation_id, id)
);

CREATE TABLE corrected_monitors (
    organisation_id UUID NOT NULL,
    monitor_id      UUID NOT NULL,
    correction_id   UUID NOT NULL,
    ends_at         BIGINT NOT NULL, -- of the correction
    PRIMARY KEY (organisation_id, monitor_id, correction_id)
);
CREATE INDEX corrected_monitors_old ON corrected_monitors (ends_at);

CREATE TABLE report_schedules (
    organisation_id UUID NOT NULL,
    id              UUID NOT NULL,
    name            TEXT NOT NULL,
    spec            TEXT NOT NULL,   -- JSON: control-core's report::ScheduleSpec
    revision        BIGINT NOT NULL, -- 1 upward; also the ETag
    created_at      BIGINT NOT NULL,
    updated_at      BIGINT NOT NULL,
    due_at          BIGINT,          -- of its next report; set in the transaction that adds the row
    PRIMARY KEY (organisation_id, id),
    UNIQUE (organisation_id, name)
);

CREATE TABLE report_mails (
    organisation_id UUID NOT NULL,
    schedule_id     UUID NOT NULL,
    id              UUID NOT NULL,   -- also the Message-ID
    recipient       TEXT NOT NULL,
    from_at         BIGINT NOT NULL,
    until_at        BIGINT NOT NULL,
    attempts        BIGINT NOT NULL,
    next_at         BIGINT,          -- also the end of an attempt's lease; null: sent, or given up
    sent_at         BIGINT,
    failure         TEXT,
    PRIMARY KEY (organisation_id, schedule_id, id)
);
CREATE INDEX report_mails_due ON report_mails (next_at) WHERE next_at IS NOT NULL;
