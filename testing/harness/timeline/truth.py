"""What every place must say about one monitor in one round: its history and its outages."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

from harness.spans import Bounds, Span, State, Track, split

from . import check_truth, job_truth
from .limits import JOB_PRECISION, TOLERANCE
from .log import InstallationLog, MonitorLog, Reading

# The time that a result may need to reach the control plane and open an incident.
DELIVERY = 3.0


@dataclass(frozen=True)
class Outage:
    """A time in which the monitor was down, in at least one reading."""

    span: Span
    length: Bounds
    # It lasted so long that it must have an incident.
    is_certain: bool
    # It has one beginning and one end, so its incident has the same length. An outage that fades into
    # `unknown`, or drops below the quorum while the target still fails, is not distinct.
    is_distinct: bool


class Truth:
    def __init__(
        self,
        log: MonitorLog,
        installation: InstallationLog,
        span: Span,
        stalls: Sequence[Span],
        now: float,
    ) -> None:
        self.log, self.installation, self.span = log, installation, span
        self.is_job = log.revisions[0].settings.is_job
        self.interval = (
            JOB_PRECISION if self.is_job else max(one.settings.interval for one in log.revisions)
        )
        self.stalled = sum(stall.overlap(span) for stall in stalls)
        self.tolerance = TOLERANCE * self.interval + self.stalled
        calculate = job_truth.verdicts if self.is_job else check_truth.verdicts
        self.verdicts = [calculate(log, installation, reading, now) for reading in Reading]
        self.history = [self.with_maintenance(*pair) for pair in zip(self.verdicts, Reading)]
        self.outages = self.find_outages()

    def sections(self) -> list[Span]:
        """The round, cut between the faults, so that the errors of two outages cannot cancel out."""
        return split(
            self.span,
            ((one.span.end + other.span.start) / 2 for one, other in pairwise(self.log.faults)),
        )

    def is_suppressed(self, at: float, reading: Reading, kinds: Sequence[str]) -> bool:
        labels = self.log.settings_at(at, reading).labels.items()
        return any(
            one.kind in kinds
            and one.span.contains(at)
            and (one.label is None or one.label in labels)
            for one in self.log.suppressions
        )

    def suppression_edges(self, reading: Reading) -> list[float]:
        edits = [reading.moment(one.call) for one in self.log.revisions]
        return [
            *edits,
            *(at for one in self.log.suppressions for at in (one.span.start, one.span.end)),
        ]

    def suppressed_during(self, span: Span) -> set[bool]:
        """`{True}` if notifications were suppressed all the time, `{False}` if they never were."""
        return {
            self.is_suppressed(piece.start, reading, ("maintenance", "silence"))
            for reading in Reading
            for piece in split(span, self.suppression_edges(reading))
        }

    def with_maintenance(self, verdicts: Track, reading: Reading) -> Track:
        def state_at(at: float) -> State:
            state = verdicts.at(at)
            return (
                "maintenance"
                if state != "none" and self.is_suppressed(at, reading, ("maintenance",))
                else state
            )

        return Track.sampled([*verdicts.times, *self.suppression_edges(reading)], state_at)

    def find_outages(self) -> list[Outage]:
        def any_down(at: float) -> State:
            return "down" if any(track.at(at) == "down" for track in self.verdicts) else "up"

        possible = Track.sampled((at for track in self.verdicts for at in track.times), any_down)
        outages: list[Outage] = []
        for span in possible.spans("down", self.span):
            readings = [track.spans("down", span) for track in self.verdicts]
            lengths = [sum(piece.length for piece in pieces) for pieces in readings]
            # The incident of an outage without a clear end may still be open when the next one begins.
            starts_clearly = not outages or self.ends_clearly(outages[-1].span)
            is_whole = all(len(pieces) == 1 for pieces in readings)
            is_distinct = (
                starts_clearly and is_whole and self.ends_clearly(span) and not self.is_lost(span)
            )
            is_certain = min(lengths) >= self.time_to_notice(span) and not self.is_lost(span)
            outages.append(
                Outage(span, Bounds(min(lengths), max(lengths)), is_certain, is_distinct)
            )
        return outages

    def ends_clearly(self, outage: Span) -> bool:
        if outage.end >= self.span.end:
            return False
        if all(track.at(outage.end) == "none" for track in self.verdicts):
            return True
        # While a region has no data, the monitor is `unknown` until all the others have seen the recovery.
        ends = [
            (track, piece.end)
            for track in self.verdicts
            for piece in track.spans("down", outage)[-1:]
        ]
        ends += [(track, outage.end) for track in self.verdicts]
        is_up_soon = all(track.at(end + self.interval) == "up" for track, end in ends)
        # An edit of the quorum can bring the outage back while the regions recover. No recovery was confirmed in
        # between, so both parts share one incident.
        after = Span(outage.end, outage.end + self.interval)
        relapses = any(track.spans("down", after) for track in self.verdicts)
        return (
            is_up_soon
            and not relapses
            and not any(fault.span.contains(outage.end) for fault in self.log.faults)
        )

    def is_lost(self, outage: Span) -> bool:
        """Whether the monitor may have been deleted before the results of the outage arrived."""
        deleted_at = self.log.revisions[-1].call.end
        notified_by = min(outage.end + self.tolerance + DELIVERY, deleted_at)
        return self.log.deleted and any(
            one.start < notified_by for one in self.installation.absences
        )

    def time_to_notice(self, outage: Span) -> float:
        if self.is_job:
            return DELIVERY + self.stalled
        streak = max(one.settings.fail_after for one in self.log.revisions) * self.interval
        is_cut_short = self.verdicts[0].at(outage.end) != "up"
        return streak + (DELIVERY if is_cut_short else 1.0) + self.stalled
