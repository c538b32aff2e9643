"""Runs random outages and events against real processes, and verifies what the product reports.

The expected results (the ground truth) are computed from the targets' request logs. A "job" is a
simulated cron job that pings a heartbeat monitor.

| step | files |
|---|---|
| plan a round | plan.py, with the tables in monitor_events.py and installation_events.py |
| run it | rounds.py, monitor.py, controller.py, target.py |
| compute the ground truth | log.py, check_truth.py, job_truth.py, truth.py |
| compare | the table in checks/ |
"""
