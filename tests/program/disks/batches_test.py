"""Changes with more steps than one batch of writes has, of which many fail on one node."""
import os
import shutil
import subprocess
from pathlib import Path

from disks.machines import run_with_own_mounts
from nodes import PATIENCE_S, Cluster, Node, skip, until

MANY = 300  # a batch has 256 steps


def mount(nodes: Cluster, *arguments: str | Path) -> None:
    if subprocess.run(["mount", *arguments]).returncode != 0:
        skip(f"this machine cannot mount {arguments[-1]}")
    nodes.cleanup.callback(subprocess.run, ["umount", "--lazy", arguments[-1]])


def build_project(node: Node) -> None:
    node.save(".lockstepignore", "*.o\n")
    for number in range(MANY):
        node.save(f"app/part{number}/main.c")
        node.save(f"app/part{number}/main.o")
    node.barrier()


def names_below(directory: Path) -> list[str]:
    return sorted(path.name for path in directory.glob("*/*"))


def a_removed_tree_keeps_only_its_ignored_files(nodes: Cluster) -> None:
    server, laptop, _ = nodes.add(), nodes.add(), nodes.add()
    build_project(laptop)
    laptop.stop()
    shutil.rmtree(server.directory / "app")
    server.barrier()
    for _start in range(2):
        laptop.start()
        laptop.barrier()
        assert names_below(laptop.directory / "app") == ["main.o"] * MANY
        assert not (server.directory / "app").exists()
        laptop.stop()


def a_subdirectory_takes_the_name_of_a_tree_with_ignored_files(nodes: Cluster) -> None:
    server, laptop, _ = nodes.add(), nodes.add(), nodes.add()
    server.save("app/successor/new.c")
    build_project(laptop)
    laptop.stop()
    for line in ("mv app/successor next", "rm -r app", "mv next app"):
        subprocess.check_call(line.split(), cwd=server.directory)
        server.barrier()
    laptop.start()
    laptop.barrier()
    assert os.listdir(laptop.directory / "app") == ["new.c"]
    (left_over,) = laptop.directory.glob("app.left-over-*")
    assert names_below(left_over) == ["main.o"] * MANY


def ignored_files_stay_behind_when_their_tree_moves_to_another_disk(nodes: Cluster) -> None:
    server, laptop, _ = nodes.add(), nodes.add(), nodes.add()
    (server.directory / "disk").mkdir()
    server.barrier()
    mount(nodes, "-t", "tmpfs", "none", laptop.directory / "disk")
    build_project(laptop)
    (server.directory / "app").rename(server.directory / "disk/app")
    server.barrier()
    for _start in range(2):
        laptop.barrier()
        assert names_below(laptop.directory / "disk/app") == ["main.c"] * MANY
        assert names_below(laptop.directory / "app") == ["main.o"] * MANY
        assert not (server.directory / "app").exists()
        laptop.kill()
        laptop.start()
    shutil.rmtree(laptop.directory / "app")
    laptop.barrier()
    assert names_below(server.directory / "disk/app") == ["main.c"] * MANY


def files_that_cannot_be_removed_delay_no_others(nodes: Cluster) -> None:
    server, laptop, _ = nodes.add(), nodes.add(), nodes.add()
    for number in range(MANY):
        server.save(f"home/old/{number}")
    server.barrier()
    frozen = [laptop.directory / "home/old"]
    if subprocess.run(["chattr", "+i", *frozen]).returncode != 0:
        skip("this file system has no immutable directories")
    nodes.cleanup.callback(subprocess.run, ["chattr", "-fi", *frozen])
    laptop.stop()
    shutil.rmtree(server.directory / "home/old")
    server.barrier()
    for number in range(MANY):
        server.save(f"home/new/{number}")
    server.barrier()
    laptop.start()
    until("the later files are there", lambda: len(list(laptop.directory.glob("home/new/*"))) == MANY)
    barrier = [os.environ["LOCKSTEP"], "barrier", "--timeout", f"{PATIENCE_S}s"]
    assert subprocess.run(barrier, cwd=laptop.directory, capture_output=True).returncode == 3
    subprocess.check_call(["chattr", "-i", *frozen])
    laptop.barrier()
    assert os.listdir(laptop.directory / "home") == ["new"]


run_with_own_mounts(
    a_removed_tree_keeps_only_its_ignored_files,
    a_subdirectory_takes_the_name_of_a_tree_with_ignored_files,
    ignored_files_stay_behind_when_their_tree_moves_to_another_disk,
    files_that_cannot_be_removed_delay_no_others,
)
