"""Monitor settings and tolerances for the timeline test. Times are in seconds."""

STALE_AFTER = 10.0
# These two values mirror the product's defaults.
DEFAULT_STALE_INTERVALS = 3
DEFAULT_TIMEOUT = 10.0
# Once a failure lasts this long, regions without data count towards its quorum.
MIN_UNCONFIRMED_OUTAGE = 120.0
JOB_INTERVAL = 12.0
LONG_JOB_INTERVAL = 3600.0
JOB_GRACE = 4.0
# Slow responses must exceed the warning threshold, so that the monitor becomes degraded.
WARN_LATENCY = 0.7
SLOW_RESPONSE_TIME = 0.9

# Chosen so that a run of 1,000 outages has one round for each installation event.
OUTAGES_PER_ROUND = 67
# An agent can become distrusted once three targets fail only for that agent.
MAX_LOCAL_OUTAGES_PER_REGION = 2
# See `Pace.cooldown`.
COOLDOWN_SECONDS = 8.0

# The maximum error of a reported duration, in check intervals.
TOLERANCE_INTERVALS = 2
# Heartbeat deadlines are exact, so their tolerance uses this value instead of the job's interval.
JOB_TOLERANCE_INTERVAL = 2.0
# The maximum difference between two endpoints that report the same duration.
CONSISTENCY_TOLERANCE = 0.1
# An outage that is shorter than this, or than one interval, needs no notification.
MIN_NOTIFIED_OUTAGE = 2.5
# An agent that stops may lose the results from this many seconds before the stop.
RESULT_LOSS_WINDOW = 2.5

POLL_INTERVAL = 3.0
MAX_PRINTED_FAILURES = 5
