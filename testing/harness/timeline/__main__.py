"""Plays drawn outages against real processes. The exit code is 1 for a wrong answer, and 2 if the test cannot run."""

import argparse
import resource
import shutil
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack, closing
from pathlib import Path

from harness.alerting import Alerting
from harness.clock import INTERRUPTED
from harness.database import scratch_database
from harness.installation import SHORT_WAITS, Installation
from harness.limits import SETTLE_DEADLINE

from . import installation_events, monitor_events, report
from .draw import RoundPlan, draw
from .limits import PRINTED_FAILURES
from .pace import PACES
from .rounds import Round


class Options(argparse.Namespace):
    programs: Path
    seed: int
    outages: int
    per_monitor: int
    pace: str
    postgres: str | None
    installations: int
    round: list[int] | None
    event: list[str] | None
    monitor_event: list[str] | None
    deadline: float
    print: int


def parse_options() -> Options:
    parser = argparse.ArgumentParser(prog="python3 -m harness.timeline", description=__doc__)
    add = parser.add_argument
    add("programs", type=Path, help="the folder with the control plane and the agent")
    add("--seed", type=int, default=1)
    add(
        "--outages",
        type=int,
        default=40,
        help="how many to draw; each round has four to six jobs besides",
    )
    add(
        "--per-monitor",
        type=int,
        default=2,
        help="outages of a monitor; more need longer rounds, but fewer checks",
    )
    add(
        "--pace",
        choices=PACES,
        default="fast",
        help="check every 1 or 2 s, or at the default interval of 60 s",
    )
    add(
        "--postgres",
        metavar="URL",
        help="a server on which to create scratch databases; the default is SQLite",
    )
    add(
        "--installations",
        type=int,
        default=3,
        help="how many share the rounds, and run at the same time",
    )
    add("--round", type=int, action="append", help="play only this round")
    add(
        "--event",
        action="append",
        choices=installation_events.EVENTS,
        help="draw only this for the installation",
    )
    add(
        "--monitor-event",
        action="append",
        choices=monitor_events.EVENTS,
        help="draw only this for monitors",
    )
    add(
        "--deadline",
        type=float,
        default=SETTLE_DEADLINE,
        help="seconds to wait for right answers, at least 20",
    )
    add("--print", type=int, default=PRINTED_FAILURES, help="how many failures to describe in full")
    return parser.parse_args(namespace=Options())


def play(options: Options, plans: Sequence[RoundPlan], folder: Path, played: list[Round]) -> None:
    """Plays rounds on one installation. After each, it compares the earlier ones again."""
    folder.mkdir()
    rounds: list[Round] = []
    with ExitStack() as stack:
        database = (
            {"database.url": stack.enter_context(scratch_database(options.postgres))}
            if options.postgres
            else {}
        )
        installation = stack.enter_context(
            closing(Installation(options.programs, folder, {**SHORT_WAITS, **database}))
        )
        installation.open()
        # A round can outlast a session's access token.
        installation.api.token = installation.api.call(
            "POST", "api-tokens", {"name": "timeline", "role": "admin"}
        )["token"]
        alerting = Alerting(installation)
        for plan in plans:
            current = Round(installation, alerting, plan)
            current.play()
            current.settle(options.deadline)
            played.append(current)
            wrong = sum(bool(finding.problems) for finding in current.findings.values())
            took = (
                f"played {current.span.length:.0f} s, asked {time.time() - current.span.end:.0f} s"
            )
            print(
                f"round {plan.number} ({plan.event}): {wrong} of {len(plan.monitors)} monitors wrong; {took}",
                flush=True,
            )
            for earlier in rounds:
                earlier.compare_again(options.deadline)
            rounds.append(current)
        for earlier in rounds:
            earlier.compare_again(options.deadline)


def play_all(
    options: Options, plans: Sequence[RoundPlan], folder: Path, played: list[Round]
) -> bool:
    """Returns whether every round was played."""
    count = min(options.installations, len(plans))
    with ThreadPoolExecutor(count) as threads:
        shares = [
            threads.submit(
                play, options, plans[index::count], folder / f"installation-{index + 1}", played
            )
            for index in range(count)
        ]
        for share in as_completed(shares):
            if error := share.exception():
                traceback.print_exception(error)
                INTERRUPTED.set()
                return False
    return True


def main() -> int:
    options, started = parse_options(), time.monotonic()
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: INTERRUPTED.set())
    # Each monitor has a listening socket.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    events = options.event or list(installation_events.EVENTS)
    edits = options.monitor_event or list(monitor_events.EVENTS)
    plans = draw(
        options.seed, options.outages, options.per_monitor, events, edits, PACES[options.pace]
    )
    plans = [plan for plan in plans if options.round is None or plan.number in options.round]
    if not plans:
        print("There is no round to play. Check --outages and --round.")
        return 2
    print(
        f"seed {options.seed}, {options.outages} outages, {'PostgreSQL' if options.postgres else 'SQLite'}",
        flush=True,
    )
    folder = Path(tempfile.mkdtemp(prefix="hyperverge-timeline-"))
    played: list[Round] = []
    is_complete = play_all(options, plans, folder, played)

    played.sort(key=lambda one: one.plan.number)
    failures = [
        (one, finding) for one in played for finding in one.findings.values() if finding.problems
    ]
    for failure in failures[: options.print]:
        print(*report.failure(*failure), sep="\n")
    for _, finding in failures[options.print :]:
        print(f"WRONG: {finding.plan.settings.name}: {': '.join(finding.problems[0])}")
    partial_problems = [problem for one in played for problem in one.partial_problems]
    for problem in partial_problems:
        print(f"WRONG: {problem}")
    print(*report.summary(played), sep="\n")
    usages = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
    processor = sum(usage.ru_utime + usage.ru_stime for usage in usages)
    print(
        f"The run took {time.monotonic() - started:.0f} s, and {processor:.0f} s of processor time."
    )
    if is_complete and not failures and not partial_problems:
        shutil.rmtree(folder)
        return 0
    print(
        f"FAILED with seed {options.seed}. `--round N` repeats one round. The logs are in {folder}."
    )
    return 1 if failures or partial_problems else 2


sys.exit(main())
