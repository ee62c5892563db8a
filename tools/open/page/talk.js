// The chat that is open: each question with an answer by one or two models.
const SHORT_TOKENS = 64;
const talk = { now: { id: "", turns: [] }, asking: null, attached: null, attaching: null, reading: "", waits: false, edited: "", texts: new Map(), missing: [], keeping: Promise.resolve() };

function button(text, act, name, only) {
  const node = el("button");
  node.type = "button";
  if (name) node.append(icon(name));
  if (only) node.setAttribute("aria-label", node.title = text);
  else node.append(text);
  node.addEventListener("click", act);
  return node;
}

// For what can't be undone: true if the answer is `yes`, which is the button's text.
function sure(question, yes) {
  const dialog = $("sure");
  say($("sure-question"), question);
  say($("sure-yes"), yes);
  dialog.returnValue = "";
  dialog.showModal();
  return new Promise((done) => dialog.addEventListener("close", () => done(dialog.returnValue === "yes"), { once: true }));
}

// What happened to a chat of the list, with what can be done about it; "" takes it away.
function notice(text, ...more) {
  $("notice").replaceChildren(text, ...more);
  $("notice").hidden = !text;
}

function fitQuestion() {
  const node = $("question");
  node.style.height = "auto";
  node.style.height = `${node.scrollHeight}px`;
}

// ---- drawn ----

// Passages that an answer comes from, opened in place.
function drawSource(s, i) {
  const node = el("details", null, "source"), place = s.heading || (s.row ? `row ${s.row}` : "");
  const title = el("summary");
  title.append(el("span", `${i + 1}`, "number-of"), el("bdi", [s.file, place].filter(Boolean).join(", ")));
  node.append(title, el("blockquote", s.quote));
  return node;
}

function drawAnswer(answer, alone) {
  const node = el("div", null, "answer");
  node.append(el("h3", alone ? `Answer of ${answer.model}` : answer.model, alone ? "hidden" : "dim"));
  answer.body = node.appendChild(el("div", null, "text"));
  answer.cited = node.appendChild(el("div", null, "sources"));
  answer.under = node.appendChild(el("p", null, "under"));
  answer.node = node;
  answer.text = answer.text || "";  // it was never asked for
  render(answer.body, answer.text);
  finish(answer);
  return node;
}

function finish(answer) {
  answer.cited.replaceChildren(...(answer.sources || []).map(drawSource));
  say(answer.under, answer.end || "");
}

function drawTurn(turn, index, turns) {
  const node = el("li"), asked = el("div", null, "asked"), answers = el("div", null, "answers"), tools = el("p", null, "tools"), head = el("div", null, "asked-row");
  asked.append(el("span", "You asked: ", "hidden"), turn.question);
  if (turn.document) {
    const chip = el("p", null, "with");
    chip.append(icon("book"), el("bdi", turn.document.name));
    asked.append(chip);
  }
  const edit = button("Edit the question", () => editTurn(index), "edit", true);
  edit.className = "quiet edit";
  head.append(edit, asked);
  answers.append(...turn.answers.map((a) => drawAnswer(a, turn.answers.length === 1)));
  const copy = button("Copy", () => copyBy(copy.lastChild, turn.answers.map((a) => a.text).join("\n\n")), "copy");
  tools.append(copy);
  if (index === turns.length - 1) {
    const whole = turn.document && !turn.document.text && talk.texts.get(turn.document.id);
    if (whole && turn.answers.every(staysHere)) tools.append(button("Read the whole document", () => answerAgain(turn, { document: { ...turn.document, ...whole } }), "book"));
    if (turn.document && talk.missing.length) tools.append(button("Find better answers", fetchSearchModels, "search"));
    tools.append(button("Ask again", () => answerAgain(turn), "again"));
  }
  for (const b of tools.children) b.className = "quiet";
  node.append(head, answers, tools);
  return node;
}

function drawTalk() {
  const { turns } = talk.now;
  $("said").replaceChildren(...turns.map(drawTurn));
  $("greeting").hidden = turns.length > 0;
  widen();
}

// Two models stand side by side where there is room.
function widen() { $("talk").classList.toggle("two-models", !!$("second").value || talk.now.turns.some((t) => t.answers.length > 1)); }

// An earlier question is asked anew. What had come after it stays as a talk of its own.
function editTurn(index) {
  const { id, turns } = talk.now, turn = turns[index], last = index === turns.length - 1, typed = $("question").value, before = talk.attached;
  if (typed.trim() && typed !== talk.edited) {
    trouble("You have typed a question that isn't sent yet. Send or delete it first, then edit this one.");
    $("question").focus();
    return;
  }
  stopAsking();
  trouble("");
  $("question").value = talk.edited = turn.question;
  if (typed.trim() || !documentWaits()) attached(turn.document || null);  // a new document stays, to be asked about
  show({ id: last ? id : "", turns: turns.slice(0, index), left: last && turn.document ? turn.document.id : "" });
  if (before) forgetDocument(before.id);
  fitQuestion();
  $("question").focus();
}

// ---- asked ----

// Documents stay on this machine: only its own models read one as a whole.
const readsWhole = (d, model) => !!(d && d.text) && !placeOf(model);

// Members that compute a part of the model would read it, too, and may not all do so (`serve --only`).
const staysHere = ({ model, readers }) => !placeOf(model) && (!readers || readers.named);

// A document is searched for the answer, or, where its text comes along, read by the model: as much as it can.
function messagesOf(turns, which) {
  const { model } = turns.at(-1).answers[which];
  const answerOf = (t) => (t.answers[which] && t.answers[which].text ? t.answers[which] : t.answers[0]);
  const full = ({ question, document: d, answers }) => (readsWhole(d, model) ? `${question}\n\nThis is ${d.name}:\n\n${d.text.slice(0, (answers[which] || answers[0]).read)}` : question);
  return turns.flatMap((t, i) => [{ role: "user", content: full(t) }, ...(i < turns.length - 1 ? [{ role: "assistant", content: answerOf(t).text, documents: !!(answerOf(t).sources || []).length }] : [])]);
}

const ENDS = { length: "The answer reached its maximum length: ask the model to continue.", repetition: "The model began to repeat itself here, and was stopped. Other words may help." };
const FITS = { none: (d) => `Nothing in ${d.name} answers this clearly: these are the model's own words.`, near: () => "Not certain: these passages are the nearest." };

// Other members that compute a part of the model.
const readersOf = (r) => `${r.names.join(", ")} can read this chat${r.named ? "" : ", but no answers from your documents"}: the model is spread over several machines.`;

// What it didn't read, and why it ended.
function endOf(turn, answer, told) {
  const d = turn.document, read = readsWhole(d, answer.model), fit = told.search && FITS[told.search.fit];
  return [answer.readers && readersOf(answer.readers), d && !read && fit && fit(d), ENDS[told.end], answer.goesOn && "This model doesn't answer questions; it continues your text.",
    read && (answer.read || d.cut) && `The model read the first ${bytes(new Blob([d.text.slice(0, answer.read)]).size)} of ${bytes(d.bytes)} of ${d.name}.`,
    told.left_out && `Without the first ${told.left_out} messages: the chat is longer than the model's context.`].filter(Boolean).join(" ");
}

const atEnd = () => !$("talk").hidden && innerHeight + scrollY >= document.documentElement.scrollHeight - 160;
function toEnd() { scrollTo(0, document.documentElement.scrollHeight); }

// Draws what came since the last picture; who reads the end goes on seeing it.
function grow(answer) {
  if (answer.drawing) return;
  answer.drawing = requestAnimationFrame(() => {
    const follows = atEnd();
    answer.drawing = 0;
    render(answer.body, answer.text);
    if (follows) toEnd();
  });
}

// False where the text began to repeat itself: it ends there.
function goesOn(answer) {
  const from = repeatsFrom(answer.text);
  if (from >= 0) answer.text = answer.text.slice(0, from).trimEnd();
  return from < 0;
}

async function answerOnce(turns, turn, which, signal) {
  const answer = turn.answers[which], messages = messagesOf(turns, which), d = turn.document;
  const wish = answer.goesOn ? { verb: "generate", prompt: messages.at(-1).content } : { verb: "chat", messages, ...(d && d.id && !readsWhole(d, answer.model) ? { documents: [{ text: d.id }] } : {}) };
  let cut = false;
  const told = await lines("/ask", { ...wish, model: answer.model, repeat_penalty: penaltyOf(answer.model) }, (piece) => {
    if (piece.waiting) say(answer.under, piece.waiting.cause || "Waiting");
    if (piece.error) throw new Refused(piece);
    if (piece.readers) say(answer.under, readersOf(answer.readers = piece.readers));
    if (!piece.text) return true;
    if (!answer.text) say(answer.under, "");
    answer.text += piece.text;
    cut = /\s/.test(piece.text) && !goesOn(answer);
    grow(answer);
    return !cut;
  }, signal);
  return cut || !goesOn(answer) ? { ...told, end: "repetition" } : told;
}

// A document that is longer than the model reads is cut until it fits, and leaves room for an answer.
async function answerBy(turns, turn, which, signal) {
  const answer = turn.answers[which], { document: d } = turn, shorten = (to) => {
    if (!readsWhole(d, answer.model)) return false;
    answer.read = Math.floor((answer.read || d.text.length) * to);
    return answer.read > 0;
  };
  for (;;) {
    answer.text = "";
    say(answer.under, d ? `Reading ${d.name}` : "Reading the question");
    try {
      const told = await answerOnce(turns, turn, which, signal);
      if (told.end === "length" && told.tokens < SHORT_TOKENS && shorten(0.7)) continue;
      answer.end = endOf(turn, answer, told);
      if (d && told.search) talk.missing = told.search.missing || [];  // this machine's peer has searched
      answer.sources = (told.annotations || []).map((s) => ({ file: d && s.filename === d.id ? d.name : s.filename, row: s.row, heading: s.heading, quote: s.quote }));
      return;
    } catch (why) {
      const is = (why.told || {}).error, [, has, reads] = /has (\d+) tokens, and the model reads (\d+)/.exec(why.message) || [0, 3, 2];
      if (is === "UNSUPPORTED" && !answer.goesOn) answer.goesOn = true;
      else if (is !== "TOO_LARGE" || !shorten(0.7 * reads / has)) throw why;
    }
  }
}

function stopAsking() { if (talk.asking) talk.asking.abort(); }

function showAsking(way) {
  talk.asking = way;
  $("send").classList.toggle("stop", !!way);
  $("send-icon").setAttribute("href", way ? "#i-halt" : "#i-send");
  say($("send-word"), way ? "Stop" : "Send");
  say($("told"), way ? "The answer is being written" : "The answer has ended");
}

// Models of one machine answer one after the other, those of several at the same time.
async function answerAll(t, turn, signal) {
  const queues = new Map();
  turn.answers.forEach((answer, i) => {
    const place = placeOf(answer.model), before = queues.get(place);
    if (before) say(answer.under, "Waiting for the other model");
    queues.set(place, (before || Promise.resolve()).then(async () => {
      if (signal.aborted) return;
      answer.node.classList.add("writing");
      try {
        await answerBy(t.turns, turn, i, signal);
      } catch (why) {
        if (why.name !== "AbortError") answer.end = why.message;
      }
      answer.node.classList.remove("writing");
      render(answer.body, answer.text);
      finish(answer);
    }));
  });
  await Promise.all(queues.values());
}

// The talk may be left meanwhile: then it is kept as far as it came.
async function answerTurn(t, turn) {
  if (talk.asking) return;
  const way = new AbortController(), keeper = setInterval(() => keepTalk(t), KEEP_MS);
  for (const answer of turn.answers) Object.assign(answer, { text: "", end: "Interrupted", sources: [] });
  if (t === talk.now) drawTalk();
  if (document.activeElement === document.body) $("question").focus({ preventScroll: true });  // the button that was pressed is gone
  toEnd();
  showAsking(way);
  keepTalk(t);
  await answerAll(t, turn, way.signal);
  look();  // the peer may have stopped
  clearInterval(keeper);
  if (talk.asking === way) showAsking(null);
  if (t === talk.now) {
    const follows = atEnd(), at = t.turns.indexOf(turn), node = $("said").children[at];
    if (node && node.contains(document.activeElement)) $("question").focus({ preventScroll: true });
    if (node) node.replaceWith(drawTurn(turn, at, t.turns));
    if (follows) toEnd();
  }
  await keepTalk(t);
  forgetDocument(t.left);  // of the question as it was before
  await showTalks();
}

const chosenModels = () => [$("model").value, $("second").value].filter(Boolean);

// By the models that are chosen now: the one that answered may be gone.
async function answerAgain(turn, changed = {}) {
  const models = chosenModels();
  if (talk.asking) return;
  Object.assign(turn, changed, models.length ? { answers: models.map((model) => ({ model })) } : {});
  if (models.length) keepModels();
  await answerTurn(talk.now, turn);
}

// While a document is read, the question waits in its field. It stays there if that fails, or if another chat is opened.
async function documentRead() {
  const t = talk.now;
  let good = true;
  talk.waits = true;
  say($("send-word"), "Waiting");
  while (good && talk.attaching) good = await talk.attaching;
  talk.waits = false;
  if (!talk.asking) say($("send-word"), "Send");
  return good && t === talk.now && !talk.asking;
}

async function ask() {
  if (talk.waits || (talk.attaching && !await documentRead())) return;
  const typed = $("question").value.trim(), question = typed.toWellFormed ? typed.toWellFormed() : typed, models = chosenModels();
  if (!question || !models.length) return;
  $("question").value = "";
  $("question").focus({ preventScroll: true });
  fitQuestion();
  keepModels();
  const turn = { question, document: talk.attached, answers: models.map((model) => ({ model })) };
  trouble("");
  notice("");
  if (talk.attached && !talk.attached.id) attached(null);
  talk.now.turns.push(turn);
  await answerTurn(talk.now, turn);
}
