"""A node was stopped, and has missed its users' moves or lost its journal. Colleagues have gone on working."""
import sys
from collections.abc import Callable
from pathlib import Path

from nodes import Cluster, Node, run_cases


def expect_after_return(steady: Node, absent: Node, wanted: dict[str, str]) -> None:
    steady.barrier()
    absent.start()
    absent.barrier()
    for node in (steady, absent):
        differences = node.texts().items() ^ wanted.items()
        assert not differences, f"node {node.number}: {sorted(differences)}"


def edits_follow_folders_that_moved_into_a_large_tree(nodes: Cluster) -> None:
    steady, laptop = nodes.add(), nodes.add()
    for shelf in range(200):
        for box in range(20):
            (steady.directory / f"archive/{shelf}/{box}").mkdir(parents=True)
    places = {f"project{shelf}": f"archive/{shelf}/9/project" for shelf in range(0, 200, 33)}
    for project in places:
        steady.save(f"{project}/plan", "old")
    steady.barrier()

    laptop.stop()
    for project, place in places.items():
        (laptop.directory / project).rename(laptop.directory / place)
        steady.save(f"{project}/plan", project)
    expect_after_return(steady, laptop, {f"{place}/plan": project for project, place in places.items()})


def edit_follows_a_folder_whose_name_is_used_again(nodes: Cluster) -> None:
    steady, laptop = nodes.add(), nodes.add()
    steady.save("logs/first", "old")
    steady.save("shelf/list", "list")
    steady.barrier()

    laptop.stop()
    (laptop.directory / "logs").rename(laptop.directory / "shelf/logs")
    laptop.save("logs/first", "new")
    steady.save("logs/first", "old, corrected")
    expect_after_return(
        steady, laptop, {"logs/first": "new", "shelf/logs/first": "old, corrected", "shelf/list": "list"}
    )


def edit_follows_a_file_that_left_a_link_behind(nodes: Cluster) -> None:
    steady, laptop = nodes.add(), nodes.add()
    steady.save("plan", "old")
    steady.save("shelf/top/list", "list")
    steady.barrier()

    laptop.stop()
    (laptop.directory / "plan").rename(laptop.directory / "shelf/top/plan")
    (laptop.directory / "plan").symlink_to("shelf/top/plan")
    steady.save("plan", "new")
    expect_after_return(steady, laptop, {"plan": "new", "shelf/top/plan": "new", "shelf/top/list": "list"})
    assert (steady.directory / "plan").is_symlink()


def return_with_harmed_journal(
    nodes: Cluster, harm: Callable[[Path], object], warning: str, end: Callable[[Node], None] = Node.stop
) -> None:
    steady, idle = nodes.add(), nodes.add()
    for path in ("kept", "edited", "removed", "renamed", "folder/inside"):
        steady.save(path, path)
        steady.barrier()

    idle.barrier()
    end(idle)
    harm(idle.directory.with_name("state") / "synced")
    idle.save("added", "by its user")
    steady.save("edited", "by a colleague")
    (steady.directory / "removed").unlink()
    (steady.directory / "renamed").rename(steady.directory / "new name")
    (steady.directory / "folder").rename(steady.directory / "new folder")
    expect_after_return(steady, idle, steady.texts() | {"added": "by its user"})
    said = idle.log.read_text()
    assert any("synced" in line and warning in line for line in said.splitlines()), said


def missing_journal_revives_nothing(nodes: Cluster) -> None:
    return_with_harmed_journal(nodes, Path.unlink, "is missing")


def cut(journal: Path) -> None:
    data = journal.read_bytes()
    journal.write_bytes(data[: data.index(b"edited")])


def cut_journal_revives_nothing(nodes: Cluster) -> None:
    return_with_harmed_journal(nodes, cut, "has lost its end")


def cut_journal_of_a_killed_node_revives_nothing(nodes: Cluster) -> None:
    return_with_harmed_journal(nodes, cut, "has lost its end", Node.kill)


def flipped_bit_in_the_journal_revives_nothing(nodes: Cluster) -> None:
    def flip(journal: Path) -> None:
        data = bytearray(journal.read_bytes())
        data[data.index(b"kept")] ^= 1
        journal.write_bytes(data)

    return_with_harmed_journal(nodes, flip, "compares its files")


run_cases(
    [
        edits_follow_folders_that_moved_into_a_large_tree,
        edit_follows_a_folder_whose_name_is_used_again,
        edit_follows_a_file_that_left_a_link_behind,
        missing_journal_revives_nothing,
        cut_journal_revives_nothing,
        cut_journal_of_a_killed_node_revives_nothing,
        flipped_bit_in_the_journal_revives_nothing,
    ],
    sys.argv[1:],
)
