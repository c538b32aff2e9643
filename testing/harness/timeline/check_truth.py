"""Calculates the verdicts of a monitor from the requests that its target saw."""

from collections.abc import Sequence
from math import inf

from harness.spans import Span, State, Track

from .limits import UNCONFIRMED_AFTER, UNSENT_RESULTS
from .log import InstallationLog, MonitorLog, Reading, Request, Settings

SEVERITY: Sequence[State] = ("up", "degraded", "down")
# The target and the agent date a check a little differently, which matters for a gap near `stale_after`.
GAP_DOUBT = 0.5


def verdicts(log: MonitorLog, installation: InstallationLog, reading: Reading, now: float) -> Track:
    counted = [one for one in list(log.requests) if counts(one, log, installation, reading)]
    regions = sorted({one.region for one in counted})
    requests = {region: [one for one in counted if one.region == region] for region in regions}
    tracks = {region: region_track(requests[region], log, reading, now) for region in regions}
    revoked = {region: reading.moment(call) for region, call in installation.revocations.items()}

    def verdict_at(at: float, is_lasting: bool) -> State:
        settings = log.settings_at(at, reading)
        if not settings.enabled:
            return "none"
        voters = [
            region
            for region in regions
            if is_assigned(region, settings)
            and requests[region][0].at <= at < revoked.get(region, inf)
        ]
        votes = [tracks[region].at(at) for region in voters]
        state = verdict(votes, settings, reading)
        if is_lasting and state in ("unknown", "none") and "down" in votes:
            return verdict(
                ["down" if vote in ("unknown", "none") else vote for vote in votes],
                settings,
                reading,
            )
        return state

    edits = [reading.moment(one.call) for one in log.revisions]
    changes = [at for track in tracks.values() for at in track.times]
    first_checks = [seen[0].at for seen in requests.values()]
    times = [*edits, *changes, *first_checks, *revoked.values()]

    unconfirmed = Track.sampled(
        times, lambda at: "up" if verdict_at(at, False) == verdict_at(at, True) else "down"
    )
    min_length = UNCONFIRMED_AFTER + (GAP_DOUBT if reading is Reading.EARLY else -GAP_DOUBT)
    lasting = [
        span
        for span in unconfirmed.spans("down", Span(min(times), now))
        if span.length >= min_length
    ]
    return Track.sampled(
        times, lambda at: verdict_at(at, any(span.contains(at) for span in lasting))
    )


def is_assigned(region: str, settings: Settings) -> bool:
    return "*" in settings.regions or region in settings.regions


def counts(
    request: Request, log: MonitorLog, installation: InstallationLog, reading: Reading
) -> bool:
    settings = log.settings_at(request.at, reading)
    may_be_lost = any(
        region == request.region and stop.start - UNSENT_RESULTS <= request.at <= stop.end
        for region, stop in installation.agent_stops
    )
    return (
        settings.enabled
        and is_assigned(request.region, settings)
        and not (may_be_lost and reading is Reading.LATE)
    )


def region_track(
    requests: Sequence[Request], log: MonitorLog, reading: Reading, now: float
) -> Track:
    """The state of one region. A pause ends its streak, and it is `none` until its next check."""
    pauses = [reading.moment(one.call) for one in log.revisions if not one.settings.enabled]
    doubt = GAP_DOUBT if reading is Reading.EARLY else -GAP_DOUBT
    changes: list[tuple[float, State]] = [(at, "none") for at in pauses]
    state: State = "unknown"
    streak: list[Request] = []
    for request, next_at in zip(requests, [*(one.at for one in requests[1:]), now]):
        settings = log.settings_at(request.at, reading)
        streak = [*streak, request] if streak and streak[0].answer == request.answer else [request]
        if len(streak) >= streak_needed(state, request.answer, settings):
            state = request.answer
            changes.append((streak[0].at, state))
        paused_at = min(filter(Span(request.at, next_at).contains, pauses), default=inf)
        is_stale = min(next_at, paused_at) - request.at > settings.longest_gap + doubt
        if is_stale:
            changes.append((request.at + settings.interval, "unknown"))
        if is_stale or paused_at < inf:
            state, streak = "unknown", []
    return Track(changes)


def streak_needed(state: State, answer: State, settings: Settings) -> int:
    if state == "unknown":
        return 1 if answer == "up" else settings.fail_after
    return (
        settings.fail_after
        if SEVERITY.index(answer) > SEVERITY.index(state)
        else settings.recover_after
    )


def verdict(votes: Sequence[State], settings: Settings, reading: Reading) -> State:
    if isinstance(settings.quorum, int):
        quorum = settings.quorum
    else:
        quorum = max(1, len(votes) if settings.quorum == "all" else len(votes) // 2 + 1)
    down, without_data = votes.count("down"), votes.count("unknown") + votes.count("none")
    if down >= quorum:
        return "down"
    if down + votes.count("degraded") >= quorum:
        return "degraded"
    if len(votes) < quorum:
        # It cannot be down. Whether it is up is left open.
        return "up" if reading is Reading.EARLY else "unknown"
    if down + without_data < quorum:
        return "up"
    # The wait for the first checks after a pause may count as part of the pause.
    return "none" if "none" in votes and reading is Reading.EARLY else "unknown"
