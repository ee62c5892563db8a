// This machine: what it gives, its limits, and a way to pause, as `mycel lend` has them.
const GIVES = [["models", "answers and training"], ["tasks", "also their programs"], ["render", "also Blender films"], ["tasks,render", "also programs and films"], ["none", "nothing"]];
const RESTS = [["battery", "on battery"], ["used", "while I use it"], ["never", "never"]];

// As it holds, unless somebody is about to change it.
function drawLending(l) {
  const programs = /tasks|render/.test($("gives").value), rest = l.rest || "battery", known = RESTS.some(([value]) => value === rest);
  options($("rest"), known ? RESTS : [...RESTS, [rest, rest]]);
  $("programs").hidden = !programs;
  $("lend-reset").hidden = !l.changed;
  if ($("lend").dataset.touched) return;
  $("gives").value = l.lend;
  $("lend-to").value = l.lend_to.join(", ");
  $("lend-gpu").checked = l.lend_gpu;
  $("when").checked = l.when === "idle";
  $("memory").value = l.memory ? (l.memory / 1e9).toFixed(1) : "";
  $("memory").placeholder = `${(now.status.memory_bytes / 1e9).toFixed(1)}`;
  $("share").value = l.share;
  $("rest").value = rest;
  $("programs").hidden = !/tasks|render/.test(l.lend);
}

async function lookAtMachine() {
  const s = now.status, l = await peer("lend"), paused = l.paused;
  const rows = [["name", s.name], ["computes with", s.device.replace(/\bcpu\b/, "the processor").replace(/\b(nvidia|amd):(\d+)/g, "a graphics card ($1 $2)")],
    ["memory", `up to ${bytes(s.memory_bytes)}, ${bytes(s.memory_used_bytes)} in use`], ["sent", bytes(s.tx_bytes)], ["received", bytes(s.rx_bytes)],
    ["port", s.port_taken ? `${s.port}, since another program has ${s.port_taken}` : `${s.port}`], ["folder", s.home], ["version", s.version]];
  now.paused = paused;
  say($("pause-lending"), paused ? "Resume" : "Pause sharing and training");
  say($("does"), paused ? "Paused: until you resume, this machine trains nothing and computes only your own answers." : l.resting ? `Resting: ${l.resting.text}. This machine computes only for you.` : "This machine helps others when you don't need it yourself.");
  $("does").title = paused || l.resting ? "It stays a member: it keeps its files, answers friends' machines, and takes part in decisions (votes)." : "";
  renew($("facts"), rows, () => rows.flatMap(([what, value]) => [el("dt", what), el("dd", value)]));
  drawLending(l);
}

const WORK_NAMED = 5;
const runsHere = (w) => w.busy_here !== null && isActive(w) && w.state !== "ready";
// Tasks and training runs go on in the mesh. Other work needs the peer that has started it.
const needsThisPeer = (w) => w.own && !["task", "kernel", "queue", "run"].includes(w.kind);

// Asks `question` if there is work that `isHit`, and names it. True: there is none, or the answer is `yes`.
async function mayInterrupt(isHit, question, yes) {
  const status = await peer("status").catch(() => now.status), hit = (status.work || []).filter(isHit);
  if (!hit.length) return true;
  const names = [...hit.slice(0, WORK_NAMED).map(workName), ...(hit.length > WORK_NAMED ? [`${hit.length - WORK_NAMED} more`] : [])];
  return sure(`${question} ${inWords(names)}. What it hasn't saved is lost.`, yes, "No, let it run");
}

const mayChangeLending = () => mayInterrupt(runsHere, "Change what this machine gives? That may end work on it:", "Yes, change it");

async function changeLending() {
  if (!await mayChangeLending()) return;
  const memory = $("memory").value, programs = /tasks|render/.test($("gives").value), to = $("lend-to").value.split(/[\s,]+/).filter(Boolean);
  const changed = await act("lend", { what: $("gives").value, share: $("share").value, rest: $("rest").value, ...(memory ? { memory: `${Math.round(memory * 1000)}MB` } : {}),
    ...(programs ? { "lend-to": to.length ? to : ["member"], "lend-gpu": $("lend-gpu").checked ? "yes" : "no", when: $("when").checked ? "idle" : "always" } : {}) });
  if (!changed) return;
  delete $("lend").dataset.touched;
  await look();
}

submits("lend", changeLending);
$("lend").addEventListener("input", () => {
  $("lend").dataset.touched = "yes";
  $("programs").hidden = !/tasks|render/.test($("gives").value);
});
$("pause-lending").addEventListener("click", async () => {
  if (now.paused === undefined) await look();  // what it does depends on it
  if (!now.paused && !await mayInterrupt(runsHere, "Pause sharing? That may end work on this machine:", "Yes, pause")) return;
  await act(now.paused ? "lend-resume" : "lend-pause");
});
$("lend-reset").addEventListener("click", async () => {
  if (!await mayChangeLending()) return;
  delete $("lend").dataset.touched;
  await act("lend-reset");
});
$("stop").addEventListener("click", async () => {
  if (await mayInterrupt((w) => runsHere(w) || needsThisPeer(w), "Stop mycel? That ends this machine's part in this work:", "Yes, stop mycel")) await act("down");
});
options($("gives"), GIVES);
