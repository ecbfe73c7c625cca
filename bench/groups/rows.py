"""The measurements: one function for each row of the table."""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import mkdtemp

import nats
from hosts import Host, ask_all, found, three_hosts
from processes import Failure, Process, wait_until
from table import Goal, spread

PAYLOAD_BYTES = 236  # a command then has 256 bytes
IN_FLIGHT = 256
FEW = 16

Row = tuple[str, list[Goal]]


@dataclass
class Busy:
    """The figures of one side under load, for each turn."""

    rate: list[float] = field(default_factory=list)
    p50_ms: list[float] = field(default_factory=list)
    p99_ms: list[float] = field(default_factory=list)
    syncs: list[float] = field(default_factory=list)

    def measure(self, hosts: list[Host], seconds: float, groups: int, clients: int, sleep_ms: int = 0) -> None:
        syncs_before = syncs_of(hosts)
        hosts[0].load(groups, clients, PAYLOAD_BYTES, sleep_ms)
        time.sleep(seconds)
        commits, errors, elapsed, p50, p99 = map(float, hosts[0].ask("finish"))
        if errors:
            raise Failure(f"{errors:.0f} commands failed")
        self.rate.append(commits / elapsed)
        self.p50_ms.append(p50 * 1000)
        self.p99_ms.append(p99 * 1000)
        self.syncs.append((syncs_of(hosts) - syncs_before) / commits)
        ask_all(hosts, "commit", groups)  # followers catch up before the next turn


@dataclass
class Idle:
    """The figures of one idle side, for each turn. Each is the mean of the three processes."""

    core_percent: list[float] = field(default_factory=list)
    mib: list[float] = field(default_factory=list)
    descriptors: list[float] = field(default_factory=list)

    def measure(self, servers: Sequence[Process], seconds: float) -> None:
        def mean(figure: Callable[[Process], float]) -> float:
            return sum(map(figure, servers)) / len(servers)

        began, before = time.monotonic(), mean(Process.cpu_seconds)
        time.sleep(seconds)
        self.core_percent.append(100 * (mean(Process.cpu_seconds) - before) / (time.monotonic() - began))
        self.mib.append(mean(Process.resident_mib))
        self.descriptors.append(mean(Process.descriptors))

    def __str__(self) -> str:
        return (
            f"{spread(self.core_percent)} % of a core, {spread(self.mib)} MiB, {spread(self.descriptors)} descriptors"
        )


@dataclass
class Run:
    program: Path
    directory: Path
    turns: int
    seconds: float
    some: int  # groups, beside as many plain clusters
    many: int  # groups, in the largest rows
    notes: list[str] = field(default_factory=list)

    def new_directory(self) -> Path:
        """It stays until the end of the run, because removing many files slows the disk."""
        return Path(mkdtemp(dir=self.directory))

    @contextmanager
    def hosts(self, kind: str, groups: int, leading_hosts: int = 1) -> Iterator[list[Host]]:
        with three_hosts(self.program, self.new_directory(), kind) as hosts:
            found(hosts, groups)
            lead(hosts[:leading_hosts])
            yield hosts

    def timers(self) -> list[float]:
        """Returns the heartbeat interval, and the shortest and longest election time-out."""
        with three_hosts(self.program, self.new_directory(), "clusters") as hosts:
            return [float(word) for word in hosts[0].ask("timers")]

    def idle(self, servers: Sequence[Process]) -> Idle:
        time.sleep(2 * self.seconds)  # the work of the start ends
        figures = Idle()
        for _ in range(self.turns):
            figures.measure(servers, self.seconds)
        return figures


def syncs_of(hosts: list[Host]) -> int:
    return sum(int(count) for count, in ask_all(hosts, "syncs"))


def lead(hosts: list[Host]) -> None:
    """Deals the leaders of all groups to these hosts."""

    def is_done() -> bool:
        ask_all(hosts, "lead", len(hosts))
        return all(each.leader == (each.group - 1) % len(hosts) + 1 for each in hosts[0].status())

    wait_until("the leaders", is_done)


def one(run: Run) -> Row:
    loaded, single = (Busy(), Busy()), (Busy(), Busy())
    with run.hosts("groups", 1) as group, run.hosts("clusters", 1) as cluster:
        for _ in range(run.turns):
            for side, hosts in enumerate((group, cluster)):
                single[side].measure(hosts, run.seconds / 2, groups=1, clients=1)
                loaded[side].measure(hosts, run.seconds, groups=1, clients=IN_FLIGHT)
    return "one group against a plain cluster", [
        Goal("commits a second", loaded[0].rate, loaded[1].rate, "≥", 0.85),
        Goal("median latency, ms", single[0].p50_ms, single[1].p50_ms, "≤", 1.2),
    ]


def busy(run: Run) -> Row:
    groups, clusters = Busy(), Busy()
    for kind, figures in ("groups", groups), ("clusters", clusters):
        with run.hosts(kind, run.some) as hosts:
            for _ in range(run.turns):
                figures.measure(hosts, run.seconds, run.some, IN_FLIGHT)
    return f"{run.some} groups against {run.some} plain clusters", [
        Goal("commits a second", groups.rate, clusters.rate, "≥", 3),
        Goal("syncs a commit", groups.syncs, clusters.syncs, "≤", 0.1),
    ]


def slow(run: Run) -> Row:
    several, single = Busy(), Busy()
    with run.hosts("groups", FEW) as hosts:
        for _ in range(run.turns):
            several.measure(hosts, run.seconds, FEW, IN_FLIGHT, sleep_ms=1)
            single.measure(hosts, run.seconds, 1, IN_FLIGHT, sleep_ms=1)
    return f"{FEW} groups against one; apply sleeps 1 ms", [Goal("commits a second", several.rate, single.rate, "≥", 3)]


def idle(run: Run) -> Row:
    with run.hosts("groups", run.some, leading_hosts=3) as hosts:
        groups = run.idle(hosts)
    with run.hosts("clusters", run.some, leading_hosts=3) as hosts:
        clusters = run.idle(hosts)
    goal = Goal("% of a core, each host", groups.core_percent, clusters.core_percent, "≤", 0.3)
    return f"{run.some} idle groups against plain clusters", [goal]


def beside_nats(run: Run) -> Row:
    with run.hosts("groups", run.many, leading_hosts=3) as hosts:
        groups = run.idle(hosts)
    run.notes.append(f"A host with {run.many:,} idle groups: {groups}")
    streams, missing = Idle(), "nats-server is not installed"
    if nats.PROGRAM is not None:
        with nats.three_servers(run.new_directory(), run.many) as servers:
            streams, missing = run.idle(servers), ""
        run.notes += [f"A nats-server with {run.many:,} idle streams: {streams}", nats.description()]
    return f"{run.many:,} idle groups against nats-server", [
        Goal("% of a core, each host", groups.core_percent, streams.core_percent, "≤", 1, missing),
        Goal("MiB, each host", groups.mib, streams.mib, "≤", 1, missing),
    ]


def failover(run: Run) -> Row:
    times = []
    with run.hosts("groups", run.many) as (leader, survivor, _):
        for turn in range(run.turns):
            if turn > 0:
                leader.start()
                leader.ask("reopen")
                leader.ask("commit", run.many)
                lead([leader])
            time.sleep(run.seconds)
            began = time.monotonic()
            leader.end()
            survivor.ask("commit", run.many)
            times.append(time.monotonic() - began)
    goal = Goal("seconds until all commit", times, run.timers()[-1:], "≤", 2)
    return f"{run.many:,} leaders killed, against the election time-out", [goal]


def stuck(run: Run) -> Row:
    beside, without = Busy(), Busy()
    with run.hosts("groups", FEW + 1) as hosts:
        for _ in range(run.turns):
            without.measure(hosts, run.seconds, FEW, clients=FEW)
            hosts[0].ask("stall", round(1250 * run.seconds))
            beside.measure(hosts, run.seconds, FEW, clients=FEW)
            ask_all(hosts, "commit", FEW + 1)  # awaits the end of the stall
    return "beside a stuck machine, against without", [Goal("p99, ms", beside.p99_ms, without.p99_ms, "≤", 1.5)]


ROWS = {"one": one, "busy": busy, "slow": slow, "idle": idle, "nats": beside_nats, "failover": failover, "stuck": stuck}
