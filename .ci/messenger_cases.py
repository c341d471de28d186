"""The measurements of .ci/measure-messenger. docs/messenger.md explains them."""

import argparse
import hashlib
import json
import shutil
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from messenger_cluster import Cluster

Figures = dict[str, float]


@dataclass
class Case:
    name: str
    measure: Callable[[Build, Case], Figures]
    population: str  # the flags that define users and rooms; "" for an empty cluster
    flags: str = ""


class Build:
    def __init__(self, folder: Path, options: argparse.Namespace) -> None:
        self.name, self.folder, self.options = folder.name, folder, options
        self.cluster = Cluster(folder, options.nodes)
        self.cache = folder / f"cache-{options.nodes}{'-quick' if options.quick else ''}"

    def populated(self, case: Case) -> Path:
        """Returns the data folder with a case's users and rooms, which is made once."""
        saved = self.cache / hashlib.sha256(case.population.encode()).hexdigest()[:12]
        if not saved.exists():
            with self.cluster.running() as cluster:
                cluster.bench(f"messenger --name m --populate-only --check {self.options.check} {case.population}")
                cluster.await_idle(12)  # consumers save their progress every 10 s
            self.cache.mkdir(exist_ok=True)
            unindexed = cluster.data.replace(self.folder / "unindexed")
            with self.cluster.running(unindexed) as cluster:  # a start indexes the rest without delay
                shutil.rmtree(unindexed)
                cluster.await_idle(6)
            cluster.data.rename(saved)
        return saved

    def command(self, case: Case, flags: str) -> str:
        common = f"messenger --name m --populated --heartbeat 2s --check {self.options.check}"
        return f"{common} {case.population} {case.flags} {flags} {self.options.flags}"

    def bench(self, case: Case, flags: str, on_counting: Callable[[int], object] = lambda pid: None) -> Any:
        with self.cluster.running(self.populated(case)) as cluster:
            return cluster.bench(self.command(case, flags), on_counting)


def rate(build: Build, case: Case) -> Figures:
    options, last = build.options, build.cache / f"rate-{case.name}"
    start = last.read_text().strip() if last.exists() else 200
    search = "--rate 20" if options.quick else f"--start-rate {start} --probe {options.probe}s"
    result = build.bench(case, f"{search} --duration {options.hold}s")
    if result["held"] and not options.quick:
        last.write_text(str(result["per_s"]))
    reconnect = {"reconnect, s": result["reconnect_s"]} if "reconnect_s" in result else {}
    return {"messages/s": result["per_s"] if result["held"] else 0} | reconnect


def costs(result: Any) -> Figures:
    return {f"{who} CPU per message, ms": 1000 * result[f"{who}_cpu_s"] / result["messages"] for who in ("node", "client")}


def experience(result: Any) -> Figures:
    """Returns what users waited for at a fixed rate, and what that cost."""
    figures = {"held": float(result["held"]), "pushes per message": result["pushes"] / result["messages"]}
    for path in ("ack", "delivery", "list", "first_push", "push"):
        figures |= {f"{path.replace('_', ' ')} {p}, ms": result[path][f"{p}_ms"] for p in ("p50", "p99")}
    return figures | {"first pushes timed": result["first_push"]["samples"]} | costs(result)


def waits(build: Build, case: Case) -> Figures:
    return experience(build.bench(case, f"--rate {build.options.rate} --duration {build.options.hold}s"))


def realistic(build: Build, case: Case) -> Figures:
    result = build.bench(case, f"--duration {build.options.hold}s" + (" --warm-up 1s" if build.options.quick else ""))
    cost = result["cost"]
    return experience(result) | {
        "users": result["users"],
        "node CPU per silent message, ms": result["silent"]["cost"]["cpu_ms_per_message"],
        "node CPU per push, ms": result.get("cpu_ms_per_push", 0),
        "messages/s per core": result["per_s"] / cost["cores"],
        "users per core": result["users"] / cost["cores"],
        "unindexed events before": cost["index_backlog_events"][0],
        "unindexed events after": cost["index_backlog_events"][1],
    }


def sends(build: Build, case: Case) -> Figures:
    common = f"--seconds {min(build.options.hold, 10)} --warm-up 1s"
    with build.cluster.running() as cluster:
        lone, many = (cluster.bench(f"{flags} {common}") for flags in ("--rooms 1 --window 1", "--sessions 32"))
    acks = {"lone sender's ack p50, ms": lone["p50_ms"], "ack p50, ms": many["p50_ms"]}
    return acks | {"messages/s": many["per_s"]} | costs(many)


def reconnect(build: Build, case: Case) -> Figures:
    return {"reconnect, s": build.bench(case, "--rate 20 --duration 1s --warm-up 0s --reconnect")["reconnect_s"]}


def cpu(build: Build, case: Case) -> Figures:
    return costs(build.bench(case, f"--rate {build.options.rate} --duration {min(build.options.hold, 10)}s"))


def profile(build: Build, case: Case) -> Figures:
    def record(client: int) -> None:
        profiles = build.cluster.profiles([*build.cluster.pids, client], f"profile?seconds={build.options.hold}")
        names = [f"node{i + 1}" for i in range(build.options.nodes)]
        for name, data in zip([*names, "client"], profiles, strict=True):
            (build.folder / f"{name}.pprof").write_bytes(data)

    result = build.bench(case, f"--rate {build.options.rate} --duration {build.options.hold + 2}s", record)
    print(f"go tool pprof -top {build.folder}/node*.pprof")
    return costs(result)


def page(build: Build, case: Case) -> Figures:
    times = build.bench(case, "--rate 1 --duration 1s --warm-up 0s")["first_page"]
    return {"first page p50, ms": times["p50_ms"], "first page longest, ms": times["longest_ms"]}


def memory(build: Build, case: Case) -> Figures:
    with build.cluster.running(build.populated(case), sample_heap=True) as cluster:
        cluster.await_idle(3)
        sizes = [cluster.live_bytes()]
        command = build.command(case, "--rate 2 --duration 8s")

        def sample(client: int) -> None:
            sizes.append(cluster.live_bytes())
            cluster.profiles([client], "cmdline")  # fails if the users have already left

        result = cluster.bench(command, sample)
    return {"KiB per connected user": (sizes[1] - sizes[0]) / result["connected"] / 1024}


def broadcast(build: Build, case: Case) -> Figures:
    with build.cluster.running() as cluster:
        result = cluster.bench(f"broadcast {case.flags} {build.options.flags}")
    slowest = {f"slowest {room} push, s": result[room]["longest_ms"] / 1000 for room in ("channel", "direct")}
    return slowest | {"direct push p99, s": result["direct"]["p99_ms"] / 1000}


def filled(build: Build, case: Case) -> Path:
    """Returns a folder with backups from before and after the messages, and the growth. It is made once."""
    messages, per_second = build.options.messages, build.options.rate
    folder, source = build.cache / f"filled-{messages}", build.populated(case)
    if (folder / "growth.json").exists():
        return folder
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    build.bench(case, f"--rate {per_second} --duration {messages / per_second}s --warm-up 0s")
    sizes = []
    for name, data in (("before", source), ("after", build.cluster.data.rename(folder / "data"))):
        with build.cluster.running(data) as cluster:  # the start moves the write-ahead log into tables
            backup = json.loads(cluster.call("backup", "create", "--to", folder / name))
        sizes.append({"events": backup["events"], "event bytes": backup["bytes"], "table bytes": cluster.table_bytes()})
    growth = {f"{key} per message": (sizes[1][key] - sizes[0][key]) / messages for key in sizes[0]}
    (folder / "growth.json").write_text(json.dumps(growth | {"filled at messages/s": per_second}))
    return folder


def storage(build: Build, case: Case) -> Figures:
    folder, seconds = filled(build, case), []
    for name in ("before", "after"):
        with build.cluster.running() as cluster:
            began = time.monotonic()
            cluster.call("backup", "restore", "--live", "--from", folder / name)
            seconds.append(time.monotonic() - began)
    growth: Figures = json.loads((folder / "growth.json").read_text())
    return growth | {"restore, s": seconds[1], "restore less that of the population, s": seconds[1] - seconds[0]}


def measurements(quick: bool, app_users: int, per_second: float) -> dict[str, list[Case]]:
    """Returns the cases of each measurement. The report compares later cases with the first."""
    scale = 20 if quick else 1

    def users(total: int, connected: int) -> str:
        return f"--users {total // scale} --connected {connected // scale}"

    def offline(members: int) -> Case:
        population = f"{users(20 * (members + 4), 80)} --mix {members + 4}:100:1"
        return Case(f"offline-{members}", cpu, population, "--connected-senders --no-lists --no-marks --check none")

    def conversations(count: int) -> Case:
        return Case(f"page-{count}", page, f"--users 5 --connected 5 --mix 5:100:{count // scale}", "--check none")

    app, groups = users(app_users, app_users // 10), users(10_000, 2000) + " --mix 20:100:1"
    devices = f"--devices {app_users // 10 // scale}"
    community = 1000 if quick else 5000  # the largest room has 1,000 members
    growing = f"--realistic --users {community} --connected {community // 10} --rate {per_second / scale:g}"
    many_rooms = users(2000, 200) + " --mix 2:50:30,20:50:20"
    return {
        "messenger": [Case("messenger", rate, app, "--reconnect")],
        "push": [Case("push", rate, app, devices)],
        "realistic": [Case("realistic", realistic, growing, f"--devices {community // 10}")],
        "waits": [Case("waits", waits, app, devices)],
        "cpu": [Case("cpu", cpu, app), Case("cpu-push", cpu, app, devices)],
        "sends": [Case("sends", sends, "")],
        "reconnect": [Case("reconnect", reconnect, "--users 2000 --connected 2000")],
        "many-rooms": [Case("many-rooms", cpu, many_rooms, f"--devices {200 // scale}")],
        "groups": [
            Case("no-members", rate, groups + " --no-members", "--connected-senders"),
            Case("groups", rate, groups, "--connected-senders --no-lists --no-marks"),
        ],
        "offline": [offline(members) for members in (0, 100, 10_000 // scale)],
        "storage": [Case("storage", storage, app, "--check connected")],
        "page": [conversations(50), conversations(5000)],
        "memory": [Case("memory", memory, users(2000, 500) + " --mix 2:50:30,20:50:20", "--check none")],
        "broadcast": [Case("broadcast", broadcast, "", f"--devices {10_000 // scale}")],
        "profile": [Case("profile", profile, app, "--check none")],
    }
