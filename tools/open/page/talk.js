// The chat that is open: each question with an answer by one or two models.
const SHORT_TOKENS = 64, NAMED = 4;
const talk = { now: { id: "", turns: [] }, asking: null, attached: [], attaching: null, reading: new Map(), waits: false, edited: "", texts: new Map(), missing: [], keeping: Promise.resolve() };

function button(text, act, name, only) {
  const node = el("button");
  node.type = "button";
  if (name) node.append(icon(name));
  if (only) node.setAttribute("aria-label", node.title = text);
  else node.append(text);
  node.addEventListener("click", act);
  return node;
}

// For what can't be undone: true if the answer is `yes`, which is the button's text, as `no` is.
function sure(question, yes, no = "Cancel") {
  const dialog = $("sure");
  say($("sure-question"), question);
  say($("sure-yes"), yes);
  say($("sure-no"), no);
  dialog.showModal();
  // Not "close": that event comes a frame later, when the dialog may show the next question.
  return new Promise((done) => {
    dialog.onsubmit = (event) => done(event.submitter.value === "yes");
    dialog.oncancel = () => done(false);
  });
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

function titled(node, s, i) {
  const place = [s.file, s.page && `page ${s.page}`, s.heading || (s.row && `row ${s.row}`)];
  node.append(el("span", `${i + 1}`, "number-of"), el("bdi", place.filter(Boolean).join(", ")));
  return node;
}

// A passage that an answer comes from, opened in place.
function drawSource(s, i) {
  const node = el("details", null, "source");
  node.append(titled(el("summary"), s, i), el("blockquote", s.quote));
  return node;
}

// One of several that are the answer.
function drawPassage(s, i) {
  const node = el("figure", null, "passage");
  node.append(titled(el("figcaption"), s, i), el("blockquote", s.quote, "verbatim"));
  return node;
}

// Only what a model wrote is Markdown: a document's text stands as it is.
function drawWords(answer) {
  if (answer.way === "near") answer.body.replaceChildren(...answer.sources.map(drawPassage));
  else if (["passages", "computed", "declined"].includes(answer.way)) answer.body.replaceChildren(el("p", answer.text, "verbatim"));
  else render(answer.body, answer.text);
}

function drawAnswer(answer, alone) {
  const node = el("div", null, "answer");
  node.append(el("h3", alone ? `Answer of ${answer.model}` : answer.model, alone ? "hidden" : "dim"));
  answer.body = node.appendChild(el("div", null, "text"));
  answer.cited = node.appendChild(el("div", null, "sources"));
  answer.under = node.appendChild(el("p", null, "under"));
  answer.node = node;
  answer.text = answer.text || "";  // it was never asked for
  finish(answer);
  return node;
}

function finish(answer) {
  drawWords(answer);
  answer.cited.replaceChildren(...(answer.way === "near" ? [] : answer.sources || []).map(drawSource));
  say(answer.under, answer.end || "");
}

const namesOf = ({ documents }) => (documents.length > NAMED ? `${documents.length} documents` : inWords(documents.map((d) => d.name)));

function drawTurn(turn, index, turns) {
  const node = el("li"), asked = el("div", null, "asked"), answers = el("div", null, "answers"), tools = el("p", null, "tools"), head = el("div", null, "asked-row");
  asked.append(el("span", "You asked: ", "hidden"), turn.question);
  if (turn.documents.length) {
    const chip = el("p", null, "with");
    chip.append(icon("book"), el("bdi", namesOf(turn)));
    asked.append(chip);
  }
  const edit = button("Edit the question", () => editTurn(index), "edit", true);
  edit.className = "quiet edit";
  head.append(edit, asked);
  answers.append(...turn.answers.map((a) => drawAnswer(a, turn.answers.length === 1)));
  const copy = button("Copy", () => copyBy(copy.lastChild, turn.answers.map((a) => a.text).join("\n\n")), "copy");
  tools.append(copy);
  if (index === turns.length - 1) {
    const [d] = turn.documents, whole = turn.documents.length === 1 && !d.text && talk.texts.get(d.id);
    if (whole && turn.answers.every(({ model }) => !placeOf(model))) tools.append(button("Read the whole document", () => answerAgain(turn, { documents: [{ ...d, ...whole }] }), "book"));
    if (d && talk.missing.length) tools.append(button("Find better answers", fetchSearchModels, "search"));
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
  if (typed.trim() || !documentWaits()) attached(turn.documents);  // a new document stays, to be asked about
  show({ id: last ? id : "", turns: turns.slice(0, index), left: last ? turn.documents : [] });
  for (const d of before) forgetDocument(d.id);
  fitQuestion();
  $("question").focus();
}

// ---- asked ----

// Documents stay on this machine: only its own models read one as a whole.
const readsWhole = (d, model) => !!(d && d.text) && !placeOf(model);

// A document is searched for the answer, or, where its text comes along, read by the model: as much as it can.
function messagesOf(turns, which) {
  const { model } = turns.at(-1).answers[which];
  const answerOf = (t) => (t.answers[which] && t.answers[which].text ? t.answers[which] : t.answers[0]);
  const full = ({ question, documents: [d], answers }) => (readsWhole(d, model) ? `${question}\n\nThis is ${d.name}:\n\n${d.text.slice(0, (answers[which] || answers[0]).read)}` : question);
  return turns.flatMap((t, i) => [{ role: "user", content: full(t) }, ...(i < turns.length - 1 ? [{ role: "assistant", content: answerOf(t).text, documents: !!(answerOf(t).way || (answerOf(t).sources || []).length) }] : [])]);
}

const ENDS = { length: "The answer reached its maximum length: ask the model to continue.", repetition: "The model began to repeat itself here, and was stopped. Other words may help." };

// Where an answer comes from, and how sure that is.
function originOf(turn, search) {
  const { way, fit } = search;
  if (!way) return [turn.documents.length && `Nothing in ${namesOf(turn)} answers this clearly: these are the model's own words.`];
  return [search.declined, search.withheld && "Other machines compute this model, so it gets no documents.",
    { passages: fit === "near" ? "Not certain: these passages are the nearest." : "As it stands in the document.",
      written: `${fit === "near" ? "Not certain: the model wrote this from the nearest passages" : "The model wrote this from the passage"}, and can be wrong.`,
      summary: "The model wrote this summary from the whole text, and can be wrong.", computed: "Computed by mycel, without the model." }[way]];
}

const wordsAlone = ({ by, way }) => by === "words" && [undefined, "passages", "written"].includes(way) && "Only words were compared, not their meaning.";

// Other members that compute a part of the model.
const readersOf = (r) => `${r.names.join(", ")} can read this chat: the model is spread over several machines.`;

// What it didn't read, and why it ended.
function endOf(turn, answer, told) {
  const [d] = turn.documents, read = readsWhole(d, answer.model), search = !read && told.search && (d || told.search.way) && told.search;
  return [answer.readers && readersOf(answer.readers), ...(search ? [...originOf(turn, search), wordsAlone(search)] : []), ENDS[told.end], answer.goesOn && "This model doesn't answer questions; it continues your text.",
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
    drawWords(answer);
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
  const answer = turn.answers[which], messages = messagesOf(turns, which);
  const documents = turn.documents.filter((d) => d.id && !readsWhole(d, answer.model)).map((d) => ({ text: d.id, title: d.name }));
  const searched = documents.length ? { documents, answer_by: $("answer-by").value } : { answer_by: "passages" };
  const wish = answer.goesOn ? { verb: "generate", prompt: messages.at(-1).content } : { verb: "chat", messages, ...searched };
  let cut = false;
  const told = await lines("/ask", { ...wish, model: answer.model, repeat_penalty: penaltyOf(answer.model) }, (piece) => {
    if (piece.waiting) say(answer.under, piece.waiting.cause || "Waiting");
    if (piece.error) throw new Refused(piece);
    if (piece.readers) say(answer.under, readersOf(answer.readers = piece.readers));
    if (piece.reading) say(answer.under, `Reading part ${piece.reading.part} of ${piece.reading.parts}`);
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
  const answer = turn.answers[which], [d] = turn.documents, shorten = (to) => {
    if (!readsWhole(d, answer.model)) return false;
    answer.read = Math.floor((answer.read || d.text.length) * to);
    return answer.read > 0;
  };
  for (;;) {
    answer.text = "";
    say(answer.under, d ? `Reading ${namesOf(turn)}` : "Reading the question");
    try {
      const told = await answerOnce(turns, turn, which, signal);
      if (told.end === "length" && told.tokens < SHORT_TOKENS && shorten(0.7)) continue;
      answer.end = endOf(turn, answer, told);
      if (d && told.search) talk.missing = told.search.missing || [];  // this machine's peer has searched
      const nameOf = (file) => (turn.documents.find(({ id }) => id === file) || { name: file }).name, { way, fit } = told.search || {};
      answer.sources = (told.annotations || []).map((s) => ({ file: nameOf(s.filename), page: s.page, row: s.row, heading: s.heading, quote: s.quote }));
      answer.way = way === "passages" && fit === "near" ? "near" : way;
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
      finish(answer);
    }));
  });
  await Promise.all(queues.values());
}

// The talk may be left meanwhile: then it is kept as far as it came.
async function answerTurn(t, turn) {
  if (talk.asking) return;
  const way = new AbortController(), keeper = setInterval(() => keepTalk(t), KEEP_MS);
  for (const answer of turn.answers) Object.assign(answer, { text: "", end: "Interrupted", sources: [], way: undefined });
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
  for (const d of t.left || []) forgetDocument(d.id);  // of the question as it was before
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
  const turn = { question, documents: talk.attached, answers: models.map((model) => ({ model })) };
  trouble("");
  notice("");
  attached(talk.attached.filter((d) => d.id));
  talk.now.turns.push(turn);
  await answerTurn(talk.now, turn);
}
