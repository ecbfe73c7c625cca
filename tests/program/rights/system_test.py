"""Tests nodes on machines that are set up in unusual ways."""
import os
from pathlib import Path

from rights.host import Host, main, root


def openssl_with(settings: str) -> str:
    Path("openssl.cnf").write_text(f"openssl_conf = main\n[main]\n{settings}\n")
    return "OPENSSL_CONF=openssl.cnf"


class System(Host):
    def test_a_missing_algorithm_is_named(self) -> None:
        without = openssl_with("alg_section = algorithms\n[algorithms]\ndefault_properties = provider=absent")
        root.is_refused(f"env {without} lockstep run shared", "OpenSSL offers no SHA-256", 3)
        root.is_refused(f"env {without} lockstep status shared", "OpenSSL offers no SHA-256")
        self.assertEqual(os.listdir("shared"), [])

    def test_the_machines_choice_of_protocols_does_not_count(self) -> None:
        old_tls = openssl_with("ssl_conf = ssl\n[ssl]\nsystem_default = all\n[all]\nProtocol = ALL,-TLSv1.3")
        self.start(root, f"shared {self.listen()}", old_tls)
        self.start(root, f"anns {self.listen()} {self.join('shared')}", old_tls)

    def test_a_file_system_that_counts_no_blocks_takes_a_large_file(self) -> None:
        self.mount("mount -t ramfs none", "anns")
        root.does("mkdir anns/files; head -c 20M /dev/urandom >shared/large")
        self.start(root, f"shared {self.listen()}")
        node = self.start(root, f"anns/files --state anns/state {self.listen()} {self.join('shared')}")
        root.does("lockstep barrier --all shared; cmp shared/large anns/files/large")
        self.assertNotIn("needs room", node.said())

    def test_the_journal_gets_priorities_and_no_times(self) -> None:
        journal = "JOURNAL_STREAM=$(stat -L -c %d:%i /proc/$$/fd/2)"
        root.does("mkdir -m 777 state")
        said = self.start(root, "shared --state state", journal).said()
        self.assertRegex(said, r"(?ms)^<4>node warning: narrowed .*^<6>node 1 info: serving ")
        root.is_refused(f"env {journal} lockstep run shared", "<3>lockstep: ")
        root.is_refused(f"env {journal} lockstep run missing", "<3>lockstep: ")
        self.assertRegex(self.start(root, "anns", "JOURNAL_STREAM=1:2").said(), r"^\d{4}-")


main()
