"""A restore makes read-only directories writable while it works. If it is killed, the next one gives them their modes."""
from pathlib import Path

from nodes import tool
from rights.host import Host, User, admin, ann, main, root


def mode(path: str) -> int:
    return Path(path).stat().st_mode & 0o777


class KilledRestores(Host):
    def fill(self, user: User, top: str) -> None:
        user.does(f"cd {top}; mkdir -p books/archive books/current; touch books/archive/old books/current/new")
        user.does(f"cd {top}; chmod 555 books/archive books")
        root.does(f"lockstep barrier {top}")

    def remove(self, top: str, *paths: str) -> None:
        root.does(f"cd {top}; rm -r {' '.join(paths)}; lockstep barrier")

    def kill_restore(self, user: User, top: str, more: str = "") -> None:
        """Kills it when it is about to make `current`."""
        killer = f"{tool('strace')} -o /dev/null -P current -e inject=mkdirat:signal=KILL"
        self.assertNotEqual(user.tries(f"cd {top}; {killer} lockstep restore books {more}").returncode, 0)

    def test_the_next_restore_finishes_the_modes(self) -> None:
        self.start(ann, f"anns {self.listen()}")
        root.does("mkdir other")
        self.start(root, f"other {self.listen()} {self.join('anns')}")
        self.catch_up("other")
        self.fill(ann, "anns")
        for removed, finisher in ((["books"], ann), (["books/archive", "books/current"], root)):
            self.remove("anns", *removed)
            self.kill_restore(ann, "anns")
            ann.does("cd anns; lockstep restore books --dry-run")
            self.assertEqual([mode("anns/books"), mode("anns/books/archive")], [0o755, 0o755])
            finisher.does("lockstep restore anns/books")
            self.assertEqual([mode("other/books"), mode("other/books/archive")], [0o555, 0o555])
            self.assertEqual(list(Path("anns/.lockstep").glob("modes-*")), [])

    def test_a_mode_that_a_user_has_chosen_meanwhile_stays(self) -> None:
        self.start(ann, f"anns {self.listen()}")
        self.fill(ann, "anns")
        self.remove("anns", "books")
        self.kill_restore(ann, "anns")
        ann.does("cd anns; chmod 750 books/archive; lockstep restore books")
        self.assertEqual([mode("anns/books"), mode("anns/books/archive")], [0o555, 0o750])

    def test_a_user_who_may_not_write_to_the_nodes_files_finishes_them(self) -> None:
        root.does(f"install -d -o {admin.id} home{admin.id} copy")
        self.start_unit("shared")
        self.fill(admin, "shared")
        self.remove("shared", "books")
        for place, more in (("copy", "--to ../copy"), ("shared", "")):
            self.kill_restore(admin, "shared", more)
            self.assertEqual(mode(f"{place}/books/archive"), 0o755)
            admin.does(f"cd shared; lockstep restore books {more}")
            self.assertEqual([mode(f"{place}/books"), mode(f"{place}/books/archive")], [0o555, 0o555])


main()
