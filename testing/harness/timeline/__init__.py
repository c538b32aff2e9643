"""Plays drawn outages and ordinary events against real processes, and compares what they report with the truth.

The truth comes from the request log of the targets.

| step | files |
|---|---|
| draw a round | draw.py, with the tables in monitor_events.py and installation_events.py |
| play it | rounds.py, monitor.py, stage.py, target.py |
| calculate the truth | log.py, check_truth.py, job_truth.py, truth.py |
| compare | the table in checks/ |
"""
