"""Default regions and timeouts. Times are in seconds."""

REGIONS = ("east", "north", "west")
# Tests use these values for the settings `liveness.grace` and `correlator.group_wait`.
LIVENESS_GRACE_SECONDS = 5.0
GROUP_WAIT_SECONDS = 5.0
# A pause in the target servers counts as a stall if it lasts longer than this. Stalls delay checks,
# so timeline tests add the stalled time to their tolerance.
SERVER_STALL_THRESHOLD_SECONDS = 0.5

WAIT_TIMEOUT = 90.0
REQUEST_TIMEOUT = 30.0
# An on-demand check can wait up to 27 seconds for its turn before it starts.
ON_DEMAND_CHECK_TIMEOUT = 60.0
START_TIMEOUT = 90.0
STOP_TIMEOUT = 40.0
# How long to wait for the control plane to report correct results. After a crash, an agent can take
# a minute to reconnect and upload its missing results.
SETTLE_TIMEOUT = 120.0
POLL_INTERVAL = 0.2
