"""A reader with --only, on real nodes."""
import json
import os
import subprocess
import sys
import threading

from nodes import Cluster, Node, request, run_cases, until

MIB = 1 << 20
BELOW_THIN = 200_000  # travels as chunks, and is stored twice


def noise(size: int) -> str:
    return os.urandom(size // 2).hex()


def only(*paths: str) -> list[str]:
    return [word for path in paths for word in ("--only", path)]


def add_reader(nodes: Cluster, *options: str) -> Node:
    reader = Node(nodes.root, 9, "--join", nodes.nodes[0].ask("invite", "--reader").split()[-1], *options)
    nodes.cleanup.callback(reader.kill)
    reader.start()
    reader.barrier()
    return reader


def restart(reader: Node, *options: str) -> None:
    reader.kill()
    reader.options = list(options)
    reader.start()
    reader.barrier()


def status(node: Node) -> dict:
    return json.loads(node.ask("status", "--json"))


def check_part(author: Node, reader: Node, *tops: str) -> None:
    author.barrier()
    reader.barrier()
    wanted = {path: text for path, text in author.texts().items()
              if any(f"{path}/".startswith(f"{top}/") for top in tops)}
    found = reader.texts()
    assert found == wanted, sorted(found.keys() ^ wanted.keys())[:10]


def refusal(*words: str) -> str:
    done = subprocess.run([os.environ["LOCKSTEP"], *words], capture_output=True, text=True, timeout=60)
    assert done.returncode != 0, words
    return done.stderr


def holds_and_counts_only_its_part(nodes: Cluster) -> None:
    author = nodes.add()
    for path in ("site/index", "site2/index", "app/public/page", "app/private/key", "notes"):
        author.save(path)
    author.save("films/long", film := noise(4 * MIB))
    author.save("films/short", short := noise(BELOW_THIN))
    author.save(".lockstepignore", "*.cache\n")
    (author.directory / "link").symlink_to("app")
    author.barrier()
    config, admin = nodes.root / "web.conf", nodes.free_address()
    config.write_text("only = site/\nonly = ./app/public\nonly = link/public\n")
    reader = add_reader(nodes, "--config", str(config), "--admin", admin)
    check_part(author, reader, "site", "app/public")
    assert sorted(os.listdir(reader.directory)) == [".lockstep", "app", "site"]
    assert status(reader)["files"] == 2 and status(reader)["counters"]["bytes_received"] < BELOW_THIN
    assert "link/public: the cluster has no such path" in reader.ask("status")
    assert "link/public is in this reader's part, but the cluster has no such path" in reader.log.read_text()
    assert json.loads(reader.ask("verify", "--json").splitlines()[-1])["files_total"] == 2
    until("the reader is ready", lambda: request(admin, "/readyz")[0] == 200)
    for path, state in {"films/long": "outside", "link": "outside", "app": "in_sync", "site/new": "unknown"}.items():
        assert json.loads(reader.ask("why", path, "--json"))["state"] == state, path
    assert reader.ask("cat", "films/long") == film and reader.ask("cat", "films/short") == short

    for path in ("notes", "site/page.cache", "top.cache"):
        reader.save(path, "local\n")
    author.ask("barrier", "--readers")
    reader.barrier()
    assert sorted(reader.texts()) == ["app/public/page", "site/index", "site/page.cache", "top.cache"]
    assert (reader.directory / ".lockstep/aside/notes.~1~").read_text() == "local\n"

    restart(reader, *only("app/public"))
    assert sorted(reader.texts()) == ["app/public/page", "site/page.cache", "top.cache"]
    assert "site: not in this reader's part, but it holds ignored files" in reader.ask("status")
    assert json.loads(reader.ask("why", "site", "--json"))["state"] == "outside"


def follows_moves_across_the_border(nodes: Cluster) -> None:
    author = nodes.add("--inline-max", "0")  # the rules travel as chunks, too
    for path in ("app/public/page", "app/key", "next/public/deep/page", "draft"):
        author.save(path, path)
    author.save("next/public/film", noise(2 * MIB))
    author.save(".lockstepignore", "*.cache\n")
    author.barrier()
    reader = add_reader(nodes, *only("app/public"))
    began = status(reader)["applied"]
    for old, new in (("draft", "app/public/draft"), ("app/public/page", "page"), ("app/key", "key"), ("app", "former"),
                     ("next", "app")):
        (author.directory / old).rename(author.directory / new)
        check_part(author, reader, "app/public")
    watch = subprocess.Popen([os.environ["LOCKSTEP"], "watch", "--json", "--after", str(began)], cwd=reader.directory,
                             stdout=subprocess.PIPE, text=True)
    nodes.cleanup.callback(watch.kill)
    assert watch.stdout
    changes = [json.loads(watch.stdout.readline())["changes"][0] for _ in range(4)]
    assert [(change["what"], change["path"]) for change in changes] == [
        ("created", "app/public/draft"), ("removed", "app/public/page"), ("removed", "app"), ("created", "app")], changes
    reader.save("page.cache")
    reader.barrier()
    assert "page.cache" in reader.texts() and not status(reader)["aside"]


def switches_releases_whole(nodes: Cluster) -> None:
    author = nodes.add()
    names = sorted(f"page{number}" for number in range(300))

    def build(top: str, version: str) -> None:
        for name in names:
            author.save(f"{top}/{name}", version)
        author.save(f"{top}/page0", version + noise(4 * MIB))
        author.barrier()

    build("site", "1")
    build("app/v1", "1")
    (author.directory / "app/current").symlink_to("v1")
    author.barrier()
    reader = add_reader(nodes, *only("site", "app"))
    build("new", "2")
    build("v2", "2")
    done, partial = threading.Event(), []

    def look() -> None:
        while not done.wait(0.002):
            for top in (reader.directory / "site", reader.directory / "app/current"):
                try:
                    before, listed = top.stat().st_ino, sorted(os.listdir(top))
                    if listed != names and top.stat().st_ino == before:
                        partial.append((top.name, len(listed)))
                except FileNotFoundError:
                    pass  # between the two renames

    looker = threading.Thread(target=look)
    looker.start()
    try:
        for script in ("mv site old && mv new site", "mv v2 app/v2 && ln -sfn v2 app/current && mv app/v1 v1"):
            subprocess.run(script, shell=True, cwd=author.directory, check=True)
            check_part(author, reader, "site", "app")
    finally:
        done.set()
        looker.join()
    assert not partial, partial[:10]


def changes_its_part_and_catches_up_by_a_snapshot(nodes: Cluster) -> None:
    author = nodes.add("--log-size", "1M")
    for top in ("a", "b"):
        author.save(f"{top}/film", noise(2 * MIB))
        author.save(f"{top}/page")
    author.barrier()
    reader = add_reader(nodes, *only("a"))
    reader.kill()
    author.save("c/film", noise(16 * MIB))
    author.save("a/photo", noise(BELOW_THIN))
    for number in range(60):
        author.save("c/page", noise(60_000))
        author.barrier()
    restart(reader, *only("a"))
    check_part(author, reader, "a")
    counters = status(reader)["counters"]
    assert counters["installs"] == 1 and counters["bytes_received"] < 4 * MIB, counters

    reader.kill()
    reader.save("a/page", "local\n")
    restart(reader, *only("b"))
    check_part(author, reader, "b")
    assert [one["path"] for one in status(reader)["aside"]] == ["a/page"]
    everything = author.texts()
    restart(reader)
    check_part(author, reader, "a", "b", "c")
    assert author.texts() == everything


def waits_only_for_its_part(nodes: Cluster) -> None:
    author = nodes.add("--upload-limit", "100K")
    author.save("site/index")
    author.save("films/long", noise(32 * MIB))  # would take five minutes
    author.barrier()
    reader = add_reader(nodes, *only("site"))
    author.save("films/next", noise(32 * MIB))
    author.save("site/index", "new\n")
    author.ask("barrier", "--readers", "--timeout", "60s")
    assert reader.texts() == {"site/index": "new\n"}

    (author.directory / "films/next").unlink()
    author.barrier()
    author.ask("history", "purge", "films/next")
    check_part(author, reader, "site")


def only_a_reader_has_a_part(nodes: Cluster) -> None:
    author = nodes.add()
    author.save("site/index")
    author.save("notes")
    reader = add_reader(nodes, *only("site"))
    (fresh := nodes.root / "fresh").mkdir()
    run = ("run", str(fresh), "--state", str(nodes.root / "state"))
    for path in ("/srv/site", "..", ".", "", "a/../b", ".lockstep"):
        assert "expected a path inside the directory" in refusal(*run, *only(path))
    assert "--only" in refusal(*run, *only("site"))
    assert "not for a reader" in refusal(*run, *only("site"), "--join", author.ask("invite").split()[-1])
    assert "is a reader" in refusal("member", "promote", str(status(reader)["id"]), "-C", str(author.directory))
    reader.stop()
    assert "is a reader" in refusal("recover", str(reader.directory), "--force")
    author.stop()
    assert "--only" in refusal("run", str(author.directory), "--state", str(author.directory.with_name("state")),
                               *author.options, *only("site"))
    assert sorted(author.texts()) == ["notes", "site/index"]


run_cases([holds_and_counts_only_its_part, follows_moves_across_the_border, switches_releases_whole,
           changes_its_part_and_catches_up_by_a_snapshot, waits_only_for_its_part, only_a_reader_has_a_part],
          sys.argv[1:])
