"""Three real hosts under load: kills, a full disk, an emptied host, and a stop while groups start.

    PYTHONPATH=bench/groups python3 tests/groups/trial/hosts_test.py PROGRAM GROUPS KILLS [CLASS...]

PROGRAM is the built bench/groups/host.cpp. FullDisk mounts a tmpfs, so it needs a mount name space of its own.
"""

import random
import shutil
import signal
import subprocess
import sys
import unittest
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from hosts import Host, ask_all, found, three_hosts
from processes import Failure, wait_until

PROGRAM, GROUPS, KILLS = Path(sys.argv[1]).resolve(), int(sys.argv[2]), int(sys.argv[3])
MIB = 1 << 20
# The last groups rest after their first commands. The shared log can only be cleaned by copying their records.
BUSY_GROUPS = GROUPS * 9 // 10
PAYLOAD_BYTES = 32 << 10
LOG_BYTES = 8 * PAYLOAD_BYTES
PAUSE_MS_MAX = 10 * GROUPS  # about 200 commands a second through each host
ANSWERS_A_ROUND = 400
NEVER_APPLIED = -1


def first_segment(host: Host) -> int:
    return min(int(path.stem.removeprefix("wal-"), 16) for path in host.directory.glob("log/wal/wal-*.log"))


class Trial(unittest.TestCase):
    def setUp(self) -> None:
        self.top = Path(self.enterContext(TemporaryDirectory()))
        self.journals: list[Path] = []
        self.prepare_disks()
        self.hosts = self.enterContext(three_hosts(PROGRAM, self.top, log_bytes=LOG_BYTES))

    def prepare_disks(self) -> None:
        pass

    def begin(self) -> None:
        found(self.hosts, GROUPS)
        self.load(self.hosts, GROUPS)
        ask_all(self.hosts, "finish")
        self.load(self.hosts)
        self.await_answers()

    def load(self, hosts: Sequence[Host], groups: int = BUSY_GROUPS) -> None:
        for host in hosts:
            journal = self.top / f"journal{len(self.journals)}"
            host.load(groups, groups, PAYLOAD_BYTES, pause_ms_max=PAUSE_MS_MAX, journal=journal.name)
            self.journals.append(journal)

    def answers(self) -> int:
        return sum(text.count(b"\n") - text.count(b" -1\n") for text in map(Path.read_bytes, self.journals))

    def await_answers(self, count: int = ANSWERS_A_ROUND) -> None:
        wanted = self.answers() + count
        wait_until("answers", lambda: self.answers() >= wanted)

    def restart(self, hosts: Sequence[Host]) -> None:
        for host in hosts:
            host.start()
        self.assertEqual(ask_all(hosts, "reopen"), [[str(GROUPS)]] * len(hosts))
        self.load(hosts)

    def check(self, hosts: Sequence[Host]) -> None:
        """Ends the load. Each host must hold each answered command once, at the position that its answer named."""
        ask_all(hosts, "finish")
        ask_all(hosts, "commit", GROUPS)
        first, *others = (host.table("ledgers") for host in hosts)
        self.assertTrue(all(other == first for other in others), "the hosts differ")
        ledgers = {group: ids for group, _digest, *ids in first}
        applied = {command for ids in ledgers.values() for command in ids}
        self.assertEqual(len(applied), sum(map(len, ledgers.values())), "a command was applied twice")
        for journal in self.journals:
            for line in journal.read_text().split("\n")[:-1]:  # a kill may cut the last line
                group, command, position = map(int, line.split())
                if position == NEVER_APPLIED:
                    self.assertFalse(command in applied, f"group {group} applied a refused command")
                else:
                    self.assertEqual(ledgers[group][position : position + 1], [command], f"lost in group {group}")
        self.assertEqual({each.voters for host in hosts for each in host.status()}, {3})
        print(f"{type(self).__name__}: {GROUPS} groups hold each of {self.answers()} answered commands once")

    def check_without(self, absent: Host) -> None:
        """The other two hosts must both vote in every group."""
        absent.end()
        self.check([host for host in self.hosts if host is not absent])


class Kills(Trial):
    def kill_and_restart(self, victims: list[Host]) -> None:
        for host in victims:
            host.child.kill()
        for host in victims:
            self.assertEqual(host.end(), -signal.SIGKILL, host.last_words())
        if len(victims) == 1:
            self.await_answers(random.randrange(ANSWERS_A_ROUND))
        self.restart(victims)
        self.await_answers()

    def test_no_answered_command_is_lost_or_applied_twice(self) -> None:
        self.begin()
        # Host 3 stays away until the others have cleaned their logs. So the kills hit hosts that clean or catch up.
        self.hosts[2].end()
        while min(map(first_segment, self.hosts[:2])) == 1:
            self.assertLess(self.answers() * PAYLOAD_BYTES, 1024 * MIB, "the shared log is not cleaned")
            self.await_answers()
        self.restart(self.hosts[2:])
        wait_until("an installed snapshot", lambda: any(each.installs for each in self.hosts[2].status()))
        for kill in range(KILLS):
            self.kill_and_restart(random.sample(self.hosts, (1, 1, 2, 1, 3)[kill % 5]))
        self.check(self.hosts)
        self.assertTrue(all(each.snapshot for host in self.hosts for each in host.status()[:BUSY_GROUPS]))
        print(f"{KILLS} kills; the hosts have dropped {[first_segment(host) - 1 for host in self.hosts]} segments")


class FullDisk(Trial):
    def prepare_disks(self) -> None:
        disk = self.top / "1"
        disk.mkdir()
        subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=512m,mode=700", "tmpfs", disk])
        self.addCleanup(subprocess.check_call, ["umount", disk])

    def test_a_full_host_stops_and_returns_once_there_is_space(self) -> None:
        self.begin()
        full, *others = self.hosts
        ballast = full.directory / "ballast"

        def has_stopped() -> bool:
            with suppress(OSError), open(ballast, "ab", buffering=0) as file:
                while True:
                    file.write(bytes(MIB))
            return full.child.poll() is not None

        wait_until("the end of the full host", has_stopped)
        self.assertEqual(full.end(), 1)
        self.assertRegex(full.last_words(), "space|full")
        ask_all(others, "commit", GROUPS)

        full.start()  # a start on the full disk may fail, but must damage nothing
        with suppress(Failure):
            full.ask("reopen")
        self.assertIn(full.end(), (1, -signal.SIGKILL))

        ballast.unlink()
        self.restart([full])
        self.check_without(others[0])


class EmptiedHost(Trial):
    def test_its_members_refuse_to_start_and_newcomers_replace_them(self) -> None:
        self.begin()
        emptied, *others = self.hosts
        emptied.end()
        shutil.rmtree(emptied.directory)
        emptied.start()
        self.assertEqual(emptied.ask("reopen"), ["0"])
        with self.assertRaisesRegex(Failure, "may_found"):
            emptied.ask("start", GROUPS, emptied.number)
        self.await_answers()

        newcomer = 4
        emptied.ask("start", GROUPS, newcomer)
        others[0].ask("replace", emptied.number, newcomer, emptied.number)
        emptied.end()
        self.restart([emptied])
        self.check_without(others[0])


class EarlyStop(Trial):
    def stop_during(self, host: Host, descriptors: int, *order: object) -> None:
        host.ask("syncs")  # the host runs
        wanted = host.descriptors() + descriptors  # each group that opens adds some
        host.tell(*order)
        wait_until("the first groups", lambda: host.descriptors() >= wanted, step_seconds=0.001)
        self.assertEqual(host.end(signal.SIGTERM), 0, host.last_words())

    def test_a_stop_while_groups_start_harms_none_of_them(self) -> None:
        moments = (0, GROUPS // 2, GROUPS)
        host, *others = self.hosts
        for moment in moments:
            self.stop_during(host, moment, "found", GROUPS, host.number)
            host.start()
        self.begin()
        self.assertEqual(host.end(signal.SIGTERM), 0, host.last_words())
        for moment in moments:
            host.start()
            self.stop_during(host, moment, "reopen")
        self.restart([host])
        self.check_without(others[0])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[4:])
