"""Calculates the verdicts of a heartbeat monitor from the reports that the control plane accepted."""

from bisect import bisect_right
from math import ceil

from harness.spans import Span, State, Track

from .limits import JOB_GRACE, JOB_INTERVAL
from .log import InstallationLog, MonitorLog, Reading

# The control plane is back up to this long before the test sees that it is ready.
RETURN_DOUBT = 2.0


def verdicts(log: MonitorLog, installation: InstallationLog, reading: Reading, now: float) -> Track:
    created = reading.moment(log.revisions[0].call)
    starts = [created, *(reading.moment(call) for call in list(log.reports))]
    deadlines = [deadline(log, at, reading) for at in starts]
    excuses = [excuse(absence, starts, reading) for absence in installation.absences]

    def verdict_at(at: float) -> State:
        if at < created or not log.settings_at(at, reading).enabled:
            return "none"
        last = bisect_right(starts, at) - 1
        # History begins with the first report or the first deadline.
        in_time: State = "up" if last > 0 else "none"
        for absence, excused in zip(installation.absences, excuses):
            if excused.contains(at) and starts[last] < absence.end:
                if reading is Reading.LATE:
                    return "unknown"
                if deadlines[last] > absence.start:
                    return in_time
        return in_time if at < deadlines[last] else "down"

    edits = [reading.moment(one.call) for one in log.revisions]
    edges = [at for span in excuses for at in (span.start, span.end)]
    return Track.sampled(
        (at for at in [*starts, *deadlines, *edits, *edges] if at <= now), verdict_at
    )


def deadline(log: MonitorLog, reported_at: float, reading: Reading) -> float:
    """An edit moves a deadline that has not passed yet, but gives the job a whole interval unless it had less."""
    due = reported_at + log.settings_at(reported_at, reading).interval
    for revision in log.revisions[1:]:
        at, interval = reading.moment(revision.call), revision.settings.interval
        if reported_at < at < due + JOB_GRACE:
            due = max(reported_at + interval, min(due, at + interval))
    return due + JOB_GRACE


def excuse(absence: Span, reports: list[float], reading: Reading) -> Span:
    """From the start of an absence to the next deadline: in the rhythm of the job, or counted from the return."""
    if reading is Reading.LATE:
        return Span(absence.start, absence.end + JOB_INTERVAL + JOB_GRACE)
    last = max((at for at in reports if at < absence.end), default=absence.start)
    runs = max(1, ceil((absence.end - RETURN_DOUBT - last) / JOB_INTERVAL))
    return Span(absence.start, last + runs * JOB_INTERVAL + JOB_GRACE)
