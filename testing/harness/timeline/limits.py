"""Monitor settings and tolerances for the timeline test. Times are in seconds."""

STALE_AFTER_SECONDS = 10.0
# These two values must match HyperVerge's defaults for `stale_after` and `timeout`.
DEFAULT_STALE_INTERVALS = 3
DEFAULT_CHECK_TIMEOUT_SECONDS = 10.0
# After a failure has lasted this long, regions without data are counted as failing.
MIN_UNCONFIRMED_OUTAGE_SECONDS = 120.0
PING_INTERVAL_SECONDS = 12.0
LONG_PING_INTERVAL_SECONDS = 3600.0
PING_GRACE_SECONDS = 4.0
# Slow responses must exceed the warning threshold, so that the monitor becomes degraded.
WARN_LATENCY = 0.7
SLOW_RESPONSE_SECONDS = 0.9

# With this value, 1,000 outages take 15 rounds: one for each event in installation_events.py.
OUTAGES_PER_ROUND = 67
# If three targets fail for only one agent, the control plane may suspect the agent and ignore its
# failures, so stay below three.
MAX_LOCAL_OUTAGES_PER_REGION = 2
# The wait after a round's last outage, so that all regions see the recovery.
COOLDOWN_SECONDS = 8.0

# The maximum error of a reported duration, in check intervals.
TOLERANCE_INTERVALS = 2
# Heartbeat deadlines are exact, so a heartbeat monitor's tolerance is a multiple of this value
# instead of its much longer ping interval.
HEARTBEAT_TOLERANCE_STEP_SECONDS = 2.0
# The maximum difference between two endpoints that report the same duration.
CONSISTENCY_TOLERANCE_SECONDS = 0.1
# A notification is optional for an outage that is shorter than this, or than one check interval.
MIN_NOTIFIED_OUTAGE_SECONDS = 2.5
# Stopping an agent may lose the results of its last few seconds, up to this limit.
RESULT_LOSS_WINDOW_SECONDS = 2.5

POLL_INTERVAL_SECONDS = 3.0
MAX_PRINTED_FAILURES = 5
