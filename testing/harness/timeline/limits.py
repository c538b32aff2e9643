"""Monitor settings and tolerances for the timeline test. Times are in seconds."""

STALE_AFTER_SECONDS = 10.0
# These two values must match HyperVerge's defaults for `stale_after` and `timeout`.
DEFAULT_STALE_INTERVALS = 3
DEFAULT_CHECK_TIMEOUT_SECONDS = 10.0
# Sometimes one region fails while other regions have no data. If that lasts this long, the regions
# without data count as failing too.
MIN_UNCONFIRMED_OUTAGE_SECONDS = 120.0
PING_INTERVAL_SECONDS = 12.0
LONG_PING_INTERVAL_SECONDS = 3600.0
PING_GRACE_SECONDS = 4.0
# Both values are in seconds. A slow response must take longer than `WARN_LATENCY`, so that the
# monitor becomes degraded.
WARN_LATENCY = 0.7
SLOW_RESPONSE_SECONDS = 0.9

# This value splits 1,000 outages into 15 rounds. That is one round for each event in
# installation_events.py.
OUTAGES_PER_ROUND = 67
# Keep this limit below three. If three targets fail for only one agent, the control plane may
# decide that the agent is faulty, and ignore its failures.
MAX_LOCAL_OUTAGES_PER_REGION = 2
# After the last outage of a round, the test waits this long for all regions to see the recovery.
COOLDOWN_SECONDS = 8.0

# A reported duration may differ from the expected duration by this many check intervals.
TOLERANCE_INTERVALS = 2
# For heartbeat monitors, the tolerance is based on this value instead of the ping interval.
# Heartbeat deadlines are exact, so a whole ping interval would be too generous.
HEARTBEAT_TOLERANCE_STEP_SECONDS = 2.0
# When two API endpoints report the same duration, their values may differ by this much.
CONSISTENCY_TOLERANCE_SECONDS = 0.1
# Very short outages don't have to cause a notification. The limit is this value or one check
# interval, whichever is longer.
MIN_NOTIFIED_OUTAGE_SECONDS = 2.5
# When an agent stops, it may lose the results from this many seconds before the stop.
RESULT_LOSS_WINDOW_SECONDS = 2.5

POLL_INTERVAL_SECONDS = 3.0
MAX_PRINTED_FAILURES = 5
