"""Clients that write without a pause, and the check that each of their commands was applied once."""

import os
import random
import threading
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor

from nodes import NO_REPLY, PATIENCE_SECONDS, Failure, Json, Node, wait_until

ROW_BYTES = 4000  # one row fills a page
ROWS_OF_A_COMMAND = 64
CLIENTS = 4
RETRY_SECONDS = 0.02
ROWS_OF_A_QUERY = 50_000


def create_tables(node: Node) -> None:
    # `ledger` has no unique key, so a command that is applied twice leaves two rows.
    node.execute("CREATE TABLE bulk (id INTEGER PRIMARY KEY, text)", "CREATE TABLE ledger (session, request)")


def random_text() -> str:
    return os.urandom(ROW_BYTES // 2).hex()


def fill(node: Node, size_bytes: int) -> int:
    """Sends rows of random text until the database has that size. Returns their number."""
    sql = "INSERT INTO bulk (text) VALUES " + ",".join(["(?)"] * ROWS_OF_A_COMMAND)
    commands = -(-size_bytes // (4096 * ROWS_OF_A_COMMAND))

    def send(_: int) -> None:
        node.execute({"sql": sql, "parameters": [random_text() for _ in range(ROWS_OF_A_COMMAND)]})

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(send, range(commands)))
    return commands * ROWS_OF_A_COMMAND


class Load:
    """Runs within its `with` block. Each command adds a row to `ledger`, and rewrites a random row of `bulk`.

    A client with a session repeats a request until it is answered. The others never repeat one: they would hide a lost
    command or a repetition of the nodes' own.
    """

    def __init__(self, nodes: Sequence[Node], bulk_rows: int) -> None:
        self.answered: list[tuple[int, int]] = []
        self.longest_seconds = 0.0
        self._nodes, self._bulk_rows = nodes, bulk_rows
        self._sessions = [int(nodes[0].call("/sessions", {})["session"]) for _ in range(CLIENTS)]
        self._is_over = threading.Event()
        self._pool = ThreadPoolExecutor(CLIENTS)

    def __enter__(self) -> "Load":
        self._clients = [self._pool.submit(self._write, s, n % 2 == 0) for n, s in enumerate(self._sessions)]
        return self

    def __exit__(self, kind: object, *_: object) -> None:
        self._is_over.set()
        self._pool.shutdown()
        if kind is None:
            for client in self._clients:
                client.result()

    def wait_for_answers(self, count: int) -> None:
        wanted = len(self.answered) + count
        wait_until("commands are answered", lambda: len(self.answered) >= wanted)

    def mistakes_on(self, node: Node) -> tuple[int, int]:
        """Returns the number of answered commands that the node lacks, and of those that it has more than once."""
        found: Counter[tuple[int, int]] = Counter()
        sql = f"SELECT session, request FROM ledger LIMIT {ROWS_OF_A_QUERY} OFFSET ?"
        while rows := node.query(sql, found.total()):
            found.update((session, request) for session, request in rows)
        return sum(command not in found for command in self.answered), sum(count > 1 for count in found.values())

    def _write(self, session: int, repeats: bool) -> None:
        request = 0
        while not self._is_over.is_set():
            request += 1
            row = random.randint(1, self._bulk_rows)
            body: Json = {"session": session, "request": request} if repeats else {}
            body["statements"] = [
                {"sql": "INSERT INTO ledger VALUES (?, ?)", "parameters": [session, request]},
                {"sql": "UPDATE bulk SET text = ? WHERE id = ?", "parameters": [random_text(), row]},
            ]
            began = time.monotonic()
            while not (is_answered := self._send(body)) and repeats:
                if time.monotonic() > began + PATIENCE_SECONDS:
                    raise Failure("no node answers a command")
            if is_answered:
                self.answered.append((session, request))
                self.longest_seconds = max(self.longest_seconds, time.monotonic() - began)

    def _send(self, body: Json) -> bool:
        status, reply = random.choice(self._nodes).post("/execute", body)
        if status not in (200, 503, 504, NO_REPLY):
            raise Failure(f"a command is answered with {status} {reply}")
        if status != 200:
            time.sleep(RETRY_SECONDS)
        return status == 200
