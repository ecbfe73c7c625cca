"""Uses the playground in Chromium. Leaves screenshots in the directory that its argument names."""
import base64
import contextlib
import json
import re
import sys
import tempfile
from pathlib import Path

from browser import Browser
from nodes import tool, until
from playground import Playground, play_arguments, playground, simulate

SHOTS = Path(sys.argv[1])
MARKUP = "<img>ü&amp;"
QUIET = "scenario 1\nfaulty 8s\nquiet\n"


def shows(selector: str, text: str) -> None:
    assert text in browser.text(selector), f"{selector} lacks {text!r}: {browser.text('body')}\n{scenario()}"


def wait_for_run() -> None:
    until("the run is shown", lambda: browser.complaints or browser.value("document.body?.ariaBusy") == "false")
    assert not browser.complaints, browser.complaints


def visit(address: str) -> None:
    browser.call("Page.navigate", url="about:blank")
    browser.call("Page.navigate", url=address)
    wait_for_run()


def press(selector: str, text: str = "") -> None:
    browser.press(selector, text)
    wait_for_run()


def click(selector: str) -> None:
    """Uses the mouse, so the element must not be covered."""
    box = browser.value(
        f"scrollTo(0, 0), document.querySelector({json.dumps(selector)}).getBoundingClientRect().toJSON()"
    )
    centre = {"x": box["x"] + box["width"] / 2, "y": box["y"] + box["height"] / 2}
    for kind in ("mousePressed", "mouseReleased"):
        browser.call("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, **centre)
    wait_for_run()


def enter(name: str, value: object) -> None:
    field = f"document.getElementById('{name}')"
    browser.value(
        f"{field}.value = {json.dumps(value)}; for (const e of ['input', 'change']) {field}.dispatchEvent(new Event(e))"
    )
    wait_for_run()


def seek(seconds: float) -> None:
    enter("seek", round(seconds * 1e9))


def now() -> float:
    return float(browser.value("document.getElementById('seek').value")) / 1e9


def scenario() -> str:
    return str(browser.value("document.getElementById('text').value"))


def count(selector: str) -> int:
    return int(browser.value(f"document.querySelectorAll({json.dumps(selector)}).length"))


def run_text(text: str) -> None:
    enter("text", text)
    press("#run-text")


def picture(name: str) -> None:
    browser.value("scrollTo(0, 0), document.activeElement.blur()")
    (SHOTS / f"play_{name}.png").write_bytes(base64.b64decode(browser.call("Page.captureScreenshot")["data"]))


def time_plays_pauses_and_steps() -> None:
    until("a leader is elected", lambda: "leader" in browser.text(".node-role"))
    press("#play", "Pause")
    press("#back")
    before = now()
    press("#forward")
    assert now() > before
    browser.call("Input.dispatchKeyEvent", type="keyDown", key="ArrowLeft")
    assert now() == before
    while "vote granted" not in browser.text(".message"):
        assert now() > 0
        press("#back")


def a_saved_file_arrives_and_its_name_stays_text() -> None:
    seek(2)
    for name in ("two words", "missing/file", ".lockstep/contents"):
        enter("file-name", name)
        press("#node1 button", "Save file")
        shows("#notice", "without blanks")
    enter("file-name", MARKUP)
    committed = count("#logs .committed")
    press("#node1 button", "Save file")
    shows("#node3", "no files")
    seek(2.5)
    shows("#node3 .files", MARKUP)
    shows("#sentences", MARKUP)
    assert count("img") == 0 and count("#logs .committed") == committed + 3


def each_fault_holds_a_file_back_until_it_is_mended() -> None:
    for fault, sign, mend in (
        ("Crash", "down", "Restart"),
        ("Power off", "no power", "Power on"),
        ("Isolate", "Rejoin", "Rejoin"),
        ("Stall disk", "disk stalled", "Unstall"),
        ("Fill disk", "disk full", "Free disk"),
    ):
        press("#new button", "3 nodes")
        seek(2)
        card = "#" + browser.value("document.querySelector('[data-role=follower]').id")
        press(f"{card} button", fault)
        shows(card, sign)
        assert ("Save file" in browser.text(f"{card} :disabled")) == (fault == "Power off")
        press("[data-role=leader] button", "Save file")
        seek(2.4)
        shows(card, "no files")
        press(f"{card} button", mend)
        assert sign not in browser.text(card) and browser.text("#notice") == "", fault
        seek(7.9)
        shows(card, MARKUP)
        shows("#verdict", "All checks pass")


def only_a_minority_is_wiped() -> None:
    seek(5)
    press("#node2 button", "Wipe")
    seek(7)
    shows("#sentences", "node 2 replicates but does not vote")
    press("#node3 button", "Wipe")
    shows("#notice", "only a minority")
    assert count("[data-role=down]") == 0


def clicks_during_a_run_wait_for_their_turn() -> None:
    press("#new button", "3 nodes")
    seek(2)
    browser.value("for (const b of document.querySelectorAll('[title^=Pull], [title^=Cut].link')) b.click(), b.click()")
    wait_for_run()
    assert count("[data-role=down]") == 3 and count(".wire.cut") == 3 and scenario().count("\nat ") == 6, scenario()


def acting_in_the_past_starts_a_branch() -> None:
    press("#new button", "5 nodes")
    seek(3)
    click("[title='Cut the link between 1 and 2']")
    assert count(".wire.cut") == 1 and count("article") == 5
    seek(4)
    click("[title='Mend the link between 1 and 2']")
    assert count(".wire.cut") == 0
    first, number = scenario(), browser.value("document.getElementById('branch').value")
    seek(2)
    enter("line", "pause 3 for 1s")
    press("#other button")
    assert scenario() == first + "at 2.000000001s pause 3 for 1s\n"
    press("#drop")
    assert "cut" not in scenario() and "pause" in scenario()
    visit(browser.value("location.href"))
    shows("#node3", "pause")
    enter("branch", number)
    assert scenario() == first


def a_mistake_keeps_the_last_run_and_that_replays() -> None:
    good, facts = scenario(), browser.text("#hash")
    run_text(f"scenario 1\nat 1s {MARKUP} 1\n")
    shows("#notice", f'line 2: "{MARKUP}" is not a known fault or action')
    press("#save")
    saved = browser.downloads / "play.scenario"
    until("the scenario is saved", lambda: saved.exists() and saved.read_text() == good)
    replayed = re.findall(r"trace \w{16}", simulate("--scenario", str(saved)))[0]
    shows("#notice", replayed)
    assert replayed in facts


def a_node_without_a_vote_is_named_and_promoted() -> None:
    run_text(f"{QUIET}at 2s wipe 2 for 0.5s\nat 5s crash 1 process down 1h\n")
    seek(7.5)
    shows("#node2", "does not vote")
    shows("#caption", "needs 2 of the 3 voters. Node 1 is down. Node 2 does not vote. Promote")
    assert browser.text("#ring").count("Promote") == 1
    picture("no_vote")
    seek(4)
    press("#node2 button", "Promote")
    seek(7.5)
    assert count("[data-role=leader]") == 1 and "Promote" not in browser.text("#screen")


def the_hint_names_what_blocks_progress() -> None:
    for lines, card, hint in (
        ("at 1ns crash 3 process down 1h", "waits for all founders", "not enough. Node 3 is down."),
        ("at 0s cut 3 | others for 1h", "waits for all founders", "not enough. A link is cut."),
        ("at 2s pause 3 for 1h\nat 2s cut 1 | 2 for 1h", "election timer", "Node 3 is paused. Cut links"),
        (
            "at 2s wipe 1 for 1s\nat 2s crash 2 3 power down 1h",
            "waits to join",
            "Node 1 waits to join. Node 2 is down.",
        ),
    ):
        run_text(QUIET + lines)
        seek(6)
        shows("#node1", card)
        shows("#caption", hint)


def an_election_begins_when_the_first_timer_ends() -> None:
    run_text(f"{QUIET}at 2s crash leader power down 1h")
    seek(2.1)
    first, _ = sorted(float(left) for left in re.findall(r"timer (\S+) s", browser.text(".timer")))
    seek(2.09 + first)
    before = browser.text("#sentences").count("times out")
    assert browser.text(".node-role").count("follower") == 2
    seek(2.11 + first)
    assert browser.text("#sentences").count("times out") > before


def a_node_rejoins_alone() -> None:
    for first, second in ((5, 4), (4, 5)):
        press("#new button", "5 nodes")
        for time, node, button, cut in (
            (2, 4, "Isolate", 4),
            (3, 5, "Isolate", 7),
            (4, first, "Rejoin", 4),
            (5, second, "Rejoin", 0),
        ):
            seek(time)
            press(f"#node{node} button", button)
            assert count(".wire.cut") == cut and browser.text("#notice") == "", scenario()


def typed_text_is_used_kept_or_refused() -> None:
    press("#new button", "3 nodes")
    seek(2)
    typed = scenario() + "# say 3s Mine.\nat 4s pause 2 for 1s\n"
    enter("text", typed)
    press("#node1 button", "Save file")
    assert scenario().startswith(typed + "at 2.000000001s edit 1 ") and browser.text("#discard") == ""
    seek(3)
    shows("#caption", "Mine.")
    good, number = scenario(), browser.value("document.getElementById('branch').value")
    enter("text", good + "at 5s Pause")
    press("#node1 button", "Crash")
    shows("#notice", "A valid line: at 1s pause 1 for 2s")
    press("#new button", "3 nodes")
    shows("#notice", f"stays in branch {number}")
    visit(browser.value("location.href"))
    enter("branch", number)
    assert scenario() == good + "at 5s Pause"
    press("#discard")
    assert scenario() == good


def a_listed_event_can_be_added() -> None:
    press("#events summary")
    assert "propose" not in browser.text("#examples")
    press("#examples button", "slow-disk")
    press("#other button")
    shows("#node1", "slow-disk")


def the_page_fits_a_phone() -> None:
    browser.look_like(width=390)
    for nodes in (3, 5, 9):
        run_text(f"{QUIET}nodes {nodes}\n")
        seek(2)
        browser.screenshot(SHOTS / f"play_phone_{nodes}.png")
        assert browser.value("document.documentElement.scrollWidth") == 390
        assert browser.value("document.getElementById('diagram').clientWidth") > 300
    browser.look_like(width=1400)


def captions_are_shown_as_typed_or_named(file: Path) -> None:
    lines = ["#say 1s Café", "  # SAY\t2\t“Two”", "at 3s reset # say 3000 ms: Three", "# say 3s and more"]
    file.write_bytes((QUIET + "\r\n".join([*lines, "# say soon Never", "# say 1h Late"])).encode("cp1252"))
    with playground(str(file)) as server:
        visit(server.address)
    shows("#notice", "line 8 is not shown: write it like")
    shows("#notice", "line 9 is not shown: the run ends")
    for time, caption in enumerate(("Café", "“Two”", "Three and more"), 1):
        seek(time)
        assert browser.text("#caption") == caption


def healing_takes_no_actions_until_the_run_is_extended() -> None:
    run_text("scenario 1\nnodes 1\nfaulty 3s\nquiet\n")
    seek(4)
    shows("#caption", "Healing")
    assert count("#ring button:enabled") == 0
    press("#extend")
    assert "faulty 63s" in scenario() and count("#ring button:enabled") > 0 and browser.text("#notice") == ""
    run_text("scenario 1\nworkload machine\nnodes 3\nfaulty 3s\nquiet\nset machine-flaw 5\n")
    seek(4)
    press("#extend")
    shows("#notice", "changed the past")


def each_story_pauses_at_its_captions(server: Playground) -> None:
    stories = json.loads(server.ask("/start")[1])["stories"]
    assert len(stories) == 4
    enter("speed", 30)
    for number, story in enumerate(stories, 1):
        press("#stories button", re.findall("# story (.*)", story)[0])
        for time, caption in re.findall(r"# say (\S+)s (.*)", story):
            until("the story pauses", lambda: browser.text("#play") == "Play")
            shows("#caption", caption)
            assert now() == float(time) and f"\nat {time}s expect " in story, caption
            if browser.text("#continue") == "Continue":
                press("#continue")
        shows("#continue", "Your turn")
        picture(f"story_{number}")


def figure_8_overwrites_an_entry_of_a_majority() -> None:
    press("#stories button", "Figure 8")
    seek(3.09)
    shows("#sentences", "A client asks node 1 to set register")
    shows("#sentences", "opens its session")
    for time, copies in ((3.09, 2), (4.808, 3), (6.5, 1)):
        seek(time)
        assert count("[title^='Entry 7 of term 1, durable']") == copies, time
    shows("#sentences", "Node 5 reads its vote of term 2 from its disk")


def an_action_leaves_the_story() -> None:
    committed = count("#logs .committed")
    press("#node5 button", "Propose")
    assert not re.search(r"^(seeds|# say|(at \S+ )?(expect|require)) ", scenario(), re.MULTILINE)
    seek(7)
    assert count("#logs .committed") == committed + 4


def a_missed_expectation_opens_at_its_time() -> None:
    run_text("scenario 1\nfaulty 3s\nquiet\nat 1500ms expect 1 down\n")
    shows("#caption", "expected at 1.5s")
    assert now() == 1.5


def the_causes_of_a_failure_are_shown_again_and_whole() -> None:
    press("#explain")
    assert "violation" not in browser.text("#details")
    press("#to-causes")
    shows("#details", "violation")
    assert browser.value("getComputedStyle(document.querySelector('.event-link')).whiteSpace") == "normal"


def a_first_run_without_a_trace_says_why() -> None:
    with playground("--time-limit", "1ms") as server:
        visit(server.address)
    shows("#caption", "takes too long")


def a_failure_opens_before_its_violation(file: Path) -> None:
    for workload in ("rendezvous", "machine", "consensus", "folder"):
        file.write_text(f"scenario 1\nworkload {workload}\nfaulty 2s\ncalm 1ms\nat 1900ms crash 2 power down 5000ms\n")
        failure = simulate("18446744073709551615", "--scenario", str(file), "--check-determinism")
        with playground(*play_arguments(failure)) as server:
            visit(server.address)
        shows("#hash", "seed 18446744073709551615, " + re.findall(r"trace \w{16}", failure)[0])
        shows("#caption", "not settled")
        shows("#details", "Direct causes")
        assert now() > 1.99 and browser.text("#play") == "Play" and count(".is-violation") == 0
        seek(3)
        shows(".is-violation", "not settled")
    picture("failure")
    press("#extend")
    shows("#notice", "does not answer")


SHOTS.mkdir(parents=True, exist_ok=True)
with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as scratch:
    with contextlib.closing(Browser(tool("chromium"), Path(scratch))) as browser, playground("--faulty", "8") as quiet:
        browser.look_like(width=1400)
        visit(quiet.address)
        time_plays_pauses_and_steps()
        a_saved_file_arrives_and_its_name_stays_text()
        each_fault_holds_a_file_back_until_it_is_mended()
        only_a_minority_is_wiped()
        clicks_during_a_run_wait_for_their_turn()
        acting_in_the_past_starts_a_branch()
        a_mistake_keeps_the_last_run_and_that_replays()
        a_node_without_a_vote_is_named_and_promoted()
        the_hint_names_what_blocks_progress()
        an_election_begins_when_the_first_timer_ends()
        a_node_rejoins_alone()
        typed_text_is_used_kept_or_refused()
        a_listed_event_can_be_added()
        the_page_fits_a_phone()
        healing_takes_no_actions_until_the_run_is_extended()
        each_story_pauses_at_its_captions(quiet)
        figure_8_overwrites_an_entry_of_a_majority()
        an_action_leaves_the_story()
        a_missed_expectation_opens_at_its_time()
        the_causes_of_a_failure_are_shown_again_and_whole()
        captions_are_shown_as_typed_or_named(Path(scratch) / "lesson.txt")
        a_first_run_without_a_trace_says_why()
        a_failure_opens_before_its_violation(Path(scratch) / "failing.scenario")
