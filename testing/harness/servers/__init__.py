"""Compares HyperVerge's checks with the official clients of real servers.

Also compares cron schedules with the cronsim library. Run these tests with
`make campaign NAME=servers`.
"""
