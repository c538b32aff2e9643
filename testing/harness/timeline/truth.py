"""Computes the history and outages that HyperVerge must report for one monitor in one round."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

from harness.spans import Bounds, Span, State, StateTrack, split_span

from . import check_truth, job_truth
from .limits import HEARTBEAT_TOLERANCE_STEP_SECONDS, TOLERANCE_INTERVALS
from .log import InstallationLog, Interpretation, MonitorLog

# A check result may take this long to reach the control plane and open an incident.
RESULT_DELIVERY_SECONDS = 3.0


@dataclass(frozen=True)
class Outage:
    """A period in which the monitor may have been down. `length` gives its possible durations."""

    span: Span
    length: Bounds
    # Whether the outage lasted long enough that an incident must have opened.
    requires_incident: bool
    # Whether the outage has one clear start and one clear end. If so, its incident must match those
    # times. The end is unclear if the verdict becomes `unknown`, or if the quorum is lost while the
    # target is still failing.
    has_clear_bounds: bool


class GroundTruth:
    def __init__(
        self,
        log: MonitorLog,
        installation: InstallationLog,
        span: Span,
        stalls: Sequence[Span],
        now: float,
    ) -> None:
        self.log = log
        self.installation = installation
        self.span = span
        self.is_job = log.revisions[0].settings.is_job
        self.interval = (
            HEARTBEAT_TOLERANCE_STEP_SECONDS
            if self.is_job
            else max(revision.settings.interval for revision in log.revisions)
        )
        self.stalled_seconds = sum(stall.overlap(span) for stall in stalls)
        self.tolerance = TOLERANCE_INTERVALS * self.interval + self.stalled_seconds
        compute_verdicts = (
            job_truth.expected_verdicts if self.is_job else check_truth.expected_verdicts
        )
        self.verdicts = [
            compute_verdicts(log, installation, interpretation, now)
            for interpretation in Interpretation
        ]
        self.history = [self.with_maintenance(*pair) for pair in zip(self.verdicts, Interpretation)]
        self.outages = self.find_outages()

    def sections(self) -> list[Span]:
        """Splits the round into one period per fault.

        The test compares each period separately. Otherwise, errors in two faults could cancel out.
        """
        return split_span(
            self.span,
            (
                (earlier.span.end + later.span.start) / 2
                for earlier, later in pairwise(self.log.faults)
            ),
        )

    def is_suppressed(
        self, at: float, interpretation: Interpretation, kinds: Sequence[str]
    ) -> bool:
        labels = self.log.settings_at(at, interpretation).labels.items()
        return any(
            suppression.kind in kinds
            and suppression.span.contains(at)
            and (suppression.label is None or suppression.label in labels)
            for suppression in self.log.suppressions
        )

    def suppression_change_times(self, interpretation: Interpretation) -> list[float]:
        edit_times = [
            interpretation.effective_time(revision.api_call) for revision in self.log.revisions
        ]
        return [
            *edit_times,
            *(
                at
                for suppression in self.log.suppressions
                for at in (suppression.span.start, suppression.span.end)
            ),
        ]

    def suppression_states_during(self, span: Span) -> set[bool]:
        """Returns whether alerts were suppressed during `span`.

        The result is `{True}` for always, `{False}` for never, and `{True, False}` for sometimes.
        """
        return {
            self.is_suppressed(segment.start, interpretation, ("maintenance", "silence"))
            for interpretation in Interpretation
            for segment in split_span(span, self.suppression_change_times(interpretation))
        }

    def with_maintenance(self, verdicts: StateTrack, interpretation: Interpretation) -> StateTrack:
        def state_at(at: float) -> State:
            state = verdicts.at(at)
            return (
                "maintenance"
                if state != "none" and self.is_suppressed(at, interpretation, ("maintenance",))
                else state
            )

        return StateTrack.sampled(
            [*verdicts.times, *self.suppression_change_times(interpretation)], state_at
        )

    def find_outages(self) -> list[Outage]:
        def down_if_any_track_is_down(at: float) -> State:
            return "down" if any(track.at(at) == "down" for track in self.verdicts) else "up"

        possibly_down = StateTrack.sampled(
            (at for track in self.verdicts for at in track.times), down_if_any_track_is_down
        )
        outages: list[Outage] = []
        for span in possibly_down.spans("down", self.span):
            down_spans = [track.spans("down", span) for track in self.verdicts]
            lengths = [sum(segment.length for segment in segments) for segments in down_spans]
            # If the previous outage had no clear end, its incident may still be open.
            has_clear_start = not outages or self.has_clear_end(outages[-1].span)
            is_contiguous = all(len(segments) == 1 for segments in down_spans)
            has_clear_bounds = (
                has_clear_start
                and is_contiguous
                and self.has_clear_end(span)
                and not self.results_may_be_lost(span)
            )
            requires_incident = min(lengths) >= self.max_detection_seconds(
                span
            ) and not self.results_may_be_lost(span)
            outages.append(
                Outage(
                    span, Bounds(min(lengths), max(lengths)), requires_incident, has_clear_bounds
                )
            )
        return outages

    def has_clear_end(self, outage: Span) -> bool:
        if outage.end >= self.span.end:
            return False
        if all(track.at(outage.end) == "none" for track in self.verdicts):
            return True

        # Give the monitor one more interval to become `up`. If one region has no data, the monitor
        # stays `unknown` until every other region has recovered.
        track_end_times = [
            (track, segment.end)
            for track in self.verdicts
            for segment in track.spans("down", outage)[-1:]
        ]
        track_end_times += [(track, outage.end) for track in self.verdicts]
        is_up_soon = all(track.at(end + self.interval) == "up" for track, end in track_end_times)
        # The end is also unclear if the monitor goes down again right away. This can happen when an
        # edit lowers the quorum during the recovery. Both periods then belong to the same incident.
        following_interval = Span(outage.end, outage.end + self.interval)
        fails_again = any(track.spans("down", following_interval) for track in self.verdicts)
        return (
            is_up_soon
            and not fails_again
            and not any(fault.span.contains(outage.end) for fault in self.log.faults)
        )

    def results_may_be_lost(self, outage: Span) -> bool:
        """Returns whether the monitor may have been deleted before its results arrived."""
        deleted_at = self.log.revisions[-1].api_call.end
        notification_deadline = min(
            outage.end + self.tolerance + RESULT_DELIVERY_SECONDS, deleted_at
        )
        return self.log.deleted and any(
            downtime.start < notification_deadline for downtime in self.installation.downtimes
        )

    def max_detection_seconds(self, outage: Span) -> float:
        if self.is_job:
            return RESULT_DELIVERY_SECONDS + self.stalled_seconds
        confirmation_seconds = (
            max(revision.settings.fail_after for revision in self.log.revisions) * self.interval
        )
        is_cut_short = self.verdicts[0].at(outage.end) != "up"
        return (
            confirmation_seconds
            + (RESULT_DELIVERY_SECONDS if is_cut_short else 1.0)
            + self.stalled_seconds
        )
