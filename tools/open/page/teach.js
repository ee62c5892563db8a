// Lessons: a model learns from the texts, and its answers to one's own questions change meanwhile.
const STATES = { running: "training", waiting: "waiting", paused: "paused", done: "finished", cancelled: "stopped", "given up": "stopping" };

function bytes(n) {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let k = 0;
  for (; n >= 1000 && k < units.length - 1; n /= 1000) k++;
  return `${k && n < 100 ? n.toFixed(1) : Math.round(n)} ${units[k]}`;
}

async function startLesson() {
  const data = texts.files.map((t) => t.used).filter(Boolean);
  if (!data.length) return trouble("Add a text first.");
  if (!$("pupil").value) return trouble("Download a model first: it learns from your texts.");
  const questions = $("questions").value.split("\n").map((q) => q.trim()).filter(Boolean).slice(0, 8), name = $("lesson-name").value.trim();
  const time = $("time").value, wish = { data, model: $("pupil").value, ...(time ? { for: time } : {}), ...(questions.length ? { ask: questions } : {}), ...(name ? { name } : {}) };
  await new Promise((done) => {
    begin("train", wish, (good) => {
      if (good) keepTexts(texts.files.filter((t) => !data.includes(t.used)));  // others may have come meanwhile
      if (good) $("lessons-title").focus();
      done();
    }).then((began) => { if (!began) done(); });
  });
}

// ---- lessons that go on, and those that ended ----

const latest = new Map(JSON.parse(sessionStorage.getItem("latest") || "[]"));

// An answer that wasn't written in time leaves the one before it in place.
function latestAnswer(run, { question, answer }) {
  const key = `${run} ${question}`;
  if (answer !== null && latest.get(key) !== answer) {
    latest.set(key, answer);
    sessionStorage.setItem("latest", JSON.stringify([...latest].slice(-64)));
  }
  return latest.has(key) ? latest.get(key) : "not yet";
}

// What was answered first stands alone until there is something newer.
function watched(run, { answers, before }, ended) {
  const first = new Map((before || answers).map((b) => [b.question, b.answer]));
  return answers.map((a) => {
    const node = el("div", null, "watched"), both = el("div", null, "answers");
    for (const [when, text] of [["Before", first.get(a.question) || ""], ["Now", before ? latestAnswer(run, a) : ended ? "unchanged" : "not yet"]]) {
      const part = el("div");
      part.append(el("span", when, "dim"), el("p", text));
      both.append(part);
    }
    node.append(el("h4", a.question), both);
    return node;
  });
}

// Questions out of the texts, and general ones: has it learned, and what has it forgotten?
function tested(id, { questions, right, before, general, general_right: kept, answers }) {
  const said = [questions && `It answers ${right} of ${questions} test questions rightly; before, ${before}.`, general && `Of ${general} general questions that it knew, it still knows ${kept}.`].filter(Boolean);
  if (!said.length) return [];
  const more = openable(id, "tested"), list = el("ul", null, "examples");
  list.append(...(answers || []).map((a) => {
    const node = el("li"), answer = el("p", a.answer, a.right ? "learned" : "");
    node.append(el("strong", a.question), answer, ...(a.right ? [] : [el("p", `Expected: ${a.expected}`, "dim")]));
    return node;
  }));
  more.append(el("summary", "Questions and answers"), list);
  return [el("p", said.join(" ")), ...(list.children.length ? [more] : [])];
}

function shareTrained(r) { return r.progress?.share ?? 0; }

// By the rounds so far; before the first one, as the peer expects it.
function timeLeft(r) {
  if (r.state !== "running" || r.round >= r.rounds) return "";
  const seconds = r.progress?.left_s ?? (r.round ? r.age_s / r.round * (r.rounds - r.round) : r.expected_s - r.age_s);
  if (!r.round && !(seconds > 0)) return "";
  const minutes = seconds / 60;
  return minutes < 1 ? "less than a minute left" : minutes < 1.5 ? "about a minute left" : minutes < 90 ? `about ${Math.round(minutes)} minutes left` : `about ${Math.round(minutes / 60)} hours left`;
}

function command(act, id) {
  return async () => {
    try {
      await run(act, { run: id });
      trouble("");
    } catch (why) {
      trouble(why.message);
    }
    await look();
  };
}

// What there is to see of one; it is drawn anew when that changed.
function lessonSeen(r) { return [r.id, r.name, r.state, r.round, r.rounds, r.waiting && [r.waiting.peer, r.waiting.cause], r.failure && r.failure.cause, r.wrong_work && r.wrong_work.remedy, r.asked && r.asked.round, r.tested && r.tested.round, timeLeft(r)]; }

function lesson(r) {
  const node = el("div", null, "lesson"), bar = el("div", null, "bar"), progress = el("progress");
  const title = r.name || r.id.slice(0, 8), ended = !["running", "paused", "waiting"].includes(r.state), others = r.waiting && r.waiting.peer !== now.status.name;
  progress.value = shareTrained(r);
  progress.className = ended ? "done" : "";
  progress.setAttribute("aria-label", `${title}: ${r.round} of ${r.rounds} rounds`);
  bar.append(el("h3", title), el("span", [STATES[r.state] || r.state, timeLeft(r)].filter(Boolean).join(", "), "dim"));
  if (r.round > 0 && !r.program) bar.append(button("Chat", () => talkTo(r.name || r.id)));
  if (r.state === "running") bar.append(button("Pause", command("pause", r.id)));
  if (r.state === "paused") bar.append(button("Resume", command("resume", r.id)));
  const end = async () => { if (await sure(ended ? `Delete ${title}, with all that it has learned?` : `Stop training ${title}? It can't be continued.`, ended ? "Delete" : "Stop")) await command(ended ? "remove" : "cancel", r.id)(); };
  bar.append(button(ended ? "Delete" : "Stop", end));
  const failed = r.failure ? [el("p", `Failed: ${r.failure.cause}. ${r.failure.remedy}`, "wrong")] : [];
  if (r.wrong_work) failed.push(el("p", `The ${r.wrong_work.message}. What to do: ${r.wrong_work.remedy}.`, "wrong"));
  node.append(bar, progress, ...failed, ...(others ? [el("p", [r.waiting.peer, r.waiting.cause].filter(Boolean).join(" "), "dim")] : []), ...(r.tested ? tested(r.id, r.tested) : []), ...(r.asked ? watched(r.id, r.asked, ended) : []));
  return node;
}

function showLessons(runs) {
  $("lessons-title").hidden = !runs.length;
  renew($("lessons"), runs.map(lessonSeen), () => runs.toReversed().map(lesson));
}
