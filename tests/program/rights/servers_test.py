"""Follows docs/operating/servers.md with nginx, PHP-FPM, sshd and git. All of them listen only on loopback."""
import glob
import re
from pathlib import Path

from nodes import NodeProcess, request, skip, tool, until
from rights.host import SERVICE_ID, SOURCE, TEAM_ID, Host, User, main, root

PAGE = (SOURCE / "docs/operating/servers.md").read_text()
ACCOUNTS = {"root": 0, "lockstep": SERVICE_ID, "team": TEAM_ID}
ACCOUNTS |= {name: 62010 + number for number, name in enumerate(("www-data", "deploy", "alice", "sshd"))}
NGINX, SSHD = tool("nginx"), tool("sshd")
PHP_FPM = max(glob.glob("/usr/sbin/php-fpm*"), default="") or skip("php-fpm is not installed")
SCRIPT = """<?php session_id('visitor'); session_start(); $_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1;
file_put_contents('uploads/notes.txt', $_SESSION['visits'], FILE_APPEND);"""


class Servers(Host):
    def setUp(self) -> None:
        super().setUp()
        Path("passwd").write_text("".join(f"{name}:*:{n}:{n}::/:/bin/sh\n" for name, n in ACCOUNTS.items()))
        Path("group").write_text("".join(f"{name}:x:{n}:\n" for name, n in ACCOUNTS.items()))
        for name in ("passwd", "group"):
            self.mount(f"mount --bind {name}", f"/etc/{name}")
        self.mount("mount -t tmpfs -o mode=755 none", "/run")
        root.does("mkdir a b /run/sshd /var/lib/nginx")
        Path("node.conf").write_text("".join(re.findall(r"^    ((?!dir|listen)[\w-]+ = .*\n)", PAGE, re.M)))
        options = "--config node.conf"
        self.start_unit("a", options)
        self.start_unit("b", f"{options} {self.join('a')}")
        root.does("lockstep barrier b; cd a\n" + "".join(re.findall(r"```sh\n(.*?)```", PAGE, re.S)))

    def daemon(self, name: str, command: str, settings: str, ready: str) -> None:
        path = Path(f"{name}.conf").resolve()
        path.write_text(settings)
        process = NodeProcess([*command.split(), path], path.with_suffix(".log"))
        self.addCleanup(process.stop)
        until(f"{name} runs", lambda: ready in process.said() or process.poll() is not None)
        self.assertIsNone(process.poll(), process.said())

    def web_server(self, name: str) -> str:
        top, address = Path(name).resolve(), self.ports.free_address()
        pool = f"""[global]\nerror_log = /dev/stderr\n[site]\nuser = www-data\nlisten = /run/{name}.sock
            listen.owner = www-data\npm = static\npm.max_children = 1\nphp_value[session.save_path] = {top}/sessions"""
        self.daemon(f"php-{name}", f"{PHP_FPM} -n -F -O -y", pool, "ready to handle")
        site = f"""user www-data; daemon off; pid /run/{name}.pid; error_log stderr notice; events {{}}
            http {{ access_log off; server {{ listen {address}; root {top}/site;
            location = /add.php {{ include /etc/nginx/fastcgi.conf; fastcgi_pass unix:/run/{name}.sock; }} }} }}"""
        self.daemon(f"nginx-{name}", f"{NGINX} -e stderr -c", site, "start worker")
        return address

    def test_an_upload_and_its_session_go_on_at_another_server(self) -> None:
        Path("add.php").write_text(SCRIPT)
        User(ACCOUNTS["deploy"]).does("cp add.php a/site")
        root.does("lockstep barrier a")
        addresses = {name: self.web_server(name) for name in "ab"}
        for writer, other, notes in (("a", "b", "1"), ("b", "a", "12"), ("a", "b", "123")):
            self.assertEqual(request(addresses[writer], "/add.php", "POST"), (200, ""))
            root.does(f"lockstep barrier {writer}")
            self.assertEqual(request(addresses[other], "/uploads/notes.txt"), (200, notes))

    def test_a_user_logs_in_at_another_server(self) -> None:
        root.does("for key in host user; do ssh-keygen -q -t ed25519 -N '' -f $key; done")
        User(ACCOUNTS["alice"]).does("install -m 600 user.pub a/home/alice/.ssh/authorized_keys")
        root.does("lockstep barrier a; mkdir /run/home")
        self.mount("mount --bind b/home", "/run/home")  # sshd trusts no file below /tmp
        address = self.ports.free_address()
        settings = f"""ListenAddress {address}\nHostKey {Path.cwd()}/host\nPidFile none\nStrictModes yes
            AuthorizedKeysFile /run/home/%u/.ssh/authorized_keys\nAuthenticationMethods publickey\n"""
        self.daemon("sshd", f"{SSHD} -D -e -f", settings, "Server listening")
        client = "ssh -F none -i user -o IdentitiesOnly=yes -o UserKnownHostsFile=known -o StrictHostKeyChecking=no"
        self.assertEqual(root.does(f"{client} -n ssh://alice@{address} whoami"), "alice\n")

    def test_a_push_is_cloned_from_another_server(self) -> None:
        lock = re.findall(r"git config remote.*", PAGE)[0].replace("/srv/shared", str(Path("a").resolve()))
        root.does(
            f"""git clone -q a/project.git work; cd work; {lock}; head -c 3M /dev/urandom >film; git add film
            git -c user.name=A -c user.email=a@example.org commit -qm Film; git push -q origin HEAD
            cd ..; lockstep barrier a; git clone -q --no-local b/project.git copy; cmp work/film copy/film"""
        )


main()
