// Documents that questions are about. This machine's peer keeps their texts for itself (`mycel data add --private`) and
// finds the passages that answer; a short plain text can also be read by the model as a whole. A document belongs to the chats
// that name it, and goes with the last one: the page's server refuses to remove it earlier.
const CONTEXT_BYTES = 64000;

function chipOf({ id, name }, state) {
  const node = el("li"), remove = button(`Remove ${name}`, () => detach(id), "close", true);
  remove.className = "quiet";
  node.append(icon("book"), el("bdi", state ? `${name}: ${state}` : name), remove);
  return node;
}

function drawAttached() {
  const chips = [...talk.attached.map((d) => [d]), ...[...talk.reading.values()].map((d) => [d, d.state])];
  renew($("attached"), chips.map(([d, state]) => [d.id, d.name, state]), () => chips.map((chip) => chipOf(...chip)));
  $("documents").hidden = !chips.length;
}

// Without the text that a model has read as a whole. Chats of mycel 0.3 have documents that are nothing else.
function attached(documents) {
  talk.attached = documents.map((d) => (d.id ? { name: d.name, id: d.id, bytes: d.bytes } : d));
  drawAttached();
}

// Plain text, or null.
async function plainText(file) {
  const data = new Uint8Array(await file.slice(0, CONTEXT_BYTES).arrayBuffer()), cut = file.size > data.length;
  try {
    return data.includes(0) ? null : { text: new TextDecoder("utf-8", { fatal: !cut }).decode(data, { stream: cut }), bytes: file.size, cut };
  } catch {
    return null;
  }
}

// True once it is attached, in place of one with its name. It can be taken away while it is read.
async function attach(file, id) {
  const said = (state) => {
    if (talk.reading.has(id)) talk.reading.set(id, { id, name: file.name, state });
    drawAttached();
  };
  if (!talk.reading.has(id)) return false;
  said("reading");
  const text = await plainText(file), dropped = await upload(file, (part) => said(`${Math.round(100 * part)}%`));
  said("reading");
  await run("keep", { file: dropped, name: id });
  if (!talk.reading.delete(id)) {
    forgetDocument(id);
    return false;
  }
  const before = talk.attached.filter((d) => d.name === file.name || !d.id);
  if (text) talk.texts.set(id, text);
  attached([...talk.attached.filter((d) => !before.includes(d)), { name: file.name, id, bytes: file.size }]);
  for (const d of before) forgetDocument(d.id);
  return true;
}

// One after the other; a question waits for them. `faults`: what is wrong with other files that were dropped with them.
function attachSoon(files, faults = []) {
  trouble(faults.join(" "));
  for (const file of files) {
    const id = `chat-${drawnId()}`, refused = (why) => {
      talk.reading.delete(id);
      drawAttached();
      faults.push(`${file.name}: ${why.message.split(`/${file.name}: `).at(-1).replace(/\.?$/, ".")}`);
      trouble(faults.join(" "));
      return false;
    };
    const attaching = Promise.resolve(talk.attaching || true).then(async (good) => {
      const own = await attach(file, id).catch(refused);
      if (talk.attaching === attaching) talk.attaching = null;
      return good && own;
    });
    talk.reading.set(id, { id, name: file.name, state: "waiting" });
    talk.attaching = attaching;
  }
  drawAttached();
  $("question").focus();
}

function detach(id) {
  talk.reading.delete(id);
  attached(talk.attached.filter((d) => d.id !== id));
  forgetDocument(id);
  $("question").focus();
}

// Files that are dropped anywhere: texts to train on in that room, and else documents of the chat.
async function takeDropped({ files, items }) {
  const folders = [...items].map((item) => item.webkitGetAsEntry()).filter((entry) => entry && entry.isDirectory).map((entry) => entry.name);
  const taken = [...files].filter((file) => !folders.includes(file.name) && !/\.gguf$/i.test(file.name));
  const faults = [...files].filter((file) => !taken.includes(file))
    .map(({ name }) => (folders.includes(name) ? `${name} is a folder: open it, and drop its files.` : `${name} is a model: add it under Models.`));
  if (now.room === "teach") {
    trouble(faults.join(" "));
    for (const file of taken) await takeText(file);
    return;
  }
  if (taken.length && now.room !== "talk") go("talk");
  attachSoon(taken, faults);
}

// Without them only a question's words are compared, or its meaning less well.
async function fetchSearchModels() {
  const question = "With small helper models, questions in other words find their answers, too. Download them once from Hugging Face (up to 970 MB)?";
  if (!await sure(question, "Download")) return;
  for (const model of talk.missing) if (!await begin("fetch", { model })) return;
  talk.missing = [];
  if (!talk.asking) drawTalk();
  $("question").focus({ preventScroll: true });
}

const names = (id, turns) => turns.some((t) => t.documents.some((d) => d.id === id));

// The questions of a saved chat. Up to mycel 1.0 each had one document at most.
const turnsOf = (kept) => (kept.turns || []).map(({ document, ...t }) => ({ documents: document ? [document] : [], ...t }));

// Whether one was attached that no question of this chat is about yet.
const documentWaits = () => talk.reading.size || talk.attached.some((d) => !names(d.id, talk.now.turns));

// Unless this page still needs it: here, or for a chat that can be brought back.
async function forgetDocument(id, leaving = false) {
  if (!id || names(id, [...talk.now.turns, { documents: talk.attached }]) || (chats.gone && names(id, turnsOf(JSON.parse(chats.gone.text))))) return;
  talk.texts.delete(id);
  await call("/do", "POST", JSON.stringify({ act: "unkeep", name: id }), undefined, leaving).catch(() => {});
}

// Those of a chat that was deleted go with it, once it can't be brought back.
function forgetDocuments(leaving = false) {
  const gone = chats.gone || JSON.parse(sessionStorage.getItem("gone"));  // what the page before a reload may not have managed
  chats.gone = null;
  if (!leaving) sessionStorage.removeItem("gone");
  if (!gone) return Promise.resolve();
  const ids = new Set(turnsOf(JSON.parse(gone.text)).flatMap((t) => t.documents.map((d) => d.id)));
  return Promise.all([...ids].map((id) => forgetDocument(id, leaving)));
}
