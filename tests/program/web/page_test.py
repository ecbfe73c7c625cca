"""Uses the page of a real cluster in Chromium. Leaves screenshots in the directory that its argument names."""
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path

from browser import Browser
from nodes import Node, cluster, request, tool, until
from slow_link import slow_link_to

CHROMIUM = tool("chromium")
SHOTS = Path(sys.argv[1])
MARKUP = "<img src=x onerror=alert(1)>"

# Each text whose contrast with the colour behind it is below 4.5, the limit of WCAG AA.
FAINT_TEXTS = """{
  const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const light = (colour) => {
    canvas.fillStyle = colour;
    canvas.fillRect(0, 0, 1, 1);
    const linear = (v) => (v <= 10 ? v / 3294.6 : ((v / 255 + 0.055) / 1.055) ** 2.4);
    const [r, g, b] = Array.from(canvas.getImageData(0, 0, 1, 1).data, linear);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
  };
  const behind = (e) => {
    const colour = getComputedStyle(e).backgroundColor;
    return colour === "rgba(0, 0, 0, 0)" ? behind(e.parentElement) : colour;
  };
  [...document.querySelectorAll("body *")]
    .filter((e) => e.checkVisibility() && [...e.childNodes].some((n) => n instanceof Text && n.data.trim()))
    .filter((e) => Math.abs(Math.log(light(getComputedStyle(e).color) / light(behind(e)))) < Math.log(4.5))
    .map((e) => e.innerText);
}"""


def shows(selector: str, text: str) -> None:
    try:
        until(f"{selector} shows {text!r}", lambda: text in browser.text(selector))
    except AssertionError:
        print(browser.text("body"), browser.complaints)
        raise


def agrees_with_status(beginning: str) -> None:
    def agrees() -> bool:
        line = viewed.ask("status").splitlines()[0]
        return line.startswith(beginning) and f"{browser.text('h1')}: {browser.text('#detail')}".lower() == line.lower()

    until(f"the page and `lockstep status` say {beginning!r}", agrees)


def inspect(name: str) -> None:
    for look, width, scheme in (("dark", 1200, "dark"), ("phone", 360, "light"), ("light", 1200, "light")):
        browser.look_like(width, scheme)
        browser.screenshot(SHOTS / f"{name}-{look}.png")
        assert browser.value("document.documentElement.scrollWidth") <= width, f"{name}-{look} is too wide"
        assert not (faint := browser.value(FAINT_TEXTS)), f"{name}-{look}: {faint}"


def run_copied_command(selector: str, text: str) -> None:
    browser.value("navigator.clipboard.writeText('')")
    browser.press(f"{selector} button", text)
    command = until("the command is copied", lambda: browser.value("navigator.clipboard.readText()"))
    script = f'lockstep() {{ "$LOCKSTEP" "$@"; }}; {command}'
    subprocess.run(["bash", "-c", script], cwd=viewed.directory, check=True)


def download(name: str) -> str:
    shutil.rmtree(browser.downloads, ignore_errors=True)
    browser.downloads.mkdir()
    browser.press("#files button", f"Download {name}")
    file = browser.downloads / name
    return until("the file is downloaded", lambda: file.exists() and file.read_text())


def choose(selector: str, value: str) -> None:
    events = "for (const name of ['input', 'change']) input.dispatchEvent(new Event(name))"
    browser.value(f"{{ const input = document.querySelector('{selector}'); input.value = '{value}'; {events} }}")


def lead(node: Node) -> bool:
    """A busy machine may cause another election at any time, so the caller repeats this."""
    subprocess.run([os.environ["LOCKSTEP"], "transfer", str(node.number)], cwd=node.directory, capture_output=True)
    return "Leader" in browser.text(f"#nodes li:nth-child({node.number})")


def open_page(node: Node) -> tuple[str, str]:
    """Returns the page's port, and the Authorization of its session."""
    url = node.ask("page").strip()
    browser.call("Page.navigate", url="about:blank")
    browser.call("Page.navigate", url=url)
    shows("#live", "Live")
    return url.split("/")[2], "Bearer " + browser.value("sessionStorage.getItem('lockstep-session')")


def press(selector: str, text: str) -> None:
    shows(selector, text)
    browser.press(f"{selector} button", text)


def index_now() -> int:
    viewed.barrier()
    return json.loads(viewed.ask("status", "--json"))["applied"]


def arrived_at(node: Node) -> int:
    transfers = json.loads(node.ask("status", "--json"))["transfers"]
    return sum(one["arrived"] for one in transfers if one["path"] == "film.mkv" and one["left_ms"])


SHOTS.mkdir(parents=True, exist_ok=True)
with cluster() as nodes:
    admin = nodes.free_address()
    viewed, second, third = nodes.add("--admin", admin), nodes.add(), nodes.add()
    until("three nodes vote", lambda: json.loads(viewed.ask("status", "--json"))["may_fail"] == 1)
    second.save("site/index.html", "first\n")
    second.barrier()
    browser = Browser(CHROMIUM, nodes.root)
    nodes.cleanup.callback(browser.close)

    print("`lockstep page` opens one port on a node without --admin, and that port takes no commands")
    address = third.ask("page").strip()
    port = address.split("/")[2]
    assert third.ask("page").split("/")[2] == port
    assert port.startswith("127.0.0.1:")
    assert request(port, "/accept-removals", "POST")[0] == 403
    assert request(port, "/status", Host="other.invalid")[0] == 403
    for target in ("/log", "/status", "/overview"):
        assert request(port, target)[0] == 401
    assert request(admin, "/open-page", "POST")[0] == 403
    browser.call("Page.navigate", url=address)
    shows("#files", "site")

    print("an address works once")
    assert request(port, "/page-session", "POST", Authorization=f"Bearer {address.split('=')[1]}")[0] == 403

    print("with a wrong ticket, the page shows neither the status nor the history")
    browser.call("Page.navigate", url=f"http://{admin}/#ticket=0123")
    shows("#locked", "used before, or has expired")
    shows("#locked", "lockstep page")
    shows("h1", "Not logged in")
    assert "site" not in browser.text("body")
    inspect("locked")

    print("the ticket leaves the address, and changes appear as they happen")
    address = viewed.ask("page").strip()
    assert address.startswith(f"http://{admin}/#ticket=")
    browser.call("Page.navigate", url=address)
    shows("#live", "Live")
    assert browser.value("location.hash + document.cookie") == ""
    session = "Bearer " + browser.value("sessionStorage.getItem('lockstep-session')")
    assert request(admin, "/log", Authorization=session)[0] == 200
    assert request(admin, "/history/trim", "POST", Authorization=session)[0] == 401
    second.save("site/index.html", "second\n")
    shows("#changes", "site/index.html\nChanged on node 2")
    agrees_with_status("In sync")
    inspect("in-sync")

    print("a removed file can be downloaded as it was, and the copied command brings it back")
    (third.directory / "site/index.html").unlink()
    shows("#changes", "Removed on node 3")
    browser.press("#changes button", "Removed on node 3")
    shows("#files", "index.html")
    assert download("index.html") == "second\n"
    inspect("past")
    run_copied_command("#restore", "restore")
    assert (viewed.directory / "site/index.html").read_text() == "second\n"

    print("a row leads to the moment before it, and the command for that moment changes nothing")
    browser.press("#changes button", "site/index.html\nChanged")
    shows("#files", "6 bytes")
    assert download("index.html") == "first\n"
    run_copied_command("#restore", "restore")
    assert (viewed.directory / "site/index.html").read_text() == "second\n"

    print("the slider and the clock choose a moment")
    choose("#index", browser.value("document.querySelector('#index').min"))
    shows("#files", "does not exist at index")
    choose("#time", "2001-01-01T00:00")
    shows("#files", "history of this node begins")
    browser.press("#now")
    shows("#files", "index.html")
    browser.press("#crumbs button", "shared")

    print("while the leader is killed, names arrive and stay text")
    until("node 3 leads", lambda: lead(third))
    third.kill()
    for name in (MARKUP, "photo\u202egnp.exe", "two\nlines", os.fsdecode(b"caf\xe9")):
        second.save(name)
    for text in (MARKUP, r"photo\u{202e}gnp.exe", r"two\x0alines", r"caf\xe9"):
        shows("#files", text)
    second.barrier()
    second.save(MARKUP, "again\n")
    shows("#changes", MARKUP)
    assert browser.value("document.querySelectorAll('main img').length") == 0
    agrees_with_status("Not in sync: node 3 is unreachable")
    shows("#nodes li:nth-child(3)", "Unreachable")
    shows("#nodes li:nth-child(-n + 2)", "Leader")

    print("a conflict needs a person, and the copied command resolves it whatever the name")
    name = "-n it's $(touch made)\t1.txt"
    second.save(name, "of node 2\n")
    second.barrier()
    third.save(name, "of node 3\n")
    third.start()
    shows("#attention", "the edit of node 3")
    third.kill()
    agrees_with_status("Not in sync: node 3 is unreachable")
    inspect("trouble")
    run_copied_command("#attention", "--keep copy")
    assert (viewed.directory / name).read_text() == "of node 3\n"
    assert not (viewed.directory / "made").exists()
    until("nothing needs a person", lambda: browser.text("#attention") == "")
    third.start()

    print("the page says that its node is gone, and needs a new address after the restart")
    viewed.kill()
    shows("h1", "Node 1 does not answer")
    assert "In sync" not in browser.text("body")
    inspect("gone")
    second.save("meanwhile")
    viewed.start()
    shows("#locked", "session of this tab has ended")
    browser.call("Page.navigate", url=viewed.ask("page").strip())
    shows("#changes", "meanwhile")
    shows("#files", "meanwhile")
    agrees_with_status("In sync")

    print("the token opens the page for reading")
    token = (viewed.directory.with_name("state") / "token").read_text().strip()
    browser.call("Page.navigate", url="about:blank")
    browser.call("Page.navigate", url=f"http://{admin}/#token={token}")
    press("#changes", "site/index.html\nChanged")
    shows("#files", "6 bytes")
    assert browser.value("location.hash") == "" and "Restore" not in browser.text("#files")

    print("only a session edits, and only from the page's own origin")
    port, session = open_page(second)
    edited, old = second.directory / "site/index.html", index_now()
    viewed.save("site/index.html", "third\n")
    restore = f"/page-restore?path=site/index.html&at={old}&seen={index_now()}"
    own_token = (second.directory.with_name("state") / "token").read_text().strip()
    for target in (restore, "/page-resolve?path=a&keep=copy&seen=1"):
        assert request(admin, target, "POST", Authorization=f"Bearer {token}")[0] == 403
        for secret in ("", own_token, second.ask("page").strip().split("=")[1]):
            assert request(port, target, "POST", Authorization=f"Bearer {secret}")[0] == 403
        assert request(port, target, "POST", Authorization=session, Origin="http://other.invalid")[0] == 403
        assert request(port, target, "POST", Authorization=session, Host="other.invalid")[0] == 403
        assert request(port, target, Authorization=session)[0] == 405
    for target in ("/barrier", "/history/trim", "/accept-removals"):
        assert request(port, target, "POST", Authorization=session)[0] == 403
    for path in ("", "../log", "/a", ".lockstep/marker", "a%00b"):
        assert request(port, f"/page-restore?path={path}&at=1&seen=1", "POST", Authorization=session)[0] == 400
    assert edited.read_text() == "third\n"

    print("a restore is refused if the file changes while the page asks")
    press("#changes", "site/index.html\nChanged on node 1")
    press("#files", "Restore")
    shows("#question", "replaces the present one")
    inspect("restore")
    edited.write_text("unseen\n")
    press("#choices", "Restore")
    shows("#outcome", "has changed since")
    inspect("refused")
    assert edited.read_text() == "unseen\n"
    press("#choices", "Close")

    print("two clicks restore once, and the replaced version stays in the history")
    replaced = index_now()
    press("#files", "Restore")
    shows("#choices", "Restore")
    browser.value("{ const yes = document.querySelector('#choices .main'); yes.click(); yes.click(); }")
    shows("#toast", "Restored site/index.html")
    assert (third.directory / "site/index.html").read_text() == "second\n"
    assert second.ask("cat", "site/index.html", "--at", str(replaced)) == "unseen\n"
    assert second.log.read_text().count("the page asks for") == 2

    print("a restore follows no link, and overwrites no ignored file")
    outside = nodes.root / "outside"
    outside.mkdir()
    shutil.rmtree(edited.parent)
    (second.directory / "meanwhile").unlink()
    second.barrier()
    edited.parent.symlink_to(outside)
    second.save(".lockstepignore", "meanwhile\n")
    second.barrier()
    second.save("meanwhile", "private\n")
    for path, why in (("site/index.html", "no directory"), ("meanwhile", "ignored")):
        target = f"/page-restore?path={path}&at={old}&seen={index_now()}"
        code, text = request(port, target, "POST", Authorization=session)
        assert code == 409 and why in text, text
    assert not os.listdir(outside) and (second.directory / "meanwhile").read_text() == "private\n"

    print("a removed file comes back with its directory; while that waits, the node answers and takes no second edit")
    edited.parent.unlink()
    second.barrier()
    press("#files", "Restore")
    shows("#question", "comes back on every node")
    for other in (viewed, third):
        other.process.send_signal(signal.SIGSTOP)
    press("#choices", "Restore")
    until("the edit has begun", lambda: second.log.read_text().count("the page asks for") == 5)
    assert "under way" in request(port, restore, "POST", Authorization=session)[1]
    for other in (viewed, third):
        other.process.send_signal(signal.SIGCONT)
    until("the question is closed", lambda: browser.text("#question") == "")
    assert edited.read_text() == "second\n"

    print("a person settles a conflict either way, whatever the name")
    for keep, name in (("copy", "plan.txt"), ("original", os.fsdecode(b"--to=a&b+%41 \xe9\n<b>"))):
        third.kill()
        second.save(name, "original")
        second.barrier()
        third.save(name, "copy")
        third.start()
        press("#attention", "Choose a version")
        shows("#versions", "The copy, from node 3\n4 bytes")
        inspect(f"keep-{keep}")
        second.save(name, "original")
        press("#choices", f"Keep the {keep}")
        shows("#outcome", "has changed since")
        press("#choices", "Close")
        press("#attention", "Choose a version")
        press("#choices", f"Keep the {keep}")
        shows("#toast", f"Kept the {keep}")
        assert (viewed.directory / name).read_text() == keep and not list(viewed.directory.glob("*.conflict-*"))
        until("the conflict is gone", lambda: "Conflict" not in browser.text("#attention"))

    print("a person merges a conflict")
    second.save("plan.txt", "one\n\ntwo\n")
    second.barrier()
    third.kill()
    second.save("plan.txt", "ONE\n\ntwo\n")
    second.barrier()
    third.save("plan.txt", "one\n\nTWO\n")
    third.start()
    press("#attention", "Choose a version")
    press("#choices", "Merge both")
    shows("#toast", "Merged plan.txt")
    assert (viewed.directory / "plan.txt").read_text() == "ONE\n\nTWO\n"
    open_page(viewed)

    print("a copy and a removal of a directory are one row each, also beside another node's edits and after a reload")
    second.save("report.txt", "old\n")
    second.save("draft.txt")
    second.barrier()
    for number in range(200):
        third.save(f"../project/{number}")
    shutil.copytree(third.directory / "../project", third.directory / "project")
    third.barrier()
    (third.directory / "project").chmod(0o750)
    third.barrier()
    shutil.rmtree(third.directory / "project")
    second.save("report.txt", "new\n")
    (second.directory / "draft.txt").unlink()
    third.barrier()
    second.barrier()
    for _ in ("live", "reloaded"):
        shows("#changes", "project/\nRemoved on node 3, with 200 more paths")
        shows("#changes", "project/\nCreated on node 3")
        assert browser.text("#changes").count("project/") == 2
        open_page(viewed)

    print("that row leads to all the files, and its command brings back nothing else")
    press("#changes", "project/\nRemoved")
    press("#files", "project")
    shows("#files", "199")
    assert browser.value("document.querySelectorAll('#files .row').length") == 200
    inspect("removal")
    second.save("project/7", "written since\n")
    second.barrier()
    expected = viewed.texts() | {f"project/{number}": "text\n" for number in range(200) if number != 7}
    run_copied_command("#restore", "restore")
    assert viewed.texts() == expected and expected["report.txt"] == "new\n" and "draft.txt" not in expected
    browser.press("#now")
    browser.press("#crumbs button", "shared")

    print("long lists are cut")
    (second.directory / "many").mkdir()
    second.barrier()
    for number in range(1010):
        (second.directory / "many" / str(number)).touch()
    second.barrier()
    shows("#files", "many")
    browser.press("#files button", "many")
    shows("#files", "the first 1,000 names")
    assert browser.value("document.querySelectorAll('#files .row').length") == 1000
    assert browser.value("document.querySelectorAll('#changes .row').length") <= 50

    assert not browser.complaints, browser.complaints

with cluster() as nodes:
    for age in ("30", "0"):
        listen = nodes.free_address()
        nodes.add("--advertise", slow_link_to(listen), "--history-age", age, listen=listen)
    sender, receiver = nodes.nodes
    browser = Browser(CHROMIUM, nodes.root)
    nodes.cleanup.callback(browser.close)

    print("a node without old contents takes no edits")
    port, session = open_page(receiver)
    assert request(port, "/page-restore?path=a&at=1&seen=1", "POST", Authorization=session)[0] == 403

    print("the page lists a lock while it is held")
    holder = [os.environ["LOCKSTEP"], "lock", "<b>backup", "--", "cat"]
    with subprocess.Popen(holder, cwd=sender.directory, stdin=subprocess.PIPE):
        shows("#locks", "<b>backup")
        inspect("lock")
    until("the lock is gone", lambda: browser.value("document.getElementById('locks-section').hidden"))

    print("both ends of a transfer show what has arrived, the rate and the time left")
    (sender.directory / "film.mkv").write_bytes(os.urandom(40 << 20))
    for end in (receiver, sender):
        early = until("the transfer is measured", lambda: arrived_at(end))
        until("it goes on", lambda: early < arrived_at(end) < 30 << 20)
        assert "of 40.0 MiB, " in end.ask("status")
        open_page(end)
        shows("#transfers", " left")
        assert 0 < browser.value("document.querySelector('progress').position") < 0.9

    print("the page names the machines, and shows warnings")
    for number in (1, 2):
        shows(f"#nodes li:nth-child({number}) h3", socket.gethostname())
    shows("#attention", "--history-age")
    inspect("transfer")
    assert not browser.complaints, browser.complaints
