// The screen Work: all tasks, kernels and loops of steps, and of the chosen one its time line, failures, total and tree. Commands,
// names and logs are strangers' texts, and stay texts.
const LISTED = 30;
const work = { all: [], chosen: sessionStorage.getItem("work") || "", logs: new Map() };
const isActive = (w) => !["done", "cancelled"].includes(w.state);

function workText(w) {
  const progress = w.loop ? many(w.steps, "step", "steps") : `${w.counted} of ${many(w.parts, "part", "parts")}`;
  return [w.own ? "yours" : `for ${w.by}`, w.state === "ready" ? "all parts ended" : w.state, progress, w.failed && `${w.failed} failed`].filter(Boolean).join(", ");
}

function workRow(w) {
  const node = el("li"), choose = button("", () => chooseWork(w.id));
  choose.append(el("code", w.order), el("span", workText(w), w.failed ? "failed" : "dim"));
  if (isActive(w) && !w.loop) {
    const bar = choose.appendChild(el("progress"));
    [bar.max, bar.value] = [w.parts, w.counted];
    bar.setAttribute("aria-hidden", "true");
  }
  if (w.id === work.chosen) choose.setAttribute("aria-current", "true");
  node.append(choose);
  return node;
}

function chooseWork(id) {
  sessionStorage.setItem("work", work.chosen = id);
  work.logs.clear();
  look();
}

async function partLog(w, f) {
  const { name, out, err } = await run("part-log", { task: w.id, part: `#${f.part + 1}` });
  return name === undefined ? "It left no log." : [`== ${name}`, out, err].filter(Boolean).join("\n");
}

// A part's log is fetched once, when somebody opens it.
function failureRow(w, f) {
  const node = el("li"), more = openable(`${w.id} ${f.part}`), log = el("pre", work.logs.get(f.part) ?? "Fetching its log…");
  const why = f.why || (f.status === 124 ? "timed out" : `exit status ${f.status}`), line = el("summary");
  line.append(el("strong", `${w.loop ? "Step" : "Part"} ${f.part + 1}`), f.peer && " on ", el("bdi", f.peer), `: ${why}${f.tries > 1 ? `, after ${f.tries} tries` : ""}`);
  more.append(line, log);
  more.addEventListener("toggle", async () => {
    if (!more.open || work.logs.has(f.part)) return;
    const text = w.loop ? f.log || "The program got the details." : await partLog(w, f).catch((cause) => `The log can't be fetched: ${cause.message}`);
    if (work.chosen === w.id) work.logs.set(f.part, text);
    say(log, text);
  });
  node.append(more);
  return node;
}

function showFailures(w, failures) {
  $("work-failures").parentNode.hidden = !failures.length;
  say($("failures-title"), w.failed > failures.length ? `${failures.length} of ${w.failed} failures` : "Failures");
  renew($("work-failures"), [w.id, failures], () => failures.map((f) => failureRow(w, f)));
}

function showTotal(w, told) {
  $("work-total").parentNode.hidden = !told.preview;
  say($("total-title"), w.loop ? "Total of the last step" : `Total of ${told.summed} of ${many(w.parts, "part", "parts")}`);
  say($("work-total"), told.preview || "");
  $("work-tree").parentNode.hidden = !told.tree.length;
  renew($("work-tree"), told.tree, () => aggregateTree(told.tree));
}

async function showChosen(w) {
  const told = w.loop ? (await peer("loops", { loop: w.id })).loops.find(({ id }) => id === w.id) : await peer("task_timeline", { task: w.id });
  if (w.id !== work.chosen || !told?.hosts) return;  // another one was chosen meanwhile
  say($("work-order"), w.order);
  say($("work-facts"), `${w.loop ? "Loop of steps" : w.targets ? "Kernel" : "Task"} ${w.id.slice(0, 8)}: ${workText(w)}.${w.failure ? ` ${w.failure}.` : ""}`);
  $("work-cancel").hidden = !w.own || !isActive(w);
  renew($("timeline"), [told.hosts, told.span_ms], () => timeline(told, w.loop ? ["step", "shards"] : ["part", "parts"]));
  showFailures(w, told.failures);
  showTotal(w, told);
}

// Those that go on first, then the newest.
async function lookAtWork() {
  const { tasks } = await peer("task_ls"), loops = (await peer("loops")).loops.map((loop) => ({ ...loop, loop: true, own: true }));
  work.all = [...loops, ...tasks].sort((a, b) => isActive(b) - isActive(a) || b.created.localeCompare(a.created));
  const chosen = work.all.find((w) => w.id === work.chosen) || work.all[0];
  const listed = work.all.filter((w, i) => i < LISTED || isActive(w) || w === chosen);
  work.chosen = chosen?.id || "";
  $("no-work").hidden = !!chosen;
  $("work-parts").hidden = !chosen;
  renew($("work-list"), [work.chosen, listed.map((w) => [w.id, workText(w)])], () => listed.map(workRow));
  say($("work-older"), listed.length < work.all.length ? `And ${work.all.length - listed.length} older ones: mycel task ls` : "");
  if (chosen) await showChosen(chosen);
}

$("work-cancel").addEventListener("click", async () => {
  const w = work.all.find(({ id }) => id === work.chosen);
  if (!await sure(`Stop ${w.order}? What it is computing now is lost.`, "Stop it")) return;
  if (!w.loop) await act("end-task", { task: w.id });
  else await peer("loop_cancel", { loop: w.id }).then(look, (why) => trouble(why.message));
});
