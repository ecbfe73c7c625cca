"""Directories that an edit brings back after their removal regain their modes."""
import shutil

from nodes import Node, cluster

CAUSES = ("edit", "new", "move", "open", "chmod")


def modes_on(node: Node) -> dict[str, list[int]]:
    return {top: [(node.directory / top / below).stat().st_mode & 0o777 for below in ("", "in")] for top in CAUSES}


with cluster() as nodes:
    remover, author, absent = nodes.add(), nodes.add(), nodes.add()
    author.save("loose")
    for cause in CAUSES:
        author.save(f"{cause}/in/file")
        (author.directory / cause).chmod(0o755 if cause == "chmod" else 0o700)
        (author.directory / cause / "in").chmod(0o770)
    author.barrier()

    # This file outlives its directories on the author's disk, and also the author's process.
    with open(author.directory / "open/in/file", "a") as still_open:
        shutil.rmtree(remover.directory / "open")
        remover.barrier()
        author.kill()
        still_open.write("more")
    for cause in set(CAUSES) - {"open"}:
        shutil.rmtree(remover.directory / cause)
    remover.barrier()
    absent.kill()

    author.save("edit/in/file", "edited")
    author.save("new/in/other")
    (author.directory / "loose").rename(author.directory / "move/in/loose")
    author.save("chmod/in/file", "edited")
    (author.directory / "chmod").chmod(0o700)
    author.start()
    author.barrier()
    absent.start()
    for member in nodes.nodes:
        member.barrier()
        assert modes_on(member) == dict.fromkeys(CAUSES, [0o700, 0o770]), modes_on(member)
