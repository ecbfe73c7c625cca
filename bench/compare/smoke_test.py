"""Checks that the comparison runs and judges rightly. It asserts no speed.

    smoke_test.py LOCKSTEP DIRECTORY            Lockstep's files, and the judging itself
    smoke_test.py LOCKSTEP DIRECTORY LATENCY    all rows with all peers, and a loop device, which needs root

The peers must be on the PATH. Syncthing 2 may also be in build/syncthing, where .ci/run installs it.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree

import failover
import file_sides
import options
import save_work
import sides
import table
import tree_work
import turns
from arrivals import Arrival, Arrivals
from commit_sides import Commits
from file_work import directories_of, summary
from processes import Failure, Processes
from results import ALL_SPARES, BASELINE, CLUSTER, FLOOR, GATHERER, KEYS, LOCKSTEP, NO_SPARES, TREE_FLOOR, TUNED
from results import SYNCTHING, Measure, Results, Sample

PROGRAM, PARENT, *LATENCY = sys.argv[1:]
SKIPPED = 77
SOURCE = Path(__file__).resolve().parents[2]
WITH_SYNCTHING_2 = {"PATH": f"{SOURCE / 'build/syncthing/bin'}:{os.environ['PATH']}"}
TINY = "--turns=1 --seconds=0.1 --patience=120 --large=300K --base=400K --appended=4K --copies=2 --saves=3".split()
TINY.append("--failovers=1")
TREE = f"--tree={Path(__file__).parents[1] / 'many_files'}"


def cells(text: str, number: int = 0) -> list[list[str]]:
    """Returns the rows of one of the tables."""
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in text.split("\n\n")[number].splitlines()[2:]]


class InDirectory(unittest.TestCase):
    def setUp(self) -> None:
        temporary = tempfile.TemporaryDirectory(dir=PARENT)
        self.addCleanup(temporary.cleanup)
        self.directory = Path(temporary.name)

    def compare(self, *arguments: str) -> "subprocess.CompletedProcess[str]":
        command = [sys.executable, str(Path(__file__).parent), f"--lockstep={PROGRAM}", f"--directory={self.directory}"]
        done = subprocess.run([*command, *TINY, TREE, *arguments], capture_output=True, text=True)
        self.assertEqual(os.listdir(self.directory), [])
        return done


class Program(InDirectory):
    def test_it_prints_and_plots_each_row_of_files(self) -> None:
        with tempfile.NamedTemporaryFile(suffix=".svg") as plot, tempfile.NamedTemporaryFile(suffix=".svg") as short:
            plots = [f"--svg={plot.name}", f"--headline-svg={short.name}"]
            done = self.compare("--rows=small,large,tmpfs,append,cpu", "--peers=none", *plots)
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            bars = ElementTree.parse(plot.name).findall("{*}rect[@x]")
            self.assertEqual(len(ElementTree.parse(short.name).findall("{*}rect[@x]")), 2)
        rows = cells(done.stdout)
        self.assertEqual((len(rows), len(bars)), (26, 26))
        for _, side, median, _, _, durable, lost in rows:
            self.assertRegex(median, r"^[0-9.,]+ [µm]?s$")
            self.assertNotEqual(durable, "no")
            self.assertRegex(lost, "^$" if side == FLOOR else "^0 of [1-9]")
        self.assertEqual([row[0] for row in cells(done.stdout, 2)], ["a new file of 1 KiB, p50", "a file of 300 KiB"])
        self.assertIn("- syncthing: left out by --peers", done.stdout)

    def test_a_tree_is_copied_and_removed_beside_the_baseline_and_the_floor(self) -> None:
        done = self.compare("--rows=trees", "--peers=none", f"--baseline={PROGRAM}")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        own, floor = [LOCKSTEP, KEYS, BASELINE], [TREE_FLOOR] if shutil.which("rsync") else []
        rows = cells(done.stdout)
        self.assertEqual(rows[0][0], "cp -r of 2 × the tree")
        self.assertEqual([row[1] for row in rows], 2 * (own + floor))
        for *_, durable, lost in rows:
            self.assertNotEqual(durable, "no")
            self.assertRegex(lost, "^0 of [1-9]")

    def test_saves_have_tails_and_histograms_at_rest_and_beside_a_tree(self) -> None:
        with tempfile.NamedTemporaryFile(suffix=".svg") as plot:
            done = self.compare("--rows=saves,beside", "--peers=none", f"--svg={plot.name}")
            self.assertEqual((done.returncode, done.stderr), (0, ""))
            outlines = [each.attrib["d"] for each in ElementTree.parse(plot.name).findall("{*}path")]
        self.assertEqual([each[:1] for each in outlines], ["M", "M"])
        rows = cells(done.stdout, 1)
        self.assertEqual([row[0] for row in rows], ["saves of 1 KiB at rest", "saves of 1 KiB beside cp -r"])
        for *_, longest, samples in rows:
            self.assertRegex(longest, r"^[0-9.,]+ [µm]?s$")
            self.assertGreaterEqual(int(samples), 3)

    def test_spares_show_in_the_bytes_on_a_node(self) -> None:
        done = self.compare("--rows=bytes", "--peers=none", "--large=8M")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        stored = {row[1]: float(row[2]) for row in cells(done.stdout)[:3]}
        self.assertGreater(stored[ALL_SPARES], 1.9)
        self.assertIn(NO_SPARES, stored)

    def test_the_side_with_keys_begins_with_tls_and_three_voters(self) -> None:
        processes = Processes(self.directory.absolute(), 120)
        self.addCleanup(processes.stop)
        directories = [Path(tempfile.mkdtemp(dir=processes.directory)) for _ in range(3)]
        file_sides.lockstep_with_keys(Path(PROGRAM).absolute(), processes, directories)
        said = json.loads(subprocess.check_output([PROGRAM, "members", directories[0], "--json"]))
        self.assertTrue(said["encrypted"])
        self.assertEqual([member["voter"] for member in said["members"]], [True] * 3)

    def test_a_side_that_ends_fails_the_run(self) -> None:
        done = self.compare("--rows=small", "--peers=none", "--lockstep=/bin/false")
        self.assertEqual(done.returncode, 1)
        for side in (LOCKSTEP, KEYS):
            self.assertIn(f"- failed: {side}, small, turn 1: a process ended with status 1", done.stdout)

    def test_an_ext4_that_cannot_be_made_fails_the_run(self) -> None:
        with tempfile.TemporaryDirectory() as programs, mock.patch.dict(os.environ, {"PATH": programs}):
            Path(programs, "findmnt").symlink_to(str(shutil.which("findmnt", path=os.defpath)))
            done = self.compare("--rows=small", "--peers=none", "--ext4=512M")
        self.assertEqual((done.returncode, done.stderr), (1, "compare: dd is not installed\n"))
        self.assertEqual(cells(done.stdout), [])

    def test_a_bad_option_gets_one_line(self) -> None:
        wrong = (
            "--rows=x --large=0 --turns=0 --seconds=nan --lockstep=/ --svg=/none/x --directory=/dev/shm --tmpfs=/proc"
        )
        wrong += " --ext4=1M --failovers=0 --baseline-latency=/"
        for option in (*wrong.split(), "--copies=0", "--saves=0", "--tree=/none", f"--tree={self.directory}"):
            with self.subTest(option):
                done = self.compare("--rows=small,cpu,tree", option)
                self.assertEqual((done.returncode, done.stdout), (2, ""))
                self.assertRegex(done.stderr, rf"\Acompare: [^\n]*{option.partition('=')[0]}[^\n]*\n\Z")


class Judging(InDirectory):
    def arrival(self, first: bytes | None, second: bytes | None, then: Callable[[int], None]) -> Arrival | None:
        """Plays a side that gives these bytes to the two copies of the file b"new"."""
        copies = [Path(tempfile.mkdtemp(dir=self.directory)) for _ in range(2)]
        (self.directory / "file").write_bytes(b"new")

        def edit() -> None:
            for copy, content in zip(copies, (first, second)):
                if content is not None:
                    with open(copy / "file", "wb", buffering=0) as file:
                        file.write(content)
                        then(file.fileno())

        with closing(Arrivals(self.directory, copies, lambda: None)) as arrivals:
            return arrivals.time("file", edit, 0)

    def test_an_edit_is_lost_unless_both_copies_have_its_bytes(self) -> None:
        self.assertIsNotNone(self.arrival(b"new", b"new", os.fsync))
        for second in (None, b"old", b"ne", b"newer"):
            self.assertIsNone(self.arrival(b"new", second, os.fsync))

    def test_a_tree_is_lost_unless_both_copies_follow_it(self) -> None:
        original = self.directory / "original"
        original.mkdir()
        (original / "file").write_bytes(b"new")
        given = options.parse([f"--lockstep={PROGRAM}", f"--directory={PARENT}", "--rows=tree", f"--tree={original}"])
        # The played side never removes its copies. So the removal is lost even after a right copy.
        for second, lost in ((b"new", [0, 1]), (b"old", [1]), (b"ne", [1])):
            for flush in (None, mock.Mock()):
                processes = Processes(Path(tempfile.mkdtemp(dir=self.directory)), 0)
                source, *receivers = directories_of(processes)
                source.mkdir()
                for receiver, content in zip(receivers, (b"new", second)):
                    (receiver / "tree0").mkdir(parents=True)
                    (receiver / "tree0/file").write_bytes(content)
                samples = tree_work.turn("tree", processes, given, flush)
                self.assertEqual([each.lost for each in samples], lost)

    def test_saves_go_on_during_a_stall_and_count_only_with_both_copies(self) -> None:
        given = options.parse([f"--lockstep={PROGRAM}", f"--directory={PARENT}", "--rows=saves", "--saves=1"])
        processes = Processes(self.directory, 1)
        source, first, second = directories_of(processes)
        for directory in (source, first, second):
            directory.mkdir()

        def stall_and_copy() -> None:
            while not (source / "save3").exists():
                time.sleep(0.01)
            (second / "save1").write_bytes(bytes(given.small))
            for copy in (first / "save0", second / "save0", first / "save1", first / "save2"):
                shutil.copy(source / copy.name, copy)

        stalled, *others = save_work.beside(stall_and_copy, processes, given)
        assert stalled is not None
        self.assertGreaterEqual(stalled.seconds, 3 * save_work.INTERVAL_SECONDS)
        self.assertEqual(set(others), {None})

    def test_a_p99_needs_500_samples_over_all_turns(self) -> None:
        results = Results({each: each.name for each in Measure})
        results.add(KEYS, summary(Measure.SAVE, [Arrival(number / 1000, True) for number in range(1, 500)]))
        self.assertEqual(cells(table.to_text(results), 1), [["SAVE", KEYS, "250 ms", "-", "499 ms", "499"]])
        results.add(KEYS, summary(Measure.SAVE, [Arrival(2, True)]))
        self.assertEqual([row[1] for row in cells(table.to_text(results), 2)], ["250 ms", "495 ms", "2.00 s", "500"])

    def test_batches_are_compared_only_with_batches(self) -> None:
        given = options.parse([f"--latency={PROGRAM}", f"--directory={self.directory}", "--rows=load", "--turns=1"])
        played = sides.Sides()
        for side, rate, in_batches in ((CLUSTER, 6, False), (GATHERER, 8, True), ("peer", 2, False), (TUNED, 4, True)):
            played.commits[side] = mock.Mock(return_value=Commits(1, 1, rate, in_batches))
        results = Results({each: each.name for each in Measure})
        turns.take("load", played, given, self.directory, results)
        ratios = [(row[1], row[4]) for row in cells(table.to_text(results))]
        self.assertEqual(ratios[:2] + ratios[4:6], [(CLUSTER, ""), ("peer", "3.0"), (GATHERER, ""), (TUNED, "2.0")])

    def test_copies_without_fsync_are_not_durable(self) -> None:
        synced = self.arrival(b"new", b"new", os.fsync)
        assert synced is not None
        self.assertIsNot(synced.durable, False)
        # Another program's sync can write a copy back, but not in every attempt.
        attempts = (self.arrival(b"new", b"new", lambda _: None) for _ in range(100))
        self.assertTrue(any(each is not None and each.durable is not True for each in attempts))

    def test_the_table_shows_ratios_and_losses_and_goals_only_on_request(self) -> None:
        results = Results({each: each.name for each in Measure})
        results.add(LOCKSTEP, summary(Measure.SMALL, [Arrival(0.002, True)]))
        results.add("peer", summary(Measure.SMALL, [Arrival(0.008, True), None, Arrival(0.008, False)]))
        for measure, own, peer in ((Measure.BATCH_TAIL, 3e-4, 2e-4), (Measure.BATCH_RATE, 6e4, 1e4)):
            results.add(GATHERER, Sample(measure, own))
            results.add(TUNED, Sample(measure, peer))
        text = table.to_text(results)
        self.assertEqual(cells(text)[0], ["SMALL", LOCKSTEP, "2.00 ms", "", "", "yes", "0 of 1"])
        self.assertEqual(cells(text)[1], ["", "peer", "8.00 ms", "", "0.25", "no", "1 of 3"])
        self.assertNotIn("goal", text)
        goals = cells(table.to_text(results, with_goals=True), 2)
        self.assertEqual([goal[2:] for goal in goals], [["6.00 ×", "yes"], ["1.50 ×", "no"]])

    def test_headlines_show_the_medians_side_by_side(self) -> None:
        given = options.parse([f"--latency={PROGRAM}", f"--directory={self.directory}", "--rows=commit,load"])
        own = [Commits(1, 1, 10), Commits(2, 2, 60), Commits(4, 4, 20)]
        peer = [Failure("no leader"), Commits(6, 6, 10), Commits(2, 2, 5)]
        results = Results({each: each.name for each in Measure})
        for row in given.rows:
            played = sides.Sides({CLUSTER: mock.Mock(side_effect=own), "peer": mock.Mock(side_effect=peer)})
            turns.take(row, played, given, self.directory, results)
        rows = cells(table.to_text(results), 1)
        self.assertEqual(rows[:2], [["COMMIT", "2.00 s", "4.00 s"], ["RATE", "20.0", "7.50"]])

    def test_a_failover_hits_the_leader_and_counts_the_longest_wait(self) -> None:
        for row, fault in (("failover", signal.SIGKILL), ("frozen", signal.SIGSTOP)):
            processes, answer = mock.Mock(patience_seconds=120), Commits(1, 1, 1)
            # The second node leads at first. Then the third answers at once, and stalls at its next command.
            load = mock.Mock(side_effect=[None, answer, None, answer, None, answer])
            with mock.patch("failover.time") as clock:
                clock.monotonic.side_effect = [0, 1, 1, 1, 1, 8, 8]
                samples = failover.turn(row, mock.Mock(return_value=load), processes, 2)
            processes.fail.assert_called_once_with(1, fault)
            self.assertEqual([call.args[0] for call in load.call_args_list], [0, 1, 0, 2, 0, 2])
            self.assertEqual([each.value for each in samples], [7])

    def test_failovers_have_their_own_turns_and_show_the_worst(self) -> None:
        given = options.parse([f"--latency={PROGRAM}", f"--directory={self.directory}", "--rows=failover"])
        results = Results({each: each.name for each in Measure})
        waits = [[Sample(Measure.KILLED, seconds)] for seconds in (9, *range(1, 9))]
        with mock.patch("failover.turn", side_effect=waits):
            turns.take("failover", sides.Sides(failovers={CLUSTER: mock.Mock()}), given, self.directory, results)
        text = table.to_text(results)
        self.assertEqual(cells(text)[0][2:4], ["5.00 s", "1.00 s to 9.00 s"])
        self.assertEqual(cells(text, 1), [["KILLED", "5.00 s"], ["… the worst", "9.00 s"]])

    def test_all_sides_have_the_stated_time_outs(self) -> None:
        heartbeat, election = failover.HEARTBEAT_MS, failover.ELECTION_MS
        own = (SOURCE / "include/lockstep/raft/options.hpp").read_text()
        for name, value in (("interval", heartbeat), ("timeout_min", election), ("timeout_max", 2 * election)):
            self.assertIn(f"_{name} = std::chrono::milliseconds({value});", own)
        libraft = Path(__file__).with_name("libraft_node.c").read_text()
        for name, value in (("heartbeat", heartbeat), ("election", election)):
            self.assertIn(f"raft_set_{name}_timeout(&node, {value});", libraft)

    def test_a_missing_peer_is_named(self) -> None:
        given = options.parse([f"--lockstep={PROGRAM}", f"--directory={self.directory}", "--rows=small"])
        results = Results({})
        with mock.patch.dict(sides.PACKAGES, {"etcd": ["no-such-package"]}, clear=True):
            self.assertNotIn("etcd", sides.find(given, self.directory, results).commits)
        self.assertEqual(results.notes, ["etcd: not installed; run apt-get install no-such-package"])

    def test_a_peer_that_does_not_build_is_left_out(self) -> None:
        given = options.parse([f"--lockstep={PROGRAM}", f"--directory={self.directory}", "--rows=small"])
        results = Results({})
        with mock.patch("sides.installed_version", return_value="1"):
            with mock.patch("commit_sides.build_libraft_node", side_effect=Failure("cannot build")):
                self.assertNotIn(TUNED, sides.find(given, self.directory, results).commits)
        self.assertIn("libraft: left out: cannot build", results.notes)
        self.assertEqual(results.failures, [])


class Peers(InDirectory):
    def test_every_side_has_a_figure_in_each_row(self) -> None:
        timed = [row for row in options.ROWS if row not in ("bytes", "trees", *turns.MOUNTED_ROWS)]
        done = self.compare(f"--latency={LATENCY[0]}", "--seconds=0.5", "--rows=" + ",".join(timed))
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        medians = [row[2] for row in cells(done.stdout)]
        # Commits, reads, failovers, files, budgets, floors, the tree, and saves at rest and beside it.
        self.assertEqual(len(medians), 7 + 2 * 8 + 2 * 2 + 2 * 3 + 8 * 5 + 4 * 2 + 2 + 2 * 5 + 4 + 3)
        self.assertNotIn("none arrived", medians)

    def test_a_commit_is_compared_with_that_of_the_baseline(self) -> None:
        programs = [f"--latency={LATENCY[0]}", f"--baseline-latency={LATENCY[0]}"]
        done = self.compare("--rows=commit,read", "--peers=none", *programs)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        ratios = [float(row[4]) for row in cells(done.stdout) if row[1] == BASELINE]
        self.assertEqual(len(ratios), 2)

    def test_it_measures_on_ext4_with_a_journal_and_leaves_no_loop_device(self) -> None:
        done = self.compare("--rows=commit,small", "--peers=none", f"--latency={LATENCY[0]}", "--ext4=512M")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertIn(" cores, ext4 with a journal, on a loop device (its image is on ", done.stdout)
        self.assertEqual(len(cells(done.stdout)), 4 + 2 * 2)
        self.assertNotIn(self.directory.name, subprocess.check_output(["losetup", "--list"], text=True))

    def test_syncthing_2_runs_with_its_least_delays(self) -> None:
        with mock.patch.dict(os.environ, WITH_SYNCTHING_2):
            done = self.compare("--rows=small,tree", "--peers=syncthing")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertRegex(done.stdout, r"version 2\..*\n- syncthing: fsWatcherDelayS 0.01, pullerDelayS 0,")
        lost = [row[-1].split()[0] for row in cells(done.stdout) if row[1] == SYNCTHING]
        self.assertEqual(lost, ["0"] * 4)


def skip(reason: str) -> None:
    print(f"skipped: {reason}")
    sys.exit(1 if os.environ.get("LOCKSTEP_NO_SKIPS") == "1" else SKIPPED)


if options.file_system_of(Path(PARENT)) == "tmpfs":
    skip(f"{PARENT} is on a tmpfs")
missing = [name for each in sides.PACKAGES.values() for name in each if not sides.installed_version(name)]
if LATENCY and missing:
    skip("packages are missing: " + " ".join(missing))
if LATENCY and not os.access("/dev/loop-control", os.W_OK):
    skip("this user cannot make a loop device")
with mock.patch.dict(os.environ, WITH_SYNCTHING_2):
    if LATENCY and not str(sides.installed_version("syncthing")).startswith("2."):
        skip("Syncthing 2 is missing; bench/README.md says how to install it")
unittest.main(argv=sys.argv[:1], defaultTest=["Peers"] if LATENCY else ["Program", "Judging"])
