"""Default regions and timeouts. Times are in seconds."""

REGIONS = ("east", "north", "west")
# Tests use these values for the settings `liveness.grace` and `correlator.group_wait`.
LIVENESS_GRACE_SECONDS = 5.0
GROUP_WAIT_SECONDS = 5.0
# If the target servers freeze for longer than this, checks are delayed, so timeline tests widen
# their tolerance.
SERVER_STALL_THRESHOLD_SECONDS = 0.5

WAIT_TIMEOUT = 90.0
REQUEST_TIMEOUT = 30.0
START_TIMEOUT = 90.0
STOP_TIMEOUT = 40.0
# An agent can take a minute to reconnect after the control plane is killed, and history is only
# corrected after that.
SETTLE_TIMEOUT = 120.0
POLL_INTERVAL = 0.2
