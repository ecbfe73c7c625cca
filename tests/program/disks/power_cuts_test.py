"""A node returns from the power cut of a real file system. Only its users' whole edits may change the cluster."""
import signal
import subprocess
import time

from disks.machines import Machine, run_with_own_mounts
from nodes import Cluster, Node

Files = dict[str, str]


def files_of(node: Node) -> Files:
    return {path.name: path.read_text() for path in node.directory.iterdir() if path.is_file()}


def write(node: Node, files: Files) -> None:
    for name, text in files.items():
        (node.directory / name).write_text(text)


def begin(nodes: Cluster, files: Files) -> tuple[Node, Machine]:
    """The only voter, and a machine whose disk has the files and all records of them."""
    steady, machine = nodes.add(), Machine(nodes)
    write(steady, files)
    steady.barrier()
    time.sleep(0.3)  # a node reads a new file once more
    machine.write_back()
    return steady, machine


def files_after_return(steady: Node, machine: Machine) -> Files:
    steady.barrier()
    machine.node.start()
    machine.node.barrier()
    steady.barrier()
    assert files_of(machine.node) == files_of(steady)
    return files_of(steady)


def expect(found: object, wanted: object) -> None:
    assert found == wanted, f"{found} instead of {wanted}"


def rotated_logs_keep_their_contents(nodes: Cluster) -> None:
    steady, idle = begin(nodes, {"log.0": "new", "log.1": "older", "log.2": "oldest"})

    def shift(*numbers: int) -> None:
        for number in numbers:
            (steady.directory / f"log.{number}").rename(steady.directory / f"log.{number + 1}")
            steady.barrier()

    shift(2, 1, 0)
    idle.cut_power()
    shift(3, 2, 1)
    expect(files_after_return(steady, idle), {"log.2": "new", "log.3": "older", "log.4": "oldest"})


def later_chmod_stays(nodes: Cluster) -> None:
    steady, idle = begin(nodes, {"key": "secret"})
    (steady.directory / "key").chmod(0o666)
    steady.barrier()
    idle.cut_power()
    (steady.directory / "key").chmod(0o600)
    expect(files_after_return(steady, idle), {"key": "secret"})
    expect([(node.directory / "key").stat().st_mode & 0o777 for node in nodes.nodes], [0o600, 0o600])


def torn_replacements_take_no_name(nodes: Cluster, is_up_for_long: bool = False) -> None:
    old = dict.fromkeys("abcdefgh", "old")
    steady, author = begin(nodes, old)
    assert author.node.process
    author.node.process.send_signal(signal.SIGSTOP)
    for name in old:
        (author.node.directory / name).unlink()
    write(author.node, dict.fromkeys(old, "new"))
    subprocess.check_call(["sync", author.node.directory])  # stores the names, but not the bytes
    author.cut_power(is_up_for_long)
    found = files_after_return(steady, author)
    assert {found[name] for name in old} <= {"old", "new"}, found


def torn_files_take_no_name_on_a_machine_that_booted_long_ago(nodes: Cluster) -> None:
    torn_replacements_take_no_name(nodes, is_up_for_long=True)


def finished_jobs_stay_finished(nodes: Cluster) -> None:
    worker, author = begin(nodes, {})
    write(author.node, {"a.job": "first", "b.job": "second"})
    author.node.barrier()
    author.cut_power()
    (worker.directory / "a.job").rename(worker.directory / "a.done")
    (worker.directory / "b.job").unlink()
    expect(files_after_return(worker, author), {"a.done": "first"})


def removal_behind_a_barrier_stays(nodes: Cluster) -> None:
    steady, author = begin(nodes, {"kept": "text"})
    write(author.node, {"draft": "words"})
    author.node.barrier()
    (author.node.directory / "draft").unlink()
    author.node.barrier()
    author.cut_power()
    expect(files_after_return(steady, author), {"kept": "text"})


def old_mtimes_after_a_boot_are_edits(nodes: Cluster) -> None:
    steady, author = begin(nodes, {"copied": "old", "unpacked": "old"})
    author.cut_power()
    script = """printf new | tee copied >unpacked && touch -d 2001-01-01 copied unpacked &&
        cp -p copied "$0" && tar c unpacked | tar x -C "$0" """
    subprocess.check_call(["sh", "-c", script, author.node.directory], cwd=nodes.root)
    expect(files_after_return(steady, author), {"copied": "new", "unpacked": "new"})


def changes_after_a_clean_stop_are_edits(nodes: Cluster) -> None:
    steady, author = begin(nodes, {"written": "old", "saved": "old"})
    assert author.node.process
    author.node.process.stop()
    write(author.node, {"written": "new"})
    author.node.save("saved", "new")
    author.reboot()
    expect(files_after_return(steady, author), {"written": "new", "saved": "new"})


run_with_own_mounts(
    rotated_logs_keep_their_contents,
    later_chmod_stays,
    torn_replacements_take_no_name,
    torn_files_take_no_name_on_a_machine_that_booted_long_ago,
    finished_jobs_stay_finished,
    removal_behind_a_barrier_stays,
    old_mtimes_after_a_boot_are_edits,
    changes_after_a_clean_stop_are_edits,
)
