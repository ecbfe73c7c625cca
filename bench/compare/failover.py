"""The work on a failover: the longest wait of a command, from the moment at which the leader fails.

The same client serves all sides. It asks the other two nodes in turn until one leads and commits the command, because
libraft cannot pass a command on to its leader. So no figure includes a time-out of a client.
"""

import signal
import time
from collections.abc import Callable

from commit_sides import Load, on_leader
from processes import NODES, Processes
from results import Measure, Sample

FailoverSide = Callable[[Processes], Load]

FAULTS = {"failover": (Measure.KILLED, signal.SIGKILL), "frozen": (Measure.FROZEN, signal.SIGSTOP)}
# Lockstep's defaults. The peers get them too, since their own election time-out is twice as long.
HEARTBEAT_MS, ELECTION_MS = 100, 500
TIMEOUTS = f"a heartbeat every {HEARTBEAT_MS} ms, and an election after {ELECTION_MS} to {2 * ELECTION_MS:,} ms"
ETCD_OPTIONS = (f"--heartbeat-interval={HEARTBEAT_MS}", f"--election-timeout={ELECTION_MS}", "--pre-vote=true")
SHORTEST_SECONDS = 0.001  # of a load, and of the pause between two attempts


def turn(row: str, side: FailoverSide, processes: Processes, seconds: float) -> list[Sample]:
    """Commands flow for `seconds` before the fault, so the followers have just heard their leader.

    They flow as long after the first answer, so that a second election counts too.
    """
    measure, fault = FAULTS[row]
    load = side(processes)
    leader, _ = on_leader(processes, load, 1, seconds)
    others = [node for node in range(NODES) if node != leader]

    def wait_for_command() -> float:
        began = time.monotonic()
        on_leader(processes, load, 1, SHORTEST_SECONDS, others, pause_seconds=SHORTEST_SECONDS)
        return time.monotonic() - began

    processes.fail(leader, fault)
    longest = wait_for_command()
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        longest = max(longest, wait_for_command())
    return [Sample(measure, longest)]
