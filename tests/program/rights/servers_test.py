"""Follows docs/operating/servers.md with nginx, PHP-FPM, sshd and git. All of them listen only on loopback."""
import glob
import re
import textwrap
from pathlib import Path

from nodes import NodeProcess, request, skip, tool, until
from rights.host import SERVICE_ID, SOURCE, TEAM_ID, Host, User, main, root, service

PAGE = (SOURCE / "docs/operating/servers.md").read_text()
ACCOUNTS = {"root": 0, "lockstep": SERVICE_ID, "team": TEAM_ID}
ACCOUNTS |= {name: 62010 + number for number, name in enumerate(("www-data", "deploy", "alice", "sshd"))}
NGINX, SSHD = tool("nginx"), tool("sshd")
PHP_FPM = max(glob.glob("/usr/sbin/php-fpm*"), default="") or skip("php-fpm is not installed")
SCRIPT = """<?php session_id('visitor'); session_start(); $_SESSION['visits'] = ($_SESSION['visits'] ?? 0) + 1;
file_put_contents('uploads/notes.txt', $_SESSION['visits'], FILE_APPEND);"""


def examples_in(heading: str) -> list[str]:
    """The indented blocks of a section of the page."""
    section = re.split(r"^#+ ", PAGE.split(f"# {heading}\n")[1], flags=re.M)[0]
    return [textwrap.dedent(block) for block in re.findall(r"(?<=\n\n)(?:    .*\n)+", section)]


def settings_in(heading: str) -> str:
    return "".join(re.findall(r"^(?!dir|listen)[\w-]+ = .*\n", "".join(examples_in(heading)), re.M))


def tree(top: str) -> list[str]:
    """Each path with its rights, and each file with its checksum."""
    listing = "find . -mindepth 1 -name .lockstep -prune -o -printf '%p %U:%G %m\\n' -type f -exec cksum {} +"
    return sorted(root.does(f"cd {top}; {listing}").splitlines())


class Servers(Host):
    def setUp(self) -> None:
        super().setUp()
        Path("passwd").write_text("".join(f"{name}:*:{n}:{n}::/:/bin/sh\n" for name, n in ACCOUNTS.items()))
        Path("group").write_text("".join(f"{name}:x:{n}:\n" for name, n in ACCOUNTS.items()))
        for name in ("passwd", "group"):
            self.mount(f"mount --bind {name}", f"/etc/{name}")
        self.mount("mount -t tmpfs -o mode=755 none", "/run")
        root.does("mkdir a b /run/sshd /var/lib/nginx")
        Path("node.conf").write_text(settings_in("Servers") + settings_in("A bare git repository"))
        self.start_unit("a", "--config node.conf")
        self.start_unit("b", f"--config node.conf {self.join('a')}")
        self.catch_up("b")
        root.does("cd a\n" + "".join(re.findall(r"```sh\n(.*?)```", PAGE, re.S)))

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

    def test_three_differing_trees_become_the_best_one(self) -> None:
        root.does("mkdir best; cp -a a/site best; cd best/site; for n in $(seq 200); do echo $n >$n.html; done")
        root.does("chown deploy best/site/*.html; cp -a best old; cp -a best older")
        root.does("cd old/site; echo outdated >1.html; rm 2.html; echo setup >install.php; chmod 666 3.html")
        root.does("cd older/site; chown -R www-data .; rm 1*.html; mkdir test; echo debug >test/info.php")
        wanted = tree("best")
        self.start_unit("best", "--config node.conf")
        Path("late.conf").write_text(settings_in("Servers") + settings_in("Servers that already hold copies"))
        for name in ("old", "older"):
            self.start_unit(name, f"--config late.conf {self.join('best')}")
            root.does(f"lockstep barrier {name}")
        for name in ("best", "old", "older"):
            self.assertEqual(tree(name), wanted, name)
        kept = root.does("find old*/.lockstep/aside -type f -exec cat {} +")
        self.assertEqual(sorted(kept.split()), ["debug", "outdated", "setup"])
        address = self.web_server("old")
        self.assertEqual(request(address, "/1.html"), (200, "1\n"))
        self.assertEqual(request(address, "/install.php")[0], 404)

    def test_a_reader_serves_only_the_site(self) -> None:
        root.does("install -d web /var/lib/lockstep/web -o lockstep")
        Path("web.conf").write_text(settings_in("Servers") + settings_in("A web root"))
        invitation = root.does("lockstep barrier a; lockstep invite a --reader").split()[-1]
        self.start(service, f"web --state /var/lib/lockstep/web --config web.conf --join {invitation}")
        root.does("lockstep barrier web")
        address = self.web_server("web")
        for text in ("first", "second"):
            root.does(f"echo {text} | tee a/site/index.html >a/certificates/key; lockstep barrier a")
            root.does("lockstep barrier web")
            self.assertEqual(request(address, "/index.html"), (200, f"{text}\n"))
        self.assertEqual(root.does("ls web"), "site\n")
        self.assertEqual(tree("web/site"), tree("a/site"))

    def test_an_account_is_removed_and_its_home_restored(self) -> None:
        User(ACCOUNTS["alice"], TEAM_ID).does("echo plan | tee a/share/plan a/share/overlooked >a/home/alice/notes")
        root.does("setfacl -m u:alice:rwx,d:u:alice:rwx a/share; cd a/share; touch private; chmod 600 private")
        root.does("lockstep barrier a")
        root.does("cd a\n" + examples_in("Removing an account")[0])
        self.assertEqual(root.does("find b -user alice; getfacl -R b/share | grep -c alice || true"), "0\n")
        self.assertEqual(root.does("stat -c %a b/share/private"), "600\n")
        root.does("chown alice a/share/overlooked; lockstep barrier --all a")
        for name in ("passwd", "group"):
            Path(name).write_text(re.sub(r"^alice:.*\n", "", Path(name).read_text(), flags=re.M))
        root.does("cd a; echo more >>share/overlooked; lockstep restore home/alice; lockstep barrier --all")
        self.assertEqual(root.does("cat b/share/overlooked b/home/alice/notes"), "plan\nmore\nplan\n")
        User(ACCOUNTS["deploy"]).is_refused("cat b/home/alice/notes", "Permission denied")

    def test_one_node_serves_several_directories(self) -> None:
        for name in "cd":
            root.does(f"mkdir -p {name} {name}-root/var/www {name}-root/etc/php")
            commands = re.sub(r" /(var|etc)/", rf" {name}-root/\1/", examples_in("Several directories")[0])
            root.does(commands.replace("/srv/shared", name))
            self.addCleanup(root.does, f"umount --lazy {name}/www {name}/php")
        self.start_unit("c", "--config node.conf")
        self.start_unit("d", f"--config node.conf {self.join('c')}")
        root.does("lockstep barrier d; echo page >c-root/var/www/index.html; echo '[PHP]' >d-root/etc/php/php.ini")
        until("both files have arrived", lambda: len(glob.glob("?-root/*/*/*")) == 4)
        self.assertEqual(root.does("cat d-root/var/www/index.html c-root/etc/php/php.ini"), "page\n[PHP]\n")
        self.assertEqual(tree("c"), tree("d"))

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
