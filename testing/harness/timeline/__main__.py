"""Runs the timeline test. Exits with 1 for incorrect results, and 2 if the test couldn't run."""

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

from harness.alerting import AlertReceivers
from harness.clock import INTERRUPTED
from harness.database import scratch_database
from harness.installation import SHORT_WAITS, Installation
from harness.limits import SETTLE_TIMEOUT

from . import installation_events, monitor_events, report
from .limits import MAX_PRINTED_FAILURES
from .pace import PACES
from .plan import RoundPlan, generate_rounds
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
    add_argument = parser.add_argument
    add_argument(
        "programs", type=Path, help="the directory that contains the control plane and the agent"
    )
    add_argument("--seed", type=int, default=1)
    add_argument(
        "--outages",
        type=int,
        default=40,
        help="outages to generate; each round also has four to six heartbeat monitors",
    )
    add_argument(
        "--per-monitor",
        type=int,
        default=2,
        help="outages per monitor; more outages need longer rounds, but fewer checks",
    )
    add_argument(
        "--pace",
        choices=PACES,
        default="fast",
        help="check every 1 or 2 s, or at the default interval of 60 s",
    )
    add_argument(
        "--postgres",
        metavar="URL",
        help="a server on which to create scratch databases; the default is SQLite",
    )
    add_argument(
        "--installations",
        type=int,
        default=3,
        help="installations to run in parallel",
    )
    add_argument("--round", type=int, action="append", help="run only this round")
    add_argument(
        "--event",
        action="append",
        choices=installation_events.EVENTS,
        help="use only this installation event",
    )
    add_argument(
        "--monitor-event",
        action="append",
        choices=monitor_events.EVENTS,
        help="use only this monitor event",
    )
    add_argument(
        "--deadline",
        type=float,
        default=SETTLE_TIMEOUT,
        help="seconds to wait for correct results, at least 20",
    )
    add_argument(
        "--print",
        type=int,
        default=MAX_PRINTED_FAILURES,
        help="how many failures to describe in full",
    )
    return parser.parse_args(namespace=Options())


def run_rounds(
    options: Options, plans: Sequence[RoundPlan], directory: Path, finished_rounds: list[Round]
) -> None:
    """Runs the planned rounds on one installation.

    After each round, rechecks all earlier rounds.
    """
    directory.mkdir()
    rounds: list[Round] = []
    with ExitStack() as stack:
        database_settings = (
            {"database.url": stack.enter_context(scratch_database(options.postgres))}
            if options.postgres
            else {}
        )
        installation = stack.enter_context(
            closing(Installation(options.programs, directory, {**SHORT_WAITS, **database_settings}))
        )
        installation.open()

        # Use an API token, because a session's access token could expire during a round.
        response = installation.api.call(
            "POST", "api-tokens", {"name": "timeline", "role": "admin"}
        )
        installation.api.token = response["token"]
        alert_receivers = AlertReceivers(installation)
        for plan in plans:
            current_round = Round(installation, alert_receivers, plan)
            current_round.run()
            current_round.verify_and_retire(options.deadline)
            finished_rounds.append(current_round)

            failed_count = sum(
                bool(comparison.problems) for comparison in current_round.comparisons.values()
            )
            timing = f"played {current_round.span.length:.0f} s, asked {time.time() - current_round.span.end:.0f} s"
            print(
                f"round {plan.number} ({plan.event}): "
                f"{failed_count} of {len(plan.monitors)} monitors wrong; {timing}",
                flush=True,
            )

            for earlier_round in rounds:
                earlier_round.recheck(options.deadline)
            rounds.append(current_round)
        for earlier_round in rounds:
            earlier_round.recheck(options.deadline)


def run_in_parallel(
    options: Options, plans: Sequence[RoundPlan], directory: Path, finished_rounds: list[Round]
) -> bool:
    """Runs the rounds in parallel on several installations.

    Returns whether every round completed.
    """
    count = min(options.installations, len(plans))
    with ThreadPoolExecutor(count) as pool:
        futures = [
            pool.submit(
                run_rounds,
                options,
                plans[index::count],
                directory / f"installation-{index + 1}",
                finished_rounds,
            )
            for index in range(count)
        ]
        for future in as_completed(futures):
            if error := future.exception():
                traceback.print_exception(error)
                INTERRUPTED.set()
                return False
    return True


def main() -> int:
    options = parse_options()
    started_at = time.monotonic()
    for signal_number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(signal_number, lambda *_: INTERRUPTED.set())

    # Raise the open file limit, because each monitor's target needs a listening socket.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    events = options.event or list(installation_events.EVENTS)
    monitor_event_names = options.monitor_event or list(monitor_events.EVENTS)
    plans = generate_rounds(
        options.seed,
        options.outages,
        options.per_monitor,
        events,
        monitor_event_names,
        PACES[options.pace],
    )
    plans = [plan for plan in plans if options.round is None or plan.number in options.round]
    if not plans:
        print("There is no round to play. Check --outages and --round.")
        return 2

    print(
        f"seed {options.seed}, {options.outages} outages, "
        f"{'PostgreSQL' if options.postgres else 'SQLite'}",
        flush=True,
    )

    directory = Path(tempfile.mkdtemp(prefix="hyperverge-timeline-"))
    finished_rounds: list[Round] = []
    is_complete = run_in_parallel(options, plans, directory, finished_rounds)

    finished_rounds.sort(key=lambda test_round: test_round.plan.number)
    failures = [
        (test_round, comparison)
        for test_round in finished_rounds
        for comparison in test_round.comparisons.values()
        if comparison.problems
    ]
    for failure in failures[: options.print]:
        print(*report.describe_failure(*failure), sep="\n")

    for _, comparison in failures[options.print :]:
        print(f"WRONG: {comparison.plan.settings.name}: {': '.join(comparison.problems[0])}")
    partial_outage_problems = [
        problem for test_round in finished_rounds for problem in test_round.partial_outage_problems
    ]
    for problem in partial_outage_problems:
        print(f"WRONG: {problem}")

    print(*report.summarise_rounds(finished_rounds), sep="\n")
    usages = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
    cpu_seconds = sum(usage.ru_utime + usage.ru_stime for usage in usages)
    print(
        f"The run took {time.monotonic() - started_at:.0f} s, "
        f"and {cpu_seconds:.0f} s of processor time."
    )

    if is_complete and not failures and not partial_outage_problems:
        shutil.rmtree(directory)
        return 0
    print(
        f"FAILED with seed {options.seed}. `--round N` repeats one round. The "
        f"logs are in {directory}."
    )
    return 1 if failures or partial_outage_problems else 2


sys.exit(main())
