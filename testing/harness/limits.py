"""Default regions and timeouts. Times are in seconds."""

REGIONS = ("east", "north", "west")
LIVENESS_GRACE = 5.0
GROUP_WAIT = 5.0
# If the target servers freeze for longer than this, checks are delayed, so timeline tests widen
# their tolerance.
STALL = 0.5

WAIT_TIMEOUT = 90.0
REQUEST_DEADLINE = 30.0
START_DEADLINE = 90.0
STOP_DEADLINE = 40.0
# An agent can take a minute to reconnect after the control plane is killed, and history is only
# corrected after that.
SETTLE_DEADLINE = 120.0
POLL = 0.2
