"""Real agents and control planes in networks and fleets that change.

    python3 -m harness.fleet networks    # in testing/, inside scripts/test-environment

`make test-system` runs the short cases. `make campaign NAME=fleet` runs all, and prints their times.
"""
