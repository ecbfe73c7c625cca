"""`lockstep verify`, and what real nodes do about files that their disk damages."""
import json
import mmap
import os
import signal
import subprocess
import sys
import time
from typing import Any

from disks.decay import BLOCK, decay, has, mount_disk
from nodes import Cluster, Node, cluster, request, skip, until

MIB = 1 << 20
THIN = ("--spare-max", "0")


def run(node: Node, *words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([os.environ["LOCKSTEP"], *words], cwd=node.directory, capture_output=True, text=True)


def status(node: Node) -> Any:
    return json.loads(node.ask("status", "--json"))


def thin_pair(nodes: Cluster, *options: str) -> tuple[Node, Node]:
    """The disk of the first node can decay."""
    mount_disk(nodes)
    one, two = nodes.add(*THIN, *options), nodes.add(*THIN)
    until("the budget applies", lambda: status(two)["spare_max"] == 0)
    return one, two


def add_files(author: Node, **sizes: int) -> dict[str, bytes]:
    files = {name: os.urandom(size) for name, size in sizes.items()}
    for name, content in files.items():
        (author.directory / name).write_bytes(content)
    author.ask("barrier", "--all", "--readers", "--timeout", "60s")
    return files


def drop_spares(node: Node) -> None:
    until("the spares are dropped", lambda: node.ask("history", "trim") and status(node)["chunk_bytes"] < MIB)


def files_of_all_sizes_are_repaired(nodes: Cluster) -> None:
    one, two = thin_pair(nodes)
    files = add_files(two, empty=0, note=100, spared=200_000, thin=5 * MIB, intact=2 * MIB)
    drop_spares(one)
    decay(one, "note", "thin", stays_cached=True)
    decay(one, "spared")
    open(one.directory / "spared", "r+b").close()  # on ext4, a close alone is no sign of a write
    assert one.ask("verify", "intact") == "1 file (2.0 MiB): 1 intact\n"
    told = one.ask("verify")
    assert "repaired thin\n" in told and "2 intact, 3 repaired" in told, told
    assert has(one, files)
    one.barrier()
    assert has(two, files)
    kept = {copy.read_bytes() for copy in one.directory.glob("*.conflict-*")}
    assert kept == {b"decayed" + files[name][7:] for name in ("note", "spared", "thin")}
    assert status(one)["counters"]["damages_found"] == 3 and not status(one)["damaged"]


def damage_is_named_until_a_peer_repairs_it(nodes: Cluster) -> None:
    metrics = nodes.free_address()
    one, two = thin_pair(nodes, "--metrics", metrics)
    files = add_files(two, photo=2 * MIB)
    drop_spares(one)
    decay(one, "photo")
    two.kill()
    done = run(one, "verify")
    assert done.returncode == 1 and "photo is damaged" in done.stderr and "verifying: 0 of 1" in done.stderr, done
    assert "lockstep_damages_found_total 1\n" in request(metrics, "/metrics")[1]
    one.kill()
    one.start()
    until("the status names it", lambda: "Not in sync: 1 file is damaged" in one.ask("status"))
    assert "lockstep_damaged_files 1\n" in request(metrics, "/metrics")[1]
    assert request(metrics, "/readyz")[0] == 503
    two.start()
    until("it is repaired", lambda: has(one, files) and not status(one)["damaged"])


def known_damage_stays_damage_after_a_chmod_or_a_rename(nodes: Cluster) -> None:
    metrics = nodes.free_address()
    one, two = thin_pair(nodes, "--metrics", metrics)
    three = nodes.add(*THIN)
    until("all vote", lambda: '"voter":false' not in one.ask("status", "--json"))
    files = add_files(two, closed=MIB, old=MIB)
    drop_spares(one)
    decay(one, *files)
    two.kill()
    three.kill()
    assert run(one, "verify").returncode == 1
    (one.directory / "closed").chmod(0o600)
    (one.directory / "old").rename(one.directory / "new")
    one.kill()
    two.start()
    one.start()
    one.barrier()
    until("it is ready", lambda: request(metrics, "/readyz")[0] == 200)
    assert has(two, {"closed": files["closed"]})
    assert files["old"] in [file.read_bytes() for file in two.directory.iterdir() if file.is_file()]


def edits_are_no_damage(nodes: Cluster) -> None:
    one = nodes.add()
    add_files(one, tagged=BLOCK, mapped=BLOCK)
    with open(one.directory / "mapped", "r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
        mapped[:5] = b"first"
        one.barrier()
        mapped[:5] = b"again"  # the page is dirty already, so no timestamp changes
        before = (one.directory / "tagged").stat()
        (one.directory / "tagged").write_bytes(bytes(BLOCK))
        os.utime(one.directory / "tagged", ns=(before.st_atime_ns, before.st_mtime_ns))
        one.ask("verify")
    one.barrier()
    assert has(one, {"tagged": bytes(BLOCK)}) and (one.directory / "mapped").read_bytes().startswith(b"again")
    assert status(one)["counters"]["damages_found"] == 0
    assert b"2 files" in subprocess.check_output([os.environ["LOCKSTEP"], "verify", one.directory], cwd="/")
    for path, code in (("taged", 1), ("..", 2), (".lockstep", 2), ("", 2)):
        done = run(one, "verify", path)
        assert done.returncode == code and done.stderr.count("\n") == 1 and not done.stdout, done


def edit_that_one_scan_finds_twice_is_no_damage(nodes: Cluster) -> None:
    one = nodes.add("--watcher", "polling")
    add_files(one, note=100)
    for text in (b"first", b"again"):
        with open(one.directory / "note", "r+b", 0) as file:
            file.write(text)
            one.barrier()
            one.process.send_signal(signal.SIGSTOP)
            file.write(text)
        time.sleep(1.2)  # the next read of the open file and the next poll are both due
        one.process.send_signal(signal.SIGCONT)
        one.barrier()
    assert status(one)["counters"]["damages_found"] == 0


def reader_keeps_damaged_bytes_aside(nodes: Cluster) -> None:
    one = nodes.add()
    mount_disk(nodes)
    reader = Node(nodes.root, 2, "--reader", "--join", one.ask("invite", "--reader").split()[-1])
    nodes.cleanup.callback(reader.kill)
    reader.start()
    files = add_files(one, note=100, photo=2 * MIB)
    decay(reader, *files)
    assert "2 repaired" in reader.ask("verify") and has(reader, files)
    until("both are aside", lambda: len(status(reader)["aside"]) == 2)


def new_spare_is_no_repair(nodes: Cluster) -> None:
    one, two = thin_pair(nodes)
    files = add_files(two, **dict.fromkeys("abcd", MIB))
    drop_spares(one)
    decay(one, *files)
    one.ask("member", "remove", "2")
    until("all are repaired", lambda: has(one, files))


def removal_waits_for_a_lost_content(nodes: Cluster) -> None:
    one, two = thin_pair(nodes)
    files = add_files(two, photo=2 * MIB)
    drop_spares(one)
    decay(one, "photo")
    two.kill()
    done = run(one, "member", "remove", "2", "--timeout", "8s")
    assert done.returncode == 1 and "to hold every content" in done.stderr, done
    two.start()
    one.ask("member", "remove", "2")
    until("it is repaired", lambda: has(one, files))


def removal_names_the_undo_that_it_takes(nodes: Cluster) -> None:
    one, two = thin_pair(nodes)
    add_files(two, film=2 * MIB, clip=2 * MIB, song=2 * MIB, note=100)
    drop_spares(one)
    for path in (one.directory / "film", one.directory / "note", two.directory / "song"):
        path.unlink()
    two.barrier()
    one.barrier()
    add_files(one, clip=0)
    done = run(one, "member", "remove", "2")
    assert done.returncode == 0 and "undo of 2 removed or changed files: film, clip\n" in done.stderr, done


if sys.argv[1:2] != ["unshared"]:
    if os.getuid() != 0 or subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
        skip("this user may not mount a disk")
    os.execvp("unshare", ["unshare", "--mount", sys.executable, "-B", __file__, "unshared", *sys.argv[1:]])

for case in (
    files_of_all_sizes_are_repaired,
    damage_is_named_until_a_peer_repairs_it,
    known_damage_stays_damage_after_a_chmod_or_a_rename,
    edits_are_no_damage,
    edit_that_one_scan_finds_twice_is_no_damage,
    reader_keeps_damaged_bytes_aside,
    new_spare_is_no_repair,
    removal_waits_for_a_lost_content,
    removal_names_the_undo_that_it_takes,
):
    if sys.argv[2:] and case.__name__ not in sys.argv[2:]:
        continue
    began = time.monotonic()
    with cluster() as members:
        case(members)
    print(f"{case.__name__}: {time.monotonic() - began:.1f} s")
