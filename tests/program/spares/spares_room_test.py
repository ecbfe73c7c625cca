"""Files that fit on their disks only once, on real nodes with a small tmpfs each."""
import json
import os
import shutil
import subprocess
import sys
import time

from nodes import Cluster, Node, cluster, skip, until

MIB = 1 << 20


def on_small_disk(nodes: Cluster, mib: int, *options: str) -> Node:
    disk = nodes.root / f"node{len(nodes.nodes) + 1}"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"mode=700,size={mib}M", "none", disk], check=True)
    nodes.cleanup.callback(subprocess.run, ["umount", "--lazy", disk])
    return nodes.add(*options)


def add_photos(node: Node, count: int) -> dict[str, bytes]:
    photos = {f"photos/{number}": os.urandom(3 * MIB) for number in range(count)}
    (node.directory / "photos").mkdir()
    for path, content in photos.items():
        (node.directory / path).write_bytes(content)
    return photos


def wait_for(node: Node, photos: dict[str, bytes]) -> None:
    until("all photos have arrived", lambda: all((node.directory / path).exists() for path in photos))
    assert all((node.directory / path).read_bytes() == content for path, content in photos.items())


def status_once_full(node: Node) -> dict:
    until("the disk is full", lambda: json.loads(node.ask("status", "--json"))["state"] == "disk_full")
    return json.loads(node.ask("status", "--json"))


def budget_frees_a_full_disk(nodes: Cluster) -> None:
    author, _ = nodes.add(), nodes.add()
    small = on_small_disk(nodes, 110, "--spare-max", "all")
    photos = add_photos(author, 20)
    status_once_full(small)
    small.kill()
    small.options[small.options.index("all")] = "0"
    small.start()
    wait_for(small, photos)


def removal_of_most_of_a_disk_has_an_undo(nodes: Cluster) -> None:
    author = nodes.add("--spare-max", "0")
    small = on_small_disk(nodes, 220, "--spare-max", "0")
    photos = add_photos(author, 40)
    wait_for(small, photos)
    author.ask("history", "trim")
    shutil.rmtree(author.directory / "photos")
    author.barrier()
    small.ask("history", "trim")
    author.ask("restore", "photos")
    wait_for(small, photos)


def film_arrives_once_there_is_room_for_one_copy(nodes: Cluster) -> None:
    author, away = nodes.add(), nodes.add()
    small = on_small_disk(nodes, 130)
    until("all three vote", lambda: "learner" not in author.ask("members"))
    wait_for(small, add_photos(author, 1))
    away.kill()  # the film now needs the small node for its majority
    filler = small.directory.with_name("filler")
    filler.write_bytes(bytes(70 * MIB))
    film = os.urandom(70 * MIB)
    (author.directory / "film").write_bytes(film)
    status_once_full(small)
    filler.unlink()
    wait_for(small, {"film": film})


def author_names_a_file_that_is_too_large_to_send(nodes: Cluster) -> None:
    small = on_small_disk(nodes, 110)
    (small.directory / "film").write_bytes(os.urandom(60 * MIB))
    assert any("sending film needs room" in text for text in status_once_full(small)["warnings"])


if sys.argv[1:] != ["unshared"]:
    unshare = ["unshare", "--mount"] + (["--map-root-user"] if os.getuid() != 0 else [])
    if subprocess.run([*unshare, "true"], capture_output=True).returncode != 0:
        skip("this user may not mount a tmpfs")
    os.execvp("unshare", [*unshare, sys.executable, "-B", __file__, "unshared"])

for case in (
    budget_frees_a_full_disk,
    removal_of_most_of_a_disk_has_an_undo,
    film_arrives_once_there_is_room_for_one_copy,
    author_names_a_file_that_is_too_large_to_send,
):
    began = time.monotonic()
    with cluster() as members:
        case(members)
    print(f"{case.__name__}: {time.monotonic() - began:.1f} s")
