"""Default regions and timeouts. Times are in seconds."""

REGIONS = ("east", "north", "west")
LIVENESS_GRACE = 5.0
GROUP_WAIT = 5.0
# If the target servers freeze for longer than this, checks are delayed, so timeline tests widen
# their tolerance.
STALL_THRESHOLD = 0.5

WAIT_TIMEOUT = 90.0
REQUEST_TIMEOUT = 30.0
START_TIMEOUT = 90.0
STOP_TIMEOUT = 40.0
# An agent can take a minute to reconnect after the control plane is killed, and history is only
# corrected after that.
SETTLE_TIMEOUT = 120.0
POLL_INTERVAL = 0.2
