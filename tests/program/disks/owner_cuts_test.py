"""Nodes that replicate owners are killed, or lose power, while the rights of many files change."""
import contextlib
import itertools
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from disks.machines import Machine, run_with_own_mounts
from nodes import PATIENCE_S, Cluster, Node, tool
from rights.several_servers import OPTIONS, rights

# Each job gives all paths the user $0.
JOBS = [
    "chown -hR $0:$0 .; chmod -R o= .",
    "setfacl -Rm u:63000:rwX,d:g:63001:r .; chown -hR $0 .; chmod 3770 d*",
    "for f in d*/f*; do echo $0 >>$f; done; chown -hR $0:0 .; setfattr -n user.job -v $0 d* d*/f*",
    "setfacl -Rb .; setfattr -x user.job d* d*/f*; chown -hR $0:$0 .; chmod -R a=rX,g-s .",
    "cp -a d1 d$0; mv d2 d2$0; chown -hR $0 .; chmod -R u+w .",
]


def begin(nodes: Cluster, kind: str) -> tuple[Node, Machine]:
    tool("setfacl")
    tool("setfattr")
    steady, machine = nodes.add(*OPTIONS.split()), Machine(nodes, kind, options=OPTIONS.split())
    for number in range(90):
        steady.save(f"top/d{number % 3}/f{number}", "text\n" * (1 if number else 400_000))
    (steady.directory / "top/d0/link").symlink_to("f0")
    steady.barrier()
    return steady, machine


def run_job(node: Node, job: str, user: int) -> None:
    subprocess.check_call(["sh", "-ec", job, str(user)], cwd=node.directory / "top")


def wait_for_first_change(top: Path, user: int) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not any(entry.stat(follow_symlinks=False).st_uid == user for entry in os.scandir(top / "top/d0")):
        assert time.monotonic() < deadline, "no owner has changed"
        time.sleep(0.002)


def expect_after_return(steady: Node, machine: Machine, wanted: dict[str, tuple[object, ...]]) -> None:
    steady.barrier()
    edits = steady.ask("log", "--json")
    machine.node.start()
    for node in (machine.node, steady):
        node.barrier()
        found = rights(node.directory)
        wrong = [
            (path, found.get(path), wanted.get(path)) for path in found | wanted if found.get(path) != wanted.get(path)
        ]
        assert not wrong, f"node {node.number}: {wrong[:3]}"
    assert steady.ask("log", "--json") == edits, "the node has proposed edits:\n" + steady.ask("log")


def interrupt_receiver(nodes: Cluster, kind: str, interrupt: Callable[[Machine], None]) -> None:
    steady, machine = begin(nodes, kind)
    for user, job in enumerate(JOBS, 62010):
        machine.node.kill()
        run_job(steady, job, user)
        wanted = rights(steady.directory)
        steady.barrier()
        machine.node.start()
        wait_for_first_change(machine.node.directory, user)
        interrupt(machine)
        expect_after_return(steady, machine, wanted)


def killed_receiver(nodes: Cluster) -> None:
    interrupt_receiver(nodes, "ext4", lambda machine: machine.node.kill())


def receiver_on_ext4(nodes: Cluster) -> None:
    interrupt_receiver(nodes, "ext4", Machine.cut_power)


def receiver_on_xfs(nodes: Cluster) -> None:
    interrupt_receiver(nodes, "xfs", Machine.cut_power)


def between_two_calls(nodes: Cluster) -> None:
    """strace kills the receiver within one change, and the disk keeps that half."""
    steady, machine = begin(nodes, "ext4")
    job = "chown $0 {0}; setfacl -m u:$0:r {0}; setfattr -n user.job -v $0 {0}"
    moments = itertools.product(("d1", "d1/f1"), ("fchownat", "fsetxattr"), (False, True))
    for user, (path, call, loses_power) in enumerate(moments, 62010):
        process = machine.node.process
        assert process
        command = [tool("strace"), "-f", f"-p{process.pid}", f"--trace={call}", f"--inject={call}:signal=KILL"]
        with subprocess.Popen(command, stderr=subprocess.PIPE) as tracer, contextlib.ExitStack() as cleanup:
            cleanup.callback(machine.node.kill)
            assert tracer.stderr and b"attached" in tracer.stderr.readline()
            run_job(steady, job.format(path), user)
            wanted = rights(steady.directory)
            process.wait(PATIENCE_S)
        if loses_power:
            machine.write_back()
            machine.cut_power()
        expect_after_return(steady, machine, wanted)


def author_after_a_barrier(nodes: Cluster) -> None:
    steady, machine = begin(nodes, "ext4")
    for user, job in enumerate(JOBS, 62010):
        run_job(machine.node, job, user)
        wanted = rights(machine.node.directory)
        machine.node.barrier()
        machine.cut_power()
        expect_after_return(steady, machine, wanted)


def lone_link(nodes: Cluster) -> None:
    """A link has no fsync, and here no other change takes its owner to the disk."""
    steady, machine = begin(nodes, "xfs")
    for user, author in enumerate((steady, machine.node), 62010):
        run_job(author, "chown -h $0 d0/link", user)
        wanted = rights(author.directory)
        author.barrier()
        machine.cut_power()
        expect_after_return(steady, machine, wanted)


run_with_own_mounts(
    killed_receiver, receiver_on_ext4, receiver_on_xfs, between_two_calls, author_after_a_barrier, lone_link
)
