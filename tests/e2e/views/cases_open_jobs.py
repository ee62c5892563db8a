"""`mycel open` in a cluster with jobs: the GPUs and the queue on Home, and the GPUs' week."""
import time

from harness import Skipped, World, case, equal, expect, until
from support.job_clusters import DAY, JobCluster, make_slot, write_history
from support.rank_jobs import rows
from support.views.browser import Browser, find
from support.views.open_page import accessible, opened, quiet, room

COVERS = ("tools/open", "tools/job")
MAIN_CASES = ()
MARKUP = "<img/src=x/onerror=document.title=1>"
SPANS = """[...document.querySelectorAll('#week rect')].map((node) => [node.textContent.split(':')[0],
    ...['x', 'width'].map((key) => Math.round(parseFloat(node.getAttribute(key)) * 7 / 100))])"""


def texts(shown: Browser, selector: str) -> list[str]:
    return shown.value(f"[...document.querySelectorAll('{selector}')].map((node) => node.textContent)")


@case
def the_page_shows_gpus_the_queue_and_the_week(world: World) -> None:
    """Twenty-three jobs are two rows, others' names stay text, and all fits a phone."""
    if not find():
        raise Skipped("NO CHROMIUM HERE")
    lab, now = JobCluster(world), int(time.time())
    (n1, _), anna, ben = lab.add_lender("n1", 2), lab.add_peer("anna"), lab.add_peer("ben")
    for days, person in ((5, "cleo"), (2, MARKUP)):
        start = now - days * DAY
        write_history(n1, start, [make_slot(person, "thesis", 0, start, start + DAY, job=days)])
    lab.submit(anna, "--gpus=1 --each=1-20 --name=rates", "echo began; sleep 300", "{}").says("began", 2)
    for _ in range(3):
        lab.submit(ben, f"--gpus=1 --name={MARKUP}", "sleep 300")
    until(lambda: len(rows(lab.desk)) == 4, "the administrator sees all jobs")
    shown = Browser(find(), world.path("browser"))
    try:
        shown.open(opened(world, lab.desk.home))
        shown.wait("document.getElementById('gpu-tiles')?.textContent.match(/anna: rates/g)?.length === 2")
        shown.wait("document.getElementById('queue-rows').textContent.includes('2 running, 18 waiting')")
        queue = texts(shown, "#queue-rows li")
        expect(len(queue) == 2 and f"{MARKUP}3 jobs waiting" in queue[1] and not texts(shown, "#news li"), str(queue))
        for screen, ready in (("home", "#queue-rows li"), ("machines", "#week rect")):
            room(shown, screen)
            shown.wait(f"document.querySelector('{ready}')")
            for width, dark in ((1440, False), (360, True)):
                shown.look(width, 900, dark)
                accessible(shown, screen)
                equal(shown.value("document.documentElement.scrollWidth"), width, f"the width of {screen}")
        equal(texts(shown, "#week .tracks bdi"), ["n1 nvidia:0", "n1 nvidia:1"], "the tracks")
        spans = shown.value(SPANS)
        equal(spans, [["cleo", 2, 1], [MARKUP, 5, 1], ["anna", 7, 0], ["anna", 7, 0]], "the spans, in days")
        room(shown, "home")
        shown.click("#queue-rows a")
        shown.wait("document.getElementById('work-facts').textContent.match(/^Sweep .* 2 running, 18 waiting/)")
        quiet(shown, "the page")
        equal(shown.complaints(), [], "the browser's complaints")
    finally:
        shown.close()
