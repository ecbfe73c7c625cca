"""Real nodes of examples/sqlite: their HTTP interface, a damaged database and a full disk.

    PYTHONPATH=bench/database tests/sqlite/nodes_test.py PROGRAM [CLASS...]

FullDisk mounts a tmpfs, so it needs a mount name space of its own. Damage needs OTHER_SQLITE, the built
other_version.cpp.
"""

import os
import random
import re
import shutil
import socket
import subprocess
import sys
import time
import unittest
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread
from unittest import mock

from load import create_tables, fill
from nodes import Cluster, Json, Node, loopback_host, wait_until

EXAMPLE = Path(__file__).resolve().parents[2] / "examples/sqlite"
MIB = 1 << 20
JSON = {"Content-Type": "application/json"}
SUM = "SELECT count(*), sum(id * unicode(substr(text, -1))) FROM bulk"


def overwrite_pages(node: Node, offset: int) -> None:
    with open(node.database(), "r+b") as file:
        file.seek(offset)
        file.write(b"x" * 16384)


class WithCluster(unittest.TestCase):
    program: Path

    def setUp(self) -> None:
        self.directory = Path(self.enterContext(TemporaryDirectory(prefix="lockstep-sqlite-")))
        self.prepare_disks()
        self.cluster = self.enterContext(Cluster(self.program, self.directory, "--log-bytes", str(MIB)))
        self.cluster.start()
        self.one, self.two, self.three = self.cluster.founders

    def prepare_disks(self) -> None:
        pass

    def assert_ends_with_one_line(self, node: Node, pattern: str) -> None:
        status, errors = node.wait_for_exit()
        print(errors, end="")
        self.assertEqual(status, 1)
        self.assertRegex(errors, rf"\Alockstep-sqlite: .*({pattern}).*\n\Z")

    def assert_catches_up(self, node: Node) -> None:
        node.start()
        node.wait_until_ready()
        self.assertEqual(node.query(SUM), self.one.query(SUM))


class Interface(WithCluster):
    def test_values_reach_every_node(self) -> None:
        values = [None, -(2**63), 0.5, "'); DROP TABLE t; -- \u00e4\0", {"blob": "00ff"}]
        results = self.one.execute(
            "CREATE TABLE t (a, b, c, d, e)", {"sql": "INSERT INTO t VALUES (?, ?, ?, ?, ?)", "parameters": values}
        )
        self.assertEqual(results[1], {"columns": [], "rows": [], "changes": 1, "last_insert_id": 1})
        for node in self.cluster.founders:
            self.assertEqual(node.query("SELECT * FROM t"), [values])
        self.assertEqual(self.two.query("SELECT 1e999, CAST(x'ff' AS TEXT), ?", True), [["Inf", {"blob": "ff"}, 1]])

    def test_numbers_keep_their_last_digit(self) -> None:
        draw = random.Random(1)
        numbers = [draw.uniform(-180, 180) for _ in range(100)] + [5e-324, sys.float_info.max, -1.2345678901234567e-300]
        self.assertEqual(self.one.query("SELECT " + ",".join("?" * len(numbers)), *numbers), [numbers])

    def test_a_repeated_request_is_applied_once_also_after_a_restart(self) -> None:
        self.one.execute("CREATE TABLE t (x)")
        session = self.one.call("/sessions", {})["session"]
        request = {"session": session, "request": 2, "statements": ["INSERT INTO t VALUES (1)"]}
        first = self.one.call("/execute", request)
        for node in self.cluster.founders:
            node.stop()
        self.cluster.start()
        self.assertEqual(self.two.call("/execute", request), first)
        self.assertEqual(self.two.post("/execute", request | {"request": 1})[0], 409)
        self.assertEqual(self.two.post("/execute", request | {"session": 10**9})[0], 410)
        self.assertEqual(self.three.query("SELECT count(*) FROM t"), [[1]])

    def test_bad_requests_are_refused_and_change_nothing(self) -> None:
        create = "CREATE TABLE t (x)"
        refused: list[tuple[str, Json, int, str]] = [
            ("/execute", {"statements": [create, "SELECT random()"]}, 422, "statement 2: random()"),
            ("/execute", {"statements": [create], "sesion": 1}, 400, "sesion"),
            ("/execute", {"statements": [create], "session": 1}, 400, "request"),
            ("/execute", {"statements": create}, 400, "statements"),
            ("/execute", {"statements": [create, 1]}, 400, "statements"),
            ("/execute", {"statements": [create + " " * MIB]}, 413, "exceeds"),
            ("/query", {"sql": create}, 422, "must not write"),
            ("/query", {"sql": "SELECT ?", "parameters": [2**63]}, 400, "parameters"),
            ("/query", {"sql": "SELECT ?", "parameters": [{"blob": "abc"}]}, 400, "blob"),
            ("/members", {"id": 0, "address": self.cluster.newcomer.link}, 400, "id"),
            ("/members", {"id": 2, "address": self.cluster.newcomer.link}, 409, "refused"),
            ("/tables", {}, 404, "/execute"),
        ]
        for target, body, status, part in refused:
            got, reply = self.one.post(target, body)
            self.assertEqual(got, status, reply)
            self.assertIn(part, reply["error"])
        command = b'{"statements": ["CREATE TABLE t (x)"]}'
        self.assertEqual(self.one.send("POST", "/execute", command[:-1], JSON)[0], 400)
        self.assertEqual(self.one.send("POST", "/execute", command + b"}", JSON)[0], 400)
        # What a web page can send: a form, or anything with its origin.
        self.assertEqual(self.one.send("POST", "/execute", command, {"Content-Type": "text/plain"})[0], 415)
        self.assertEqual(self.one.send("POST", "/execute", command, JSON | {"Origin": "null"})[0], 403)
        self.assertEqual(self.one.query("SELECT name FROM sqlite_schema WHERE name = 't'"), [])

    def test_bad_options_give_one_line(self) -> None:
        usual = ["--dir", str(self.directory / "other"), "--host", self.one.host, "--port"]
        wrong = [usual[2:4], [*usual, "65536"], [*usual, str(self.one.port)], [*usual, "0", "--founders", "no port"]]
        for options in wrong:
            ended = subprocess.run([self.program, *options], capture_output=True, text=True, timeout=60)
            self.assertEqual(ended.returncode, 1, options)
            self.assertRegex(ended.stderr, r"\Alockstep-sqlite: .+\n\Z")


class Script(unittest.TestCase):
    def test_the_commands_of_the_readme_work(self) -> None:
        host = loopback_host()
        settings = {"HOST": host, "PROGRAM": WithCluster.program, "DATA": self.enterContext(TemporaryDirectory())}
        environment = {"PATH": os.environ["PATH"]} | {f"LOCKSTEP_SQL_{k}": str(v) for k, v in settings.items()}
        usage = (EXAMPLE / "README.md").read_text().partition("\n## ")[0].replace("localhost", host)
        commands = re.findall(r"^    \$ ((?:.*\\\n)*.*)\n    (.*)", usage, re.MULTILINE)
        self.assertGreater(len(commands), 1)
        with subprocess.Popen(EXAMPLE / "run_cluster.sh", env=environment, stdout=subprocess.PIPE) as script:
            try:
                assert script.stdout is not None
                self.assertIn(b"Three nodes serve", script.stdout.readline())
                for command, shown in commands:
                    printed = subprocess.run(command, shell=True, env=environment, capture_output=True, text=True)
                    self.assertEqual(printed.stdout.strip(), shown)
            finally:
                script.terminate()
        self.assertEqual(script.returncode, 0)
        self.assertRaises(ConnectionRefusedError, socket.create_connection, (host, 8081))


class Backup(WithCluster):
    @unittest.skipUnless(shutil.which("sqlite3"), "needs SQLite's shell")
    def test_the_recipe_of_the_readme_undoes_a_delete(self) -> None:
        recipe = (EXAMPLE / "README.md").read_text().partition("### Backup and restore")[2].partition("\n## ")[0]
        recipe = recipe.replace("data/sqlite/1", self.one.directory.name).replace("127.0.0.1:7001", self.one.link)
        recipe = recipe.replace("--port 8081", f"--host {self.one.host} --port {self.one.port}")
        back_up, *restore, start = re.findall(r"^    (.*)", recipe, re.MULTILINE)
        create_tables(self.one)
        fill(self.one, MIB)
        saved = self.one.query(SUM)
        self.one.stop()  # commits the last second
        self.assert_catches_up(self.one)
        subprocess.run(back_up, shell=True, cwd=self.directory, check=True)
        self.one.execute("DELETE FROM bulk")
        for node in self.cluster.founders:
            node.stop()

        subprocess.run(" && ".join(restore), shell=True, cwd=self.directory, check=True)
        restored = self.enterContext(subprocess.Popen([self.program.resolve(), *start.split()[1:]], cwd=self.directory))
        self.addCleanup(restored.kill)
        wait_until("it starts", lambda: restored.poll() is not None or self.one.post("/query", {"sql": SUM})[0] == 200)
        self.assertEqual(self.one.query(SUM), saved)
        newcomer = self.cluster.newcomer
        newcomer.start()
        self.one.call("/members", {"id": newcomer.number, "address": newcomer.link})
        newcomer.wait_until_ready()
        self.assertEqual(newcomer.query(SUM), saved)


class Damage(WithCluster):
    def damage_node_three(self, offset: int) -> None:
        create_tables(self.one)
        fill(self.one, 4 * MIB)
        self.three.wait_until_ready()
        self.three.stop()
        overwrite_pages(self.three, offset)
        self.three.start()

    def assert_stops_and_recovers(self, message: str) -> None:
        self.assert_ends_with_one_line(self.three, rf"data\.db: {message}")
        self.two.wait_until_ready()
        fill(self.two, MIB)
        shutil.rmtree(self.three.directory / "store")
        self.assert_catches_up(self.three)

    def test_the_start_finds_it(self) -> None:
        self.damage_node_three(0)
        self.assert_stops_and_recovers("file is not a database")

    def test_a_command_finds_it(self) -> None:
        self.damage_node_three(MIB)
        self.three.wait_until_ready()
        self.assertEqual(self.one.execute("UPDATE bulk SET text = upper(text)")[0]["changes"], 1024)
        self.assert_stops_and_recovers("database disk image is malformed")

    def test_a_query_finds_it(self) -> None:
        self.damage_node_three(MIB)
        self.three.wait_until_ready()
        self.assertEqual(self.three.post("/query", {"sql": SUM})[0], 503)
        self.assert_stops_and_recovers("database disk image is malformed")

    def test_a_node_with_another_version_of_sqlite_stops_until_it_is_replaced(self) -> None:
        self.three.stop()
        preload = {"LD_PRELOAD": os.environ["OTHER_SQLITE"], "ASAN_OPTIONS": "verify_asan_link_order=0"}
        with mock.patch.dict(os.environ, preload):
            self.three.start()

        def write_and_look() -> bool:
            self.one.post("/execute", {"statements": ["SELECT 1"]})
            return not self.three.is_running()

        wait_until("node 3 stops", write_and_look)
        self.assert_ends_with_one_line(self.three, "differs from that of the majority")
        self.three.start()
        self.assert_ends_with_one_line(self.three, "Move .*store away")
        shutil.rmtree(self.three.directory / "store")
        self.one.wait_until_ready()
        create_tables(self.one)
        self.assert_catches_up(self.three)

    def test_a_damaged_leader_gives_no_copy(self) -> None:
        create_tables(self.one)
        fill(self.one, 4 * MIB)
        expected = self.one.query(SUM)
        for node in self.cluster.founders:
            node.wait_until_ready()
        for node in self.cluster.founders:
            node.stop()  # moves all pages from SQLite's WAL into the database
        self.cluster.start()
        leader = self.cluster.leader()
        overwrite_pages(leader, MIB)
        self.cluster.add_newcomer()
        self.assert_ends_with_one_line(leader, "database disk image is malformed")
        self.assertEqual(self.cluster.newcomer.query(SUM), expected)

    def test_a_leader_whose_file_is_gone_gives_no_copy(self) -> None:
        self.assert_follower_returns_despite(lambda leader: leader.database().unlink())

    def test_a_leader_with_an_endless_query_hands_over(self) -> None:
        numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)"
        query = {"sql": f"{numbers} SELECT sum(length(hex(zeroblob(400000 + i % 2)))) FROM n"}
        self.assert_follower_returns_despite(lambda leader: Thread(target=leader.post, args=("/query", query)).start())

    def assert_follower_returns_despite(self, hinder: Callable[[Node], None]) -> None:
        leader = self.cluster.leader()
        late = self.two if leader is self.three else self.three
        late.stop()
        create_tables(leader)
        fill(leader, 4 * MIB)
        expected = leader.query(SUM)
        hinder(leader)
        late.start()
        late.wait_until_ready()
        self.assertEqual(late.query(SUM), expected)

    def test_nodes_that_have_all_lost_the_database_keep_their_leader(self) -> None:
        create_tables(self.one)
        fill(self.one, 4 * MIB)
        wait_until("all logs are cut", lambda: all(node.status()["log_base"] for node in self.cluster.founders))
        for node in self.cluster.founders:
            node.stop()
            shutil.rmtree(node.directory / "store")
        for node in self.cluster.founders:
            node.start()

        def keeps_leader() -> bool:
            before = self.one.send("GET", "/status", b"", {})[1]
            time.sleep(3)
            return bool(before.get("leader")) and self.one.status() == before

        wait_until("a leader stays", keeps_leader)


class FullDisk(WithCluster):
    def prepare_disks(self) -> None:
        self.disk = self.directory / "node3"
        self.disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m,mode=700", "tmpfs", self.disk], check=True)
        self.addCleanup(subprocess.check_call, ["umount", self.disk])

    def assert_stops_and_recovers(self, message: str) -> None:
        self.assert_ends_with_one_line(self.three, message)
        self.two.wait_until_ready()
        fill(self.two, MIB)
        subprocess.run(["mount", "-o", "remount,size=512m", self.disk], check=True)
        self.assert_catches_up(self.three)

    def test_one_command_fills_it(self) -> None:
        create_tables(self.one)
        self.three.wait_until_ready()
        numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 100)"
        self.one.post("/execute", {"statements": [f"{numbers} INSERT INTO bulk SELECT i, zeroblob(1e6) FROM n"]})
        self.assert_stops_and_recovers(r"data\.db: database or disk is full")
        self.assertEqual(self.three.query("SELECT count(*) FROM bulk WHERE length(text) = 1e6"), [[100]])

    def test_a_large_sort_needs_no_room_in_the_temporary_directory(self) -> None:
        self.three.stop()
        self.one.stop()
        with mock.patch.dict(os.environ, TMPDIR=str(self.disk)):
            self.one.start()
        self.one.wait_until_ready()
        numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200)"
        self.assertEqual(len(self.one.query(f"{numbers} SELECT i FROM n ORDER BY printf('%500000d', i)")), 200)

    def test_many_commands_fill_it(self) -> None:
        create_tables(self.one)
        insert = {"sql": "INSERT INTO bulk (text) VALUES (?)", "parameters": ["x" * 500_000]}

        def write_and_look() -> bool:
            self.one.post("/execute", {"statements": [insert]})
            return not self.three.is_running()

        wait_until("the disk is full", write_and_look, 0)
        self.assert_stops_and_recovers("disk is full|[Nn]o space left")


if __name__ == "__main__":
    WithCluster.program = Path(sys.argv.pop(1))
    unittest.main()
