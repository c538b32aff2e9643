"""Computes a monitor's expected verdicts from the requests that its target received."""

from collections.abc import Mapping, Sequence
from math import inf

from harness.spans import Span, State, StateTrack

from .limits import MIN_UNCONFIRMED_OUTAGE_SECONDS, RESULT_LOSS_WINDOW_SECONDS
from .log import InstallationLog, Interpretation, MonitorLog, MonitorSettings, Request

STATES_BY_SEVERITY: Sequence[State] = ("up", "degraded", "down")
# The target and the agent record slightly different times for the same check. This margin covers
# the difference. It matters when the time between two checks is close to `stale_after`.
TIMING_MARGIN_SECONDS = 0.5
# Checks that two agents start less than this far apart may reach the target in either order.
REORDER_MARGIN_SECONDS = 0.1


def expected_verdicts(
    log: MonitorLog, installation: InstallationLog, interpretation: Interpretation, now: float
) -> StateTrack:
    relevant_requests = [
        request
        for request in list(log.requests)
        if affects_verdict(request, log, installation, interpretation)
    ]
    regions = sorted({request.region for request in relevant_requests})
    requests = {
        region: [request for request in relevant_requests if request.region == region]
        for region in regions
    }
    tracks = {
        region: region_state_track(requests[region], log, interpretation, now) for region in regions
    }
    joined_at = join_times(requests, interpretation)
    revoked_at = {
        region: interpretation.effective_time(call)
        for region, call in installation.revocations.items()
    }

    def verdict_at(at: float, missing_votes_fail: bool) -> State:
        settings = log.settings_at(at, interpretation)
        if not settings.enabled:
            return "none"
        voters = [
            region
            for region in regions
            if is_assigned(region, settings)
            and joined_at[region] <= at < revoked_at.get(region, inf)
        ]
        votes = [tracks[region].at(at) for region in voters]
        state = quorum_verdict(votes, settings, interpretation)

        if missing_votes_fail and state in ("unknown", "none") and "down" in votes:
            return quorum_verdict(
                ["down" if vote in ("unknown", "none") else vote for vote in votes],
                settings,
                interpretation,
            )
        return state

    edit_times = [interpretation.effective_time(revision.api_call) for revision in log.revisions]
    change_times = [at for track in tracks.values() for at in track.times]
    times = [*edit_times, *change_times, *joined_at.values(), *revoked_at.values()]

    unconfirmed_outage_track = StateTrack.sampled(
        times, lambda at: "up" if verdict_at(at, False) == verdict_at(at, True) else "down"
    )
    min_length = MIN_UNCONFIRMED_OUTAGE_SECONDS + (
        TIMING_MARGIN_SECONDS if interpretation is Interpretation.EARLY else -TIMING_MARGIN_SECONDS
    )
    long_failures = [
        span
        for span in unconfirmed_outage_track.spans("down", Span(min(times), now))
        if span.length >= min_length
    ]
    return StateTrack.sampled(
        times, lambda at: verdict_at(at, any(span.contains(at) for span in long_failures))
    )


def join_times(
    requests: Mapping[str, Sequence[Request]], interpretation: Interpretation
) -> dict[str, float]:
    """Returns when each region gets its vote, which is at its first check.

    Another region's failure may have started just before that check, but arrived just after it.
    """
    first_checks = {region: own_requests[0].at for region, own_requests in requests.items()}
    margin = REORDER_MARGIN_SECONDS if interpretation is Interpretation.LATE else 0
    earliest = min(first_checks.values(), default=0)
    return {region: at + margin if at > earliest else at for region, at in first_checks.items()}


def is_assigned(region: str, settings: MonitorSettings) -> bool:
    return "*" in settings.regions or region in settings.regions


def affects_verdict(
    request: Request, log: MonitorLog, installation: InstallationLog, interpretation: Interpretation
) -> bool:
    settings = log.settings_at(request.at, interpretation)
    may_be_lost = any(
        region == request.region
        and stop.start - RESULT_LOSS_WINDOW_SECONDS <= request.at <= stop.end
        for region, stop in installation.agent_stops
    )
    return (
        settings.enabled
        and is_assigned(request.region, settings)
        and not (may_be_lost and interpretation is Interpretation.LATE)
    )


def region_state_track(
    requests: Sequence[Request], log: MonitorLog, interpretation: Interpretation, now: float
) -> StateTrack:
    """Returns the monitor's state in one region over time.

    When the monitor is paused, the state becomes `none`. It stays `none` until the next check.
    """
    pause_times = [
        interpretation.effective_time(revision.api_call)
        for revision in log.revisions
        if not revision.settings.enabled
    ]
    margin = (
        TIMING_MARGIN_SECONDS if interpretation is Interpretation.EARLY else -TIMING_MARGIN_SECONDS
    )
    changes: list[tuple[float, State]] = [(at, "none") for at in pause_times]
    state: State = "unknown"
    streak: list[Request] = []
    for request, next_at in zip(requests, [*(request.at for request in requests[1:]), now]):
        settings = log.settings_at(request.at, interpretation)
        streak = [*streak, request] if streak and streak[0].state == request.state else [request]
        if len(streak) >= required_consecutive_checks(state, request.state, settings):
            state = request.state
            changes.append((streak[0].at, state))
        paused_at = min(filter(Span(request.at, next_at).contains, pause_times), default=inf)
        is_stale = min(next_at, paused_at) - request.at > settings.effective_stale_after + margin
        if is_stale:
            changes.append((request.at + settings.interval, "unknown"))
        if is_stale or paused_at < inf:
            state = "unknown"
            streak = []
    return StateTrack(changes)


def required_consecutive_checks(state: State, observed: State, settings: MonitorSettings) -> int:
    if state == "unknown":
        return settings.fail_after if observed == "down" else 1
    return (
        settings.fail_after
        if STATES_BY_SEVERITY.index(observed) > STATES_BY_SEVERITY.index(state)
        else settings.recover_after
    )


def quorum_verdict(
    votes: Sequence[State], settings: MonitorSettings, interpretation: Interpretation
) -> State:
    if isinstance(settings.quorum, int):
        quorum = settings.quorum
    else:
        quorum = max(1, len(votes) if settings.quorum == "all" else len(votes) // 2 + 1)

    down_count = votes.count("down")
    without_data = votes.count("unknown") + votes.count("none")
    if down_count >= quorum:
        return "down"
    if down_count + votes.count("degraded") >= quorum:
        return "degraded"
    if len(votes) < quorum:
        # There are too few regions to reach the quorum, so the monitor can't be down. The test
        # accepts both `up` and `unknown`.
        return "up" if interpretation is Interpretation.EARLY else "unknown"

    if down_count + without_data < quorum:
        return "up"
    # A resumed monitor may still appear paused (`none`) until its first results arrive.
    return "none" if "none" in votes and interpretation is Interpretation.EARLY else "unknown"
