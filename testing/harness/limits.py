"""The regions of an installation, and how long tests wait. Times are in seconds."""

REGIONS = ("east", "north", "west")
LIVENESS_GRACE = 5.0
GROUP_WAIT = 5.0
# A longer pause of the targets delays checks, so the timeline adds it to its tolerance.
STALL = 0.5

REQUEST_DEADLINE = 30.0
START_DEADLINE = 90.0
STOP_DEADLINE = 40.0
# An agent needs up to a minute to notice a killed control plane and connect again. The correction follows.
SETTLE_DEADLINE = 120.0
POLL = 0.2
