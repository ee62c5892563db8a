// Texts to train on, read by `mycel data show`. One can change which columns ask and answer, and whose messages are
// learned. What was read then lies in a file of its own, which the training and questions get.
const texts = { files: [], rows: new Map() };
const NO_COLUMNS = "Choose the columns that hold the questions and the answers.";

function saidOf(read) { return read.replace(/^1 file, /, "").replace(/ \(--question and --answer choose others\)/, "").replace(/1 table read as plain text: .*? 'answer'/, "read as plain text, unless you choose columns"); }

// Over a reload, too: the files lie with the page's server.
function keepTexts(files) {
  texts.files = files;
  sessionStorage.setItem("texts", JSON.stringify(files));
  renew($("read"), files.map((t) => t.id), () => files.map(drawText));
  for (const id of ["try", "lesson"]) $(id).hidden = !files.length;
  $("try-answer").replaceChildren();
}

// ---- one text ----

function drawExample(e) {
  const node = el("li");
  for (const m of e.messages || [{ content: e.text }]) {
    const line = el("p", m.content, m.role === "assistant" ? "learned" : "");
    if (m.role === "assistant") line.prepend(el("span", "Answer: ", "hidden"));
    node.append(line);
  }
  return node;
}

// What can be chosen: `first` stands for nothing chosen yet.
function choiceOf(t, label, key, values, chosen, first) {
  const node = el("label", `${label} `), select = node.appendChild(el("select"));
  select.append(...(chosen ? [] : [new Option(first, "")]), ...values.map(([value, text]) => new Option(text, value)));
  select.value = chosen || "";
  select.dataset.key = key;
  select.addEventListener("change", () => chooseIn(t, { ...t.choice, [key]: select.value }));
  return node;
}

function choicesOf(t) {
  const word = (index) => (index === null ? "" : t.columns[index].word);
  if (t.speakers) return [choiceOf(t, "Learn the messages of", "speaker", t.speakers.map((s) => [s.name, `${s.name} (${s.messages})`]), t.choice.speaker, "choose")];
  if (!t.columns || t.columns.length < 2) return [];
  const columns = t.columns.map((c) => [c.word, c.name ? c.name : `column ${c.word}`]);
  return [choiceOf(t, "Questions in", "question", columns, word(t.question), "no column"), choiceOf(t, "Answers in", "answer", columns, word(t.answer), "no column")];
}

function fillText(node, t) {
  const head = el("div", null, "head"), remove = button("Remove", () => removeText(t), "close", "only"), choices = el("div", null, "bar"), examples = el("ul", null, "examples");
  remove.className = "quiet";
  remove.setAttribute("aria-label", `Remove ${t.name}`);
  head.append(icon("book"), el("bdi", t.name), remove);
  choices.append(...choicesOf(t));
  examples.append(...(t.examples || []).slice(0, 2).map(drawExample));
  node.replaceChildren(head, el("p", t.why || t.said, t.why ? "wrong" : "dim"), ...(choices.children.length ? [choices] : []), ...(t.examples ? [examples] : []));
}

function drawText(t) {
  const node = el("li");
  texts.rows.set(t.id, node);
  fillText(node, t);
  return node;
}

function removeText(t) {
  texts.rows.delete(t.id);
  keepTexts(texts.files.filter((other) => other.id !== t.id));
  $("texts").focus();
}

// Of a chat between people one must be learned: whoever wrote most, until somebody else is chosen.
async function readText(t, choice) {
  const own = Object.keys(choice).length ? await upload(new File([], t.name)) : "";
  try {
    const { read, examples, columns, question, answer, speakers } = await run("read", { file: t.id, ...choice, ...(own ? { output: own } : {}) });
    return { ...t, used: own || t.id, said: saidOf(read), why: "", examples, columns, question, answer, speakers, choice };
  } catch (why) {
    const { columns, question, answer, speakers } = why.told || {};
    if (speakers && !choice.speaker) return readText(t, { ...choice, speaker: speakers[0].name });
    if (!columns || columns.length < 2) throw why;
    return { ...t, used: "", why: NO_COLUMNS, examples: null, columns, question, answer, speakers, choice };
  }
}

// The one who chose stays at what was chosen.
async function chooseIn(t, choice) {
  const node = texts.rows.get(t.id), key = document.activeElement.dataset.key, wish = Object.fromEntries(Object.entries(choice).filter(([, value]) => value));
  for (const select of node.querySelectorAll("select")) select.disabled = true;  // a second choice would forget this one
  try {
    const read = await readText(t, wish);
    fillText(node, read);
    texts.files = texts.files.map((other) => (other.id === t.id ? read : other));
    sessionStorage.setItem("texts", JSON.stringify(texts.files));
    trouble("");
  } catch (why) {
    fillText(node, t);
    trouble(why.message.split(`/${t.name}: `).at(-1));
  }
  const again = node.querySelector(`[data-key=${key}]`);
  if (again) again.focus();
}

// ---- dropped ----

function refuseText(row, name, why) {
  const close = button("Close", () => { row.remove(); $("texts").focus(); }, "close", "only");
  close.className = "quiet";
  row.className = "wrong";
  row.replaceChildren(el("strong", name), ` ${why.split(`/${name}: `).at(-1)} `, close);  // without where it lies
}

async function takeText(file) {
  const row = $("reading").appendChild(el("p", `${file.name} is being read`));
  try {
    const id = await upload(file, (part) => say(row, `${file.name} is being copied: ${Math.round(100 * part)}%`));
    const read = await readText({ id, name: file.name }, {});
    keepTexts([...texts.files, read]);
    row.remove();
  } catch (why) {
    refuseText(row, file.name, why.message);
  }
}

// ---- asked ----

// A model's own words say nothing about the texts, so they aren't shown.
async function askTexts() {
  const files = texts.files.map((t) => t.used).filter(Boolean), question = $("try-question").value.trim(), node = $("try-answer");
  if (!question || !files.length) return;
  if (!now.writer) {  // the peer searches for a model's answer
    node.replaceChildren(el("p", "Download a model first, below.", "wrong"));
    document.querySelector("#no-pupil button").focus();
    return;
  }
  let found = "";
  node.replaceChildren(el("p", "Searching your texts", "dim"));
  try {
    const { search } = await run("find", { with: files, question, model: now.writer }, (note, told) => { if (told && told.text) found += told.text; });
    const sources = (search || {}).sources || [], nothing = !search || search.fit === "none";
    const from = [...new Set(sources.map((s) => (s.heading ? `${s.document}: ${s.heading}` : `${s.document}, row ${s.row}`)))];
    node.replaceChildren(el("p", nothing ? (search && search.by === "words" ? "No passage has these words." : "No passage seems to be about that.") : found, nothing ? "dim" : "found"), ...(nothing ? [] : [el("p", `From ${from.join("; ")}`, "dim")]));
  } catch (why) {
    node.replaceChildren(el("p", why.message, "wrong"));
  }
}

submits("try", askTexts);
