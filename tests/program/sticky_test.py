"""A directory arrives with its sticky bit, also from a node that has restarted while a member is away."""
import stat

from nodes import cluster

with cluster() as nodes:
    receiver, author, absent = (nodes.add("--spare-max", "all") for _ in range(3))
    absent.stop()
    author.stop()
    author.start()
    (author.directory / "drop").mkdir()
    (author.directory / "drop").chmod(0o1777)
    author.barrier()
    mode = stat.S_IMODE((receiver.directory / "drop").stat().st_mode)
    assert mode == 0o1777, oct(mode)
