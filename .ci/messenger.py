"""Runs the measurements of .ci/measure-messenger in alternating rounds, and prints the medians."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from statistics import median

from messenger_cases import Build, Case, filled, measurements, storage

USERS, RATE = 20_000, 200
Results = dict[tuple[str, str], dict[str, list[float]]]  # by case and figure, then by build


def parse_options() -> argparse.Namespace:
    names = list(measurements(False, USERS, RATE))
    parser = argparse.ArgumentParser(".ci/measure-messenger", formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add("names", nargs="*", default=[name for name in names if name != "profile"], help=", ".join(names))
    add("--builds", choices=["both", "base", "new"], default="both", help="builds to run")
    add("--nodes", type=int, default=3, help="nodes of the cluster")
    add("--rounds", type=int, default=5, help="rounds of each measurement")
    add("--hold", type=int, default=60, help="seconds for which a rate must hold, or is profiled")
    add("--probe", type=int, default=4, help="seconds of each probe of a search")
    add("--start-rate", type=float, help="first rate of the searches, in place of the last one found")
    add("--rate", type=float, default=RATE, help="messages per second, where the rate is fixed")
    add("--users", type=int, default=USERS, help="users for messenger, push, waits, cpu, storage and profile")
    add("--messages", type=int, default=100_000, help="messages for storage")
    add("--check", choices=["all", "connected", "none"], default="all", help="users whose unread counts are checked")
    add("--flags", default="", help="more flags for bench messenger and broadcast, as in --flags='--devices 2000'")
    add("--prepare", action="store_true", help="only make the data folders and backups")
    add("--fresh", action="store_true", help="discard the new build's data, after a change of what it stores")
    add("--quick", action="store_true", help="one short round at a twentieth of the size")
    options = parser.parse_args()
    if unknown := set(options.names) - set(names):
        parser.error(f"unknown measurement {unknown.pop()}: must be one of {', '.join(names)}")
    if options.quick:
        options.rounds, options.hold, options.messages = 1, 2, 400
    if options.names == ["profile"]:
        options.rounds = 1
    return options


def prepare(build: Build, case: Case) -> None:
    if case.population:
        build.populated(case)
    if case.measure is storage:
        filled(build, case)
    if build.options.start_rate:
        build.cache.mkdir(exist_ok=True)
        (build.cache / f"rate-{case.name}").write_text(str(build.options.start_rate))


def measure(build: Build, case: Case, results: Results) -> bool:
    """Adds one round of a case to the results, and reports whether it succeeded."""
    began = time.monotonic()
    try:
        figures = case.measure(build, case)
    except (subprocess.CalledProcessError, ConnectionError) as error:
        print(f"FAILED: {case.name} of {build.name}: {error}", flush=True)
        return False
    for figure, value in figures.items():
        results.setdefault((case.name, figure), {}).setdefault(build.name, []).append(value)
    about = {"case": case.name, "build": build.name, "took_s": round(time.monotonic() - began)}
    print(json.dumps(about | figures), file=sys.stderr)
    with (build.folder / "results.jsonl").open("a") as log:
        print(json.dumps(about | figures | {"at": time.strftime("%FT%T"), "args": sys.argv[1:]}), file=log)
    return True


def report(results: Results, first: str) -> None:
    def cell(values: list[float] | None) -> str:
        return f"{median(values):.2f} ({min(values):.2f} to {max(values):.2f}, n={len(values)})" if values else ""

    def ratio(a: list[float] | None, b: list[float] | None) -> str:
        return f"{median(a) / median(b):.2f}" if a and b and median(b) else ""

    print("\n| case | figure | base | new | new / base | new / first case |\n" + "|---" * 6 + "|")
    for (case, figure), values in results.items():
        base, new = values.get("base"), values.get("new")
        reference = results.get((first, figure), {}).get("new") if case != first else None
        print(f"| {case} | {figure} | {cell(base)} | {cell(new)} | {ratio(new, base)} | {ratio(new, reference)} |", flush=True)


def main() -> int:
    options, work = parse_options(), Path(os.environ["MEASURE_DIR"])
    builds = [Build(work / name, options) for name in ("base", "new") if options.builds in (name, "both")]
    if options.fresh:
        shutil.rmtree(Build(work / "new", options).cache, ignore_errors=True)
    succeeded = True
    for name in options.names:
        print(f"{name}: {os.cpu_count()} processors, load {os.getloadavg()[0]:.1f}", file=sys.stderr)
        cases = measurements(options.quick, options.users, options.rate)[name]
        runs = [(build, case) for case in cases for build in builds]
        for build, case in runs:
            prepare(build, case)
        if options.prepare:
            continue
        results: Results = {}
        for _ in range(options.rounds):
            for build, case in runs:
                succeeded &= measure(build, case, results)
            runs.reverse()
        report(results, cases[0].name)
    return 0 if succeeded else 1


if __name__ == "__main__":
    sys.exit(main())
