"""Monitor settings and tolerances for the timeline test. Times are in seconds."""

STALE_AFTER = 10.0
# These two values mirror the product's defaults.
DEFAULT_STALE_INTERVALS = 3
DEFAULT_TIMEOUT = 10.0
# After a failure has lasted this long, regions without data are counted as failing.
MIN_UNCONFIRMED_OUTAGE = 120.0
JOB_INTERVAL = 12.0
LONG_JOB_INTERVAL = 3600.0
JOB_GRACE = 4.0
# Slow responses must exceed the warning threshold, so that the monitor becomes degraded.
WARN_LATENCY = 0.7
SLOW_RESPONSE_TIME = 0.9

# Chosen so that a run of 1,000 outages has one round for each installation event.
OUTAGES_PER_ROUND = 67
# The control plane may distrust an agent if three targets fail for that agent alone.
MAX_LOCAL_OUTAGES_PER_REGION = 2
# The wait after a round's last outage, so that all regions see the recovery.
COOLDOWN_SECONDS = 8.0

# The maximum error of a reported duration, in check intervals.
TOLERANCE_INTERVALS = 2
# Replaces the check interval when calculating a heartbeat monitor's tolerance, because heartbeat
# deadlines are exact.
JOB_TOLERANCE_INTERVAL = 2.0
# The maximum difference between two endpoints that report the same duration.
CONSISTENCY_TOLERANCE = 0.1
# An outage must be notified only if it lasts at least this long, and at least one check interval.
MIN_NOTIFIED_OUTAGE = 2.5
# Stopping an agent may lose the results of its last few seconds, up to this limit.
RESULT_LOSS_WINDOW = 2.5

POLL_INTERVAL = 3.0
MAX_PRINTED_FAILURES = 5
