"""Several nodes that run as the system's unit does, and the rights of their files."""
import os
from pathlib import Path

from nodes import NodeProcess
from rights.host import Host, User, ann, root, service

OPTIONS = "--owners names --xattrs --hide-conflicts"


def mode(path: str | Path) -> int:
    """The bits that are replicated. With an ACL, those of the group are its mask."""
    return Path(path).stat().st_mode & 0o1777


def rights(top: str | Path) -> dict[str, tuple[object, ...]]:
    def of(path: Path) -> tuple[object, ...]:
        found = path.lstat()
        names = [name for name in os.listxattr(path, follow_symlinks=False) if name.startswith(("user.", "system."))]
        return found.st_uid, found.st_gid, oct(found.st_mode), {name: os.getxattr(path, name) for name in names}

    return {str(path.relative_to(top)): of(path) for path in Path(top).rglob("*") if ".lockstep" not in path.parts}


class Servers(Host):
    """Each node has the name of its directory. The first must be `a`."""

    maxDiff = None

    def setUp(self) -> None:
        super().setUp()
        self.fixed: dict[str, str] = {}
        self.running: dict[str, NodeProcess] = {}

    def serve(self, name: str, options: str = OPTIONS, user: User = service, environment: str = "") -> None:
        if name not in self.fixed:
            root.does(f"mkdir -p {name}; install -d -m 700 -o {user.id} {name}.state")
            self.fixed[name] = f"{name} --state {name}.state {self.listen()} {self.join('a') if self.fixed else ''}"
        self.running[name] = self.start(user, f"{self.fixed[name]} {options}", environment)
        self.catch_up(name)

    def spreads(self, author: str, line: str = ":") -> None:
        """Runs the line on one node. Afterwards `a` and `b` have the rights that it has left there."""
        root.does(f"cd {author}; {line}")
        wanted = rights(author)
        for name in (author, "a", "b"):
            root.does(f"lockstep barrier {name}")
        self.assertEqual((rights("a"), rights("b")), (wanted, wanted))

    def make_home(self) -> None:
        root.does("mkdir -p a/home; echo 1 >a/home/f; head -c 2M /dev/urandom >a/home/large; ln -s f a/home/link")
        root.does(f"chown -hR {ann.id}:team a/home; chmod 3750 a/home; setfacl -Rm u:63000:rwX,d:g:team:r a/home")
        for path in ("a/home", "a/home/f"):
            os.setxattr(path, "user.note", b"a private note")
