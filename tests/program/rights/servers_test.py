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

    def test_a_user_who_is_no_admin_pushes_to_each_server(self) -> None:
        alice = User(ACCOUNTS["alice"], TEAM_ID)
        root.does("install -d -o alice alice")
        until("node 2 has joined", lambda: '"joining":true' not in root.does("lockstep status --json a"))
        root.does("lockstep barrier --all a; mkfifo b/site/queue; lockstep barrier b; echo x >a/site/queue")
        root.is_refused("lockstep barrier a", "site/queue", 3)
        alice.is_refused("lockstep -C a cat site/queue", "permission denied")
        git = f"export GIT_CONFIG_SYSTEM={Path.cwd()}/gitconfig HOME={Path.cwd()}/alice; cd alice"
        alice.does(f"{git}; git init -q work; git config --global user.name A; git config --global user.email a@b.org")
        trust, lock = re.findall(r"^    (git config .*)", PAGE, re.M)
        for server in "ab":
            root.does(f"{git}; " + trust.replace("/srv/shared", str(Path(server).resolve())))
        for server, other in ("ab", "ba"):
            top = str(Path(server).resolve())
            alice.does(
                f"""{git}; cd work; git config remote.origin.url {top}/project.git
                {lock.replace("/srv/shared", top)}
                head -c 3M /dev/urandom >film; git add film; git commit -qm Film; git push -q origin HEAD; cd ..
                git clone -q --no-local {Path(other).resolve()}/project.git {other}; cmp work/film {other}/film"""
            )


main()
