"""Forwards a loopback port slowly, so that a test can watch a transfer."""
import contextlib
import socket
import threading
import time

BYTES_PER_S = 400_000


def _endpoint(address: str) -> tuple[str, int]:
    host, port = address.split(":")
    return host, int(port)


def _pump(source: socket.socket, sink: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while piece := source.recv(16384):
            sink.sendall(piece)
            time.sleep(len(piece) / BYTES_PER_S)
    with contextlib.suppress(OSError):
        sink.shutdown(socket.SHUT_RDWR)


def slow_link_to(address: str) -> str:
    """Returns the address of the link, which lasts until the test ends."""
    listener = socket.create_server(("127.0.0.1", 0))

    def accept() -> None:
        while True:
            with contextlib.suppress(ConnectionError):
                ends = listener.accept()[0], socket.create_connection(_endpoint(address))
                for pair in (ends, ends[::-1]):
                    threading.Thread(target=_pump, args=pair, daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    return f"127.0.0.1:{listener.getsockname()[1]}"
