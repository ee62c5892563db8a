"""`mycel open`: who may use its page, and what a person gets done there by hand, from a fresh machine on."""
import glob
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
from typing import Any

from harness import ROOT, Peer, Skipped, case, equal, expect, free_port, next_line, sentences, until
from support.llm.documents import model_names, search_hub
from support.llm.hub_server import Hub
from support.llm.tiny_model import tiny_gguf
from support.llm.training import add_model, teach
from support.views.browser import Browser, find
from support.views.keyboard import write
from support.views.live_page import look
from support.views.open_page import accessible, fill, give, opened, quiet, room, say_to
from views.screen_codes import code_in

COVERS = ("tools/open",)


def send(port: int, path: str, method: str = "POST", body: Any = None, **headers: str) -> tuple[int, Any]:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    try:
        connection.request(method, path, json.dumps(body) if body is not None else None, {k.replace("_", "-"): v for k, v in headers.items()})
        answer = connection.getresponse()
        lines = [json.loads(line) for line in answer.read().decode().splitlines() if line]
        return answer.status, lines[-1] if lines else None
    finally:
        connection.close()


@case
def a_page_belongs_to_who_opened_it(world):
    """The link is good once; without the key, from elsewhere and for what isn't on its list nothing is done."""
    peer = world.founder()
    port, ticket = re.fullmatch(r"http://127\.0\.0\.1:(\d+)/#(\w+)", opened(world, peer.home)).groups()
    port = int(port)
    equal(send(port, "/key", body={"ticket": "0" * 32})[0], 403, "a guessed ticket")
    status, told = send(port, "/key", body={"ticket": ticket})
    equal(status, 200, "the ticket")
    key = {"X_Mycel_Key": told["key"]}
    equal(send(port, "/key", body={"ticket": ticket})[0], 403, "the ticket, a second time")
    equal(send(port, "/ask", body={"verb": "status"}, **key)[1]["name"], "p1", "the peer answers")
    equal(send(port, "/ask", body={"verb": "status"})[0], 401, "without the key")
    equal(send(port, "/ask", body={"verb": "status"}, X_Mycel_Key="0" * 32)[0], 401, "with another one")
    equal(send(port, "/ask", body={"verb": "status"}, Origin="http://example.org", **key)[0], 403, "from another page")
    equal(send(port, "/ask", body={"verb": "status"}, Host="example.org", **key)[0], 403, "under another name")
    for path, wish in (("/ask", {"verb": "down"}), ("/ask", {"verb": "invite"}), ("/do", {"act": "task"}),
                       ("/do", {"act": "train", "home": "/"}), ("/do", {"act": "read", "file": "/etc/passwd"})):
        equal(send(port, path, body=wish, **key)[0], 400, f"{wish}")
    equal(send(port, "/do", body={"act": "drop", "model": "--home=/"}, **key)[1], {"exit": 1}, "a word is no flag")
    expect("1 to 65535" in peer.run("open", "--port", "65536", status=2).err, "a port that is none")
    for name in ("..%2Fx", ".x", "a%0Ab"):
        equal(send(port, f"/files/{name}", body="text", **key)[0], 400, f"a file called {name}")
    expect(peer.json("status")["healthy"], "the peer goes on")


@case
def a_browser_gets_the_link(world):
    """The desktop's own way shows the page, also where it returns only when the browser is closed; Ctrl-C ends the page alone."""
    os.mkdir(world.path("bin"))
    opener = world.file("bin/xdg-open", f'#!/bin/sh\necho "$1 $$" > {world.path("shown.new")}\nmv {world.path("shown.new")} {world.path("shown")}\nexec sleep 600\n')
    os.chmod(opener, 0o755)
    world.env.update(PATH=f"{world.path('bin')}:{world.env['PATH']}", DISPLAY=":9")
    process = world.start("--home", world.path("fresh"), "open")
    expect("open in your browser" in next_line(process.stderr), "what is said")
    link, browser = open(world.path("shown")).read().split()
    expect(re.fullmatch(r"http://127\.0\.0\.1:\d+/#\w{32}", link), link)
    process.send_signal(signal.SIGINT)
    equal((process.wait(60), process.stdout.read()), (0, ""), "how the page ends, and what it printed")
    os.kill(int(browser), signal.SIGTERM)  # it was still there

    # From the desktop's menu, where nobody sees what is printed.
    os.chmod(world.file("bin/notify-send", f'#!/bin/sh\necho "$*" > {world.path("told")}\n'), 0o755)
    with open(os.path.join(ROOT, "build/package/mycel.desktop")) as entry:
        (line,) = re.findall(r'^Exec=sh -c "(.*)"$', entry.read(), re.M)
    os.makedirs(world.path(".local/bin"))
    os.symlink(world.binary, world.path(".local/bin/mycel"))
    line = line.replace("\\\\$", "$")  # as the desktop reads it
    subprocess.run(["sh", "-c", f"{line} --port 65536"], env=world.env, stdin=subprocess.DEVNULL, capture_output=True, check=False, timeout=60)
    expect("--port takes a port" in open(world.path("told")).read(), "an error is no notification")
    os.remove(world.path("told"))
    process = world.start("--home", world.path("fresh"), "open", "--no-browser")
    expect("http://127.0.0.1:" in next_line(process.stdout), "a program gets the link")
    process.send_signal(signal.SIGINT)
    process.wait(60)
    expect(not os.path.exists(world.path("told")), "a program that wants no browser is told that there is none")


@case
def two_users_have_a_page_each(world):
    """On one machine each has a mesh, a page and talks; the right link of the one is of no use to the other."""
    if os.getuid():
        raise Skipped("NOT ROOT: nobody else's page was tried")
    nobody, home = 65534, world.path("theirs")
    os.mkdir(home)
    os.chown(home, nobody, nobody)
    os.chmod(world.folder, 0o755)
    program = shutil.copy(world.binary, world.folder)  # the checkout may lie where they can't read
    theirs = {**world.env, "HOME": home, "XDG_RUNTIME_DIR": home}
    peer = world.founder()

    def run(*words: str) -> str:
        done = subprocess.run([program, "--home", f"{home}/peer", *words], user=nobody, group=nobody, extra_groups=[], env=theirs, cwd=home, capture_output=True, text=True)
        equal(done.returncode, 0, f"{words}: {done.stderr}")
        return done.stdout
    run("init", "theirs", "--name", "nobody", "--listen", f"127.0.0.1:{free_port()}")
    run("up", "--detach", "--cpus", "1")
    process = subprocess.Popen([program, "--home", f"{home}/peer", "open", "--no-browser", "--json"], user=nobody, group=nobody, extra_groups=[], env=theirs,
                               cwd=home, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    world.processes.append(process)
    port, ticket = re.fullmatch(r"http://127\.0\.0\.1:(\d+)/#(\w+)", json.loads(next_line(process.stdout))["link"]).groups()
    own_port, own_ticket = re.fullmatch(r"http://127\.0\.0\.1:(\d+)/#(\w+)", opened(world, peer.home)).groups()
    ask = "import sys, urllib.request as u; print(u.urlopen(u.Request(sys.argv[1], sys.argv[2].encode())).read().decode())"

    def key(at: str, with_ticket: str) -> subprocess.CompletedProcess:
        """By the system's Python, which everybody may run."""
        return subprocess.run(["/usr/bin/python3", "-c", ask, f"http://127.0.0.1:{at}/key", json.dumps({"ticket": with_ticket})], user=nobody,
                              group=nobody, extra_groups=[], env=theirs, cwd=home, capture_output=True, text=True, timeout=60)
    expect("HTTP Error 403" in key(own_port, own_ticket).stderr, "another user takes the link")
    own, other = send(int(own_port), "/key", body={"ticket": own_ticket})[1]["key"], json.loads(key(port, ticket).stdout)["key"]
    talk = {"title": "Mine", "turns": []}
    equal(send(int(port), f"/talks/{'0' * 16}", "PUT", talk, X_Mycel_Key=other)[0], 200, "their talk")
    equal(send(int(own_port), "/talks", "GET", X_Mycel_Key=own)[1], [], "talks of this user")
    equal([send(int(at), "/ask", body={"verb": "status"}, X_Mycel_Key=k)[1]["mesh_name"] for at, k in ((own_port, own), (port, other))], ["test", "theirs"], "meshes")
    run("down")


TALKS = "[...document.querySelectorAll('#talks .chat')].map((b) => b.textContent)"


@case
def a_page_to_do_things_with(world):
    """From a fresh home, by hand: a mesh begins, a friend is invited, a model answers, forgets, and learns from a dropped text."""
    world.file("mycel.conf", f"listen = 127.0.0.1:{free_port()}\ncpus = 1\n")
    world.env["MYCEL_CONF"] = world.path("mycel.conf")
    peer = friend = Peer(world, world.path("fresh"))
    shown = look(world)
    try:
        shown.look(1280, 900)
        shown.open(opened(world, peer.home))
        shown.wait("document.getElementById('new')?.hidden === false")
        equal(shown.value("location.href.includes('#')"), False, "the ticket leaves the address")
        accessible(shown, "the first page")
        fill(shown, "mesh-name", "garden")
        fill(shown, "found-name", "anna")
        shown.click("#found button")
        shown.wait("!document.getElementById('rooms').hidden")
        quiet(shown, "a mesh begins")

        room(shown, "friends")
        shown.click("#invite")
        shown.wait("/^mycel join /.test(document.getElementById('line').textContent)")
        world.env["MYCEL_CONF"] = world.file("ben.conf", f"listen = 127.0.0.1:{free_port()}\ncpus = 1\n")
        friend = Peer(world, world.path("friend"))
        other = Browser(find(), world.path("other"))
        try:
            other.look(360, 800)
            other.open(opened(world, friend.home))
            other.wait("document.getElementById('new')?.hidden === false")
            fill(other, "token", shown.value("document.getElementById('line').textContent"))
            fill(other, "join-name", "ben")
            other.click("#join button")
            other.wait("!document.getElementById('rooms').hidden && document.getElementById('mesh').textContent === 'garden'")
            quiet(other, "a friend joins")
        finally:
            other.close()
        shown.wait("/ben/.test(document.getElementById('people').textContent)")

        room(shown, "models")
        shown.wait("/A model can have up to (?!0.0)[0-9.]+ GB/.test(document.getElementById('room').textContent)")  # all members'
        give(shown, "model-file", world.file("tiny.gguf", tiny_gguf()))
        shown.wait("/tiny/.test(document.getElementById('model-list').textContent)")
        until(lambda: glob.glob(world.path(".local/share/mycel/dropped/*/*/*")) == [], "the copy is gone")
        quiet(shown, "a model's file")
        room(shown, "talk")
        shown.wait("document.getElementById('model').value === 'tiny'")
        fill(shown, "question", "What is the band?")
        shown.click("#send")
        shown.wait("talk.now.turns.length === 1 && !talk.asking && talk.now.id")
        quiet(shown, "an answer")
        shown.call("Page.reload")
        shown.wait(f"{TALKS}.includes('What is the band?')")
        shown.wait("talk.now.turns.length === 1 && /band/.test(document.getElementById('said').textContent)")
        shown.click("#talks .chat + button")
        shown.wait(f"{TALKS}.length === 0")
        shown.click("#notice button")  # it comes back
        shown.wait(f"{TALKS}.length === 1 && talk.now.turns.length === 1")
        shown.click("#talks .chat + button")
        shown.wait(f"{TALKS}.length === 0")

        room(shown, "teach")
        shown.value(f"takeText(new File([{json.dumps(sentences(60_000))}], 'notes.txt'))")
        shown.wait("document.querySelector('#read li')")
        shown.value("takeText(new File(['Otters swim.'], '<img src=x onerror=bad=1>.txt'))")
        shown.wait("/onerror=bad=1/.test(document.getElementById('read').textContent)")
        equal(shown.value("[document.querySelectorAll('main img').length, typeof bad]"), [0, "undefined"], "markup in a file's name")
        shown.click("#read > li:last-child button")
        shown.wait("!/onerror/.test(document.getElementById('read').textContent)")
        shown.wait("document.getElementById('pupil').value === 'tiny'")
        fill(shown, "questions", "What is the band?")
        fill(shown, "time", "20m")
        shown.click("#start")
        shown.wait("document.querySelector('#lessons .watched')")
        quiet(shown, "a lesson")
        (run,) = peer.json("runs")["runs"]
        room(shown, "home")
        shown.wait("/ben is here with you.* is learning/.test(document.getElementById('headline').textContent)")
        shown.wait("document.querySelectorAll('#map g.alive.working').length === 2 && document.querySelector('#news progress')")
        room(shown, "teach")
        shown.value("""window.answers = [];
            for (const answer of ['', 'yes', '']) {
              sure('Now?', 'Yes').then((yes) => answers.push(yes));
              document.querySelector(`#sure [value='${answer}']`).click();
            }""")
        shown.wait("answers.length === 3")
        equal(shown.value("answers"), [False, True, False], "answers that come before the browser's next frame")
        for answer in ("", "yes"):
            shown.click("#lessons .bar button:last-of-type")
            shown.wait("document.getElementById('sure').open")
            accessible(shown, "a question before the end")
            shown.click(f"#sure [value='{answer}']")
            shown.wait("!document.getElementById('sure').open")
        until(lambda: peer.show(run["id"])["state"] in ("cancelled", "given up"), "it ends when it is told")

        for name, dark in (("talk", False), ("teach", True), ("models", False), ("friends", True), ("machine", False), ("home", True)):
            room(shown, name)
            for width in (1280, 360):
                shown.look(width, 800, dark)
                equal(shown.value("document.documentElement.scrollWidth <= innerWidth"), True, f"no sideways scrolling in {name} at {width}")
            accessible(shown, name)
            if os.environ.get("MYCEL_PICTURES"):
                for width in (360, 1280):
                    shown.look(width, 800, dark)
                    shown.picture(os.path.join(os.environ["MYCEL_PICTURES"], f"{name}-{width}.png"))
        friend.kill()  # a closed laptop is nothing that needs somebody
        shown.wait("/one machine is away: ben/.test(document.getElementById('headline').textContent)"
                   " && document.getElementById('attention').hidden")
        room(shown, "machine")
        shown.wait("document.getElementById('gives').value === 'models'")
        shown.value("document.getElementById('gives').value = 'tasks'; document.getElementById('lend').dispatchEvent(new Event('input'))")
        fill(shown, "lend-to", "ben")
        accessible(shown, "lending")
        shown.click("#lend .main")
        until(lambda: (peer.json("lend")["lend"], peer.json("lend")["lend_to"]) == ("tasks", ["ben"]), "what is lent")
        shown.wait("(({hidden, disabled}) => !hidden && !disabled)(document.getElementById('lend-reset'))")
        shown.click("#lend-reset")
        shown.wait("document.getElementById('sure').open")
        shown.click("#sure-yes")
        until(lambda: peer.json("lend")["lend"] == "models", "what is lent after a reset")
        shown.click("#stop")
        shown.wait("!document.getElementById('wake').hidden")
        shown.click("#wake button")
        shown.wait("!document.getElementById('rooms').hidden")
        equal(shown.complaints(), [], "what the page complains of")
    finally:
        shown.close()
        for who in (peer, friend):
            who.run("down", status=None)


@case
def what_takes_long_outlasts_the_page(world):
    """A download shows how far it is, also after a reload and in another tab, can be stopped, and goes on when the page is closed."""
    peer = world.founder()
    with Hub({"maker/Tiny-GGUF": {"Tiny-Q8_0.gguf": tiny_gguf()}}, held=50_000) as hub:
        world.env.update(hub.environment())
        page, shown = opened(world, peer.home), look(world)
        server = world.processes[-1]
        try:
            shown.open(page)
            shown.wait("document.getElementById('rooms')?.hidden === false")
            room(shown, "talk")
            shown.wait("!document.getElementById('no-model').hidden")
            shown.click("#no-model button")  # one that fits; this hub has none of them
            shown.wait("/hf:Qwen.Qwen3-/.test(document.getElementById('trouble').textContent)")
            room(shown, "models")
            row = "document.querySelector('#errands li')"
            fill(shown, "model-name", f"{hub.address}/maker/Tiny-GGUF/tree/main")
            shown.click("#fetch button")
            shown.wait(f"/hf:maker.Tiny-GGUF.* of 104 kB/.test({row}?.textContent) && {row}.querySelector('progress').value > 0")
            shown.call("Page.reload")
            shown.wait(f"/ of 104 kB/.test({row}?.textContent)")
            shown.value(f"{row}.querySelector('button').focus()")
            shown.wait("errands.rows.size === 1 && document.activeElement.textContent === 'Stop'")
            shown.click("#errands button")
            shown.wait(f"document.getElementById('errands').hidden && !{row}")
            quiet(shown, "a stop")
            equal(peer.json("model", "ls")["models"], [], "models after a stop")

            shown.value("void begin('fetch', {model: 'hf:maker/None'})")
            shown.wait("/hf:maker.None/.test(document.getElementById('trouble').textContent)")
            shown.value("void begin('fetch', {model: 'hf:maker/Tiny-GGUF'})")
            shown.wait(f"/ of /.test({row}?.textContent)")
            server.send_signal(signal.SIGINT)
            until(lambda: server.poll() is not None, "the page's server ends")
            equal(server.returncode, 0, "how it ends")
            shown.wait("document.getElementById('health').textContent === 'Not connected' && /mycel open/.test(document.getElementById('trouble').textContent)")
        finally:
            shown.close()
        hub.go.set()
        until(lambda: [m["name"] for m in peer.json("model", "ls")["models"]] == ["tiny"], "what was begun goes on by itself")


@case
def codes_lead_to_the_mesh_and_to_a_model(world):
    """Another program reads the codes: by the line a machine joins, by the address others in the house talk, until that is ended."""
    peer = world.founder()
    add_model(world, peer)
    run = teach(world, peer, "--name", "krume", rounds=1)
    until(lambda: peer.round(run) >= 1, "something was taught")
    shown, phone = look(world), None
    try:
        shown.open(opened(world, peer.home))
        shown.wait("document.getElementById('rooms')?.hidden === false")
        room(shown, "friends")
        shown.click("#invite")
        for width, dark in ((1280, False), (360, True)):
            shown.look(width, 900, dark)
            line = code_in(shown, "#line-code")
        equal(line, shown.value("document.getElementById('line').textContent"), "the line")
        fill(shown, "from", "https://example.org/mycel/")
        shown.value("document.getElementById('from').dispatchEvent(new Event('input'))")
        whole = code_in(shown, "#line-code")
        expect(whole.startswith("curl -fsSL 'https://example.org/mycel/install.sh' | sh -s -- --from 'https://example.org/mycel' && ") and whole.endswith(line), whole)
        friend = world.peer("ben")  # uses up the invitation, which ends its code
        friend.run(*line.split()[1:], "--name", "ben", "--listen", f"127.0.0.1:{free_port()}", "--cpus", "1")

        shown.wait("document.getElementById('house-model').value === 'krume'")
        shown.click("#house button")
        shown.wait("/answers/.test(document.getElementById('house-served').textContent)")
        quiet(shown, "a model for the house")
        link = code_in(shown, "#house-code")
        accessible(shown, "friends, with codes")
        phone = Browser(find(), world.path("phone"))
        phone.look(360, 700)
        phone.open(link)
        phone.wait("document.getElementById('model')?.value === 'krume'")
        equal(phone.value("location.hash"), "", "the key leaves the address")
        fill(phone, "key", "")
        phone.open(link)  # in the same tab
        phone.wait("document.getElementById('key')?.value && document.getElementById('model').value === 'krume'")
        phone.value("document.getElementById('question').value = 'What is the band?'")
        phone.value("document.getElementById('question').form.requestSubmit()")
        phone.wait("document.querySelectorAll('#talk > *').length > 1 && !document.getElementById('send').classList.contains('stop')")
        equal(phone.complaints(), [], "what the phone complains of")
        shown.click("#house-served button")
        shown.wait("document.getElementById('house-open').hidden")
        equal(peer.json("serve", "ls")["served"], [], "what is served")
        expect(shown.value("fetch('/house', {headers: {'X-Mycel-Key': sessionStorage.getItem('key')}}).then((r) => r.json()).then((h) => h.key === null)"), "the key is void")
    finally:
        shown.close()
        if phone:
            phone.close()


@case
def nothing_said_is_lost(world):
    """A machine that sleeps, a peer that ends in the middle of an answer, a reload, a second page with the same talk: every question stays."""
    peer = world.founder()
    add_model(world, peer)
    shown, second = look(world), None
    said = "document.getElementById('said').textContent"
    try:
        shown.look(1280, 900)
        page = opened(world, peer.home)
        shown.open(page)
        shown.wait("document.getElementById('rooms')?.hidden === false")
        room(shown, "talk")
        shown.wait("document.getElementById('model').value === 'tiny'")
        write(shown, "One?")  # by keyboard
        shown.wait("!talk.asking && talk.now.id")
        server = world.processes[-1]

        for process in (peer.pid(), server.pid):  # as a laptop's lid does
            os.kill(process, signal.SIGSTOP)
        say_to(shown, "Two?")
        shown.wait("talk.now.turns.length === 2 && talk.asking")
        for process in (server.pid, peer.pid()):
            os.kill(process, signal.SIGCONT)
        shown.wait("!talk.asking && talk.now.turns[1].answers[0].text")
        quiet(shown, "after it slept")

        os.kill(peer.pid(), signal.SIGSTOP)
        say_to(shown, "Never?")
        shown.wait("talk.asking && document.getElementById('send').textContent === 'Stop'")
        shown.click("#send")
        shown.wait("!talk.asking && document.getElementById('send').textContent === 'Send'")
        shown.value("talk.now.turns.pop()")
        say_to(shown, "Three?")
        shown.wait("talk.now.turns.length === 3 && talk.asking")
        peer.kill()
        shown.wait(f"!talk.asking && /Three[^]*has stopped/.test({said})")
        shown.wait("!document.getElementById('wake').hidden")
        quiet(shown, "a peer that ended")
        fill(shown, "question", "not yet sent")
        shown.call("Page.reload")
        shown.wait("document.getElementById('wake')?.hidden === false")
        shown.click("#wake button")
        shown.wait(f"!document.getElementById('talk').hidden && /One[^]*Two[^]*Three/.test({said})")
        equal(shown.value("document.getElementById('question').value"), "not yet sent", "what was typed")
        shown.value("[...document.querySelectorAll('#said button')].at(-1).click()")
        shown.wait("talk.now.turns[2].answers[0].text && !talk.asking")
        quiet(shown, "asked again")

        second = Browser(find(), world.path("second"))
        second.look(1280, 900)
        second.open(page.split("#")[0])
        second.wait("/mycel open/.test(document.getElementById('trouble')?.textContent)")
        second.value(f"sessionStorage.setItem('key', {json.dumps(shown.value('sessionStorage.getItem(`key`)'))})")
        second.call("Page.reload")
        second.wait("document.getElementById('rooms')?.hidden === false")
        room(second, "talk")
        second.wait(f"{TALKS}.length === 1")
        second.click("#talks .chat")
        second.wait(f"/Three/.test({said}) && document.getElementById('model').value === 'tiny'")
        for who, question in ((shown, "Here?"), (second, "There?")):
            say_to(who, question)
            who.wait("!talk.asking && talk.now.turns.length === 4")
        second.wait("/Yours was saved/.test(document.getElementById('trouble').textContent)")
        second.wait(f"{TALKS}.length === 2")
        equal(second.value(TALKS), ["One?", "One? (2)"], "talks")
        kept = second.value("Promise.all(chats.list.map(async (t) => (await (await call(`/talks/${t.id}`)).json()).turns.map((t) => t.question).join(' ')))")
        equal(sorted(kept), ["One? Two? Three? Here?", "One? Two? Three? There?"], "what is kept of each")

        shown.click("#said li:nth-child(2) .edit")  # to ask the second question anew
        shown.wait("document.getElementById('question').value === 'Two?'")
        shown.click("#send")
        shown.wait("!talk.asking && talk.now.turns.length === 2 && document.querySelectorAll('#talks li').length === 3")
    finally:
        shown.close()
        if second:
            second.close()


@case
def the_page_offers_the_models_of_a_search(world):
    """Below an answer that was found by words alone; after a question, and only as long as they are missing."""
    peer = world.founder()
    add_model(world, peer)
    table = world.file("club.csv", "question,answer\nWho keeps the key of the shed?,Martha keeps it.\n")
    offer = "[...document.querySelectorAll('#said .tools button')].find((b) => b.textContent === 'Find better answers')"
    shown = look(world)
    try:
        with search_hub() as hub:
            world.env.update(hub.environment())
            shown.look(1440, 700)
            shown.open(opened(world, peer.home))
            shown.wait("document.getElementById('rooms')?.hidden === false")
            room(shown, "talk")
            shown.wait("document.getElementById('model').value === 'tiny'")
            give(shown, "attach", table)
            shown.wait("talk.attached[0]?.name === 'club.csv'")
            write(shown, "Who keeps the key?")
            shown.wait(f"!talk.asking && !!{offer}")
            shown.value(f"{offer}.click()")
            shown.wait("document.getElementById('sure').open")
            equal(model_names(peer), {"tiny"}, "models before the answer")
            shown.click("#sure-yes")
            until(lambda: model_names(peer) == {"tiny", "granite-embedding-107m", "mmarco-mminilmv2-l12-h384-v1"}, "the models have come")
            write(shown, "Who has the key of the shed?")
            shown.wait("!talk.asking && talk.now.turns[1]?.answers[0].text")
            equal(shown.value(f"!!{offer}"), False, "the offer afterwards")
    finally:
        shown.close()


@case
def a_document_answers_at_once(world):
    """A table that is attached answers, with its row opened in place; a chosen model, a place and an earlier answer survive a reload."""
    peer = world.founder()
    add_model(world, peer)
    add_model(world, peer, "second")
    rows = {"When does the club meet?": "On the first Monday at eight.", "Who keeps the key of the shed?": "Martha keeps it, ask her before six."}
    table = world.file("club.csv", "question,answer\n" + "".join(f'{q},"{a}"\n' for q, a in rows.items()))
    shown = look(world)
    last = "talk.now.turns.at(-1).answers[0]"
    try:
        shown.look(1440, 700)
        shown.open(opened(world, peer.home))
        shown.wait("document.getElementById('rooms')?.hidden === false")
        room(shown, "talk")
        shown.wait("document.getElementById('model').options.length === 2")
        shown.value("document.getElementById('model').value = 'tiny'; document.getElementById('model').dispatchEvent(new Event('change'))")
        give(shown, "attach", table)
        shown.wait("talk.attached[0]?.name === 'club.csv'")
        equal(shown.value("document.activeElement.id"), "question", "the focus after a file")
        for question, answer in rows.items():
            write(shown, question)
            shown.wait(f"!talk.asking && {last}.text")
            equal(shown.value(f"{last}.text"), answer, question)
        equal(shown.value("[...document.querySelectorAll('#said li:last-child .source')].map((s) => [s.open, s.querySelector('bdi').textContent, s.querySelector('blockquote').textContent])"),
              [[False, "club.csv, Who keeps the key of the shed?", rows["Who keeps the key of the shed?"]]], "its source")
        shown.click(".source summary")
        accessible(shown, "a chat with sources")
        (name,) = [text["name"] for text in peer.json("data", "ls")["data"]]
        expect(re.fullmatch(r"chat-[0-9a-f]{16}", name), name)

        shown.value("document.getElementById('second').value = 'second'; document.getElementById('second').dispatchEvent(new Event('change'))")
        shown.look(1440, 300)
        shown.value("scrollTo(0, 40)")
        shown.call("Page.reload")
        shown.wait("document.querySelectorAll('#said > li')?.length === 2 && document.getElementById('model').value === 'tiny' && document.getElementById('second').value === 'second'")
        shown.wait("Math.round(scrollY) === 40")
        shown.value("go('models')")
        shown.wait("scrollY === 0")
        shown.value("history.back()")
        shown.wait("!document.getElementById('talk').hidden && document.activeElement.id === 'question' && Math.round(scrollY) === 40")
        equal(shown.value("latestAnswer('r', {question: 'Why?', answer: 'So.'}) + latestAnswer('r', {question: 'Why?', answer: null})"), "So.So.", "an answer that wasn't measured")

        shown.look(1440, 700)
        fill(shown, "question", "half")
        shown.click("#said li:first-child .edit")
        equal(shown.value("document.getElementById('question').value"), "half", "what was typed before an edit")
        fill(shown, "question", "")
        shown.click("#said li:first-child .edit")
        shown.click("#send")
        shown.wait(f"!talk.asking && talk.now.turns.length === 1 && {TALKS}.length === 2")
        for left in (1, 0):  # two chats about one document
            shown.click("#talks .chat + button")
            shown.wait(f"{TALKS}.length === {left}")
        shown.click("#notice button")
        shown.wait(f"{TALKS}.length === 1 && talk.attached[0]?.name === 'club.csv'")
        shown.value("attachSoon([new File(['question,answer\\nWhere is the shed?,Behind the oak.\\n'], 'shed.csv')])")
        fill(shown, "question", "Where is the shed?")
        shown.value("void [ask(), ask()]")
        shown.wait("!talk.asking && talk.now.turns.at(-1).documents[1]?.name === 'shed.csv'")
        equal(shown.value(f"[talk.now.turns.length, {last}.text]"), [3, "Behind the oak."], "asked while the document was read")
        equal(len(peer.json("data", "ls")["data"]), 2, "documents of a chat that shared one")
        shown.value("chooseModels(['second'])")
        peer.run("model", "rm", "second")
        shown.wait("/^second isn't there any more. tiny answers now/.test(document.getElementById('gone-model').textContent)")
        shown.click("#attached li:last-child button")
        shown.click("#talks .chat + button")
        shown.wait(f"{TALKS}.length === 0")
        quiet(shown, "after all that")

        old = {"title": "Old?", "stamp": "a", "after": "", "turns": [  # as d9a4245d wrote it, and a question that was never asked
            {"question": "Old?", "document": {"name": "a.txt", "text": "Otters swim.", "bytes": 12, "cut": False}, "answers": [{"model": "left", "text": "They swim.", "end": ""}]},
            {"question": "Then?", "answers": [{"model": "left"}]}]}
        shown.value(f"call('/talks/{'0' * 16}', 'PUT', {json.dumps(json.dumps(old))}).then(() => openTalk('{'0' * 16}'))")
        shown.wait("/Old[^]*a.txt[^]*They swim[^]*Then/.test(document.getElementById('said').textContent)")
        shown.wait("/^left isn't there any more/.test(document.getElementById('gone-model').textContent)")
        shown.click("#said > li:last-child .tools button:last-child")
        shown.wait(f"!talk.asking && {last}.text")
        shown.click("#talks .chat + button")
        shown.wait(f"{TALKS}.length === 0")
        shown.call("Page.reload")  # it can't be brought back any more
        shown.wait("document.getElementById('rooms')?.hidden === false")
        until(lambda: peer.json("data", "ls")["data"] == [], "the text is gone with its chat")
    finally:
        shown.close()
