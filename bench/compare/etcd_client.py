"""Just enough gRPC to keep many requests in flight on one connection. etcd's JSON gateway would slow it down."""

import http.client
import socket
import struct
from collections import deque
from contextlib import closing

from processes import Failure

# HTTP/2, RFC 9113
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
FRAME_HEAD = struct.Struct(">IBI")  # length and type, flags, stream
DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW, MAX_WINDOW = 65535, 2**31 - 1

FIELDS = {
    b":method": b"POST",
    b":scheme": b"http",
    b":path": b"/etcdserverpb.KV/",
    b":authority": b"etcd",
    b"content-type": b"application/grpc",
    b"te": b"trailers",
}
# HPACK, RFC 7541: the first request adds the fields to the dynamic table, and later ones refer to them.
LATER_HEADERS = bytes(0x80 | index for index in reversed(range(62, 62 + len(FIELDS))))


def is_leader(address: str) -> bool:
    try:
        with closing(http.client.HTTPConnection(address, timeout=1)) as connection:
            connection.request("GET", "/metrics")
            return b"\netcd_server_is_leader 1" in connection.getresponse().read()
    except (OSError, http.client.HTTPException):
        return False


def _first_headers(method: bytes) -> bytes:
    fields = FIELDS | {b":path": FIELDS[b":path"] + method}
    return b"".join(b"\x40%c%b%c%b" % (len(name), name, len(value), value) for name, value in fields.items())


def _frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return FRAME_HEAD.pack(len(payload) << 8 | kind, flags, stream) + payload


def _protobuf_field(number: int, value: bytes) -> bytes:
    size = len(value)
    assert size < 1 << 14
    return bytes([number << 3 | 2, *([size] if size < 0x80 else [size & 0x7F | 0x80, size >> 7])]) + value


class EtcdClient:
    def __init__(self, address: str, patience_seconds: float, method: bytes = b"Put") -> None:
        """The method Put serves put(), and Range serves get()."""
        self._headers = _first_headers(method)
        host, _, port = address.partition(":")
        self._socket = socket.create_connection((host, int(port)), patience_seconds)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        widen = _frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", MAX_WINDOW - INITIAL_WINDOW))
        self._output = bytearray(PREFACE + _frame(SETTINGS, 0, 0) + widen)
        self._input = bytearray()
        self._window = INITIAL_WINDOW
        self._next_stream = 1
        self._waiting: deque[tuple[int, bytes]] = deque()
        self._with_answer: set[int] = set()

    def __enter__(self) -> "EtcdClient":
        return self

    def __exit__(self, *_: object) -> None:
        self._socket.close()

    def put(self, value: bytes) -> int:
        """Queues a request under a new key, and returns its number."""
        return self._queue(_protobuf_field(1, struct.pack(">Q", self._next_stream)) + _protobuf_field(2, value))

    def get(self, put: int) -> int:
        """Queues a linearizable read of the value of an earlier request, and returns its number."""
        return self._queue(_protobuf_field(1, struct.pack(">Q", put)))

    def _queue(self, request: bytes) -> int:
        stream = self._next_stream
        self._next_stream += 2
        self._waiting.append((stream, struct.pack(">BI", 0, len(request)) + request))
        return stream

    def exchange(self) -> list[int]:
        """Sends the queued requests, and waits for input. Returns the numbers of the requests that have succeeded."""
        while self._waiting and len(self._waiting[0][1]) <= self._window:
            stream, message = self._waiting.popleft()
            self._window -= len(message)
            self._output += _frame(HEADERS, END_HEADERS, stream, self._headers if stream == 1 else LATER_HEADERS)
            self._output += _frame(DATA, END_STREAM, stream, message)
        if self._output:
            self._socket.sendall(self._output)
            self._output.clear()
        received = self._socket.recv(65536)
        if not received:
            raise Failure("etcd closed the connection")
        self._input += received
        return self._take_frames()

    def _take_frames(self) -> list[int]:
        answered = []
        while len(self._input) >= FRAME_HEAD.size:
            length_and_kind, flags, stream = FRAME_HEAD.unpack_from(self._input)
            kind, end = length_and_kind & 0xFF, FRAME_HEAD.size + (length_and_kind >> 8)
            if len(self._input) < end:
                break
            payload = bytes(self._input[FRAME_HEAD.size : end])
            del self._input[:end]
            if kind == DATA:
                self._with_answer.add(stream)
            elif kind == HEADERS and flags & END_STREAM:
                if stream not in self._with_answer:  # an error is a status without a message
                    raise Failure("etcd refused a request")
                self._with_answer.remove(stream)
                answered.append(stream)
            elif kind == WINDOW_UPDATE and stream == 0:
                self._window += int.from_bytes(payload, "big")
            elif kind in (SETTINGS, PING) and not flags & ACK:
                self._output += _frame(kind, ACK, 0, payload if kind == PING else b"")
            elif kind == GOAWAY or (kind == RST_STREAM and any(payload)):
                raise Failure("etcd cancelled a request")
        return answered
