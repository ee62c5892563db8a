// Saved chats at the side: opened, searched, deleted, and brought back. A chat stays until somebody deletes it, also what
// was half written when the page was closed. If two pages continue one, the second keeps a copy of its own.
const KEEP_MS = 2000, SEARCHED = 300;
const chats = { list: [], texts: new Map(), stamps: new Map(), search: 0, gone: null };

function drawnId() { return [...crypto.getRandomValues(new Uint8Array(8))].map((b) => b.toString(16).padStart(2, "0")).join(""); }

// ---- the list ----

function chatRow(t) {
  const node = el("li"), open = button(t.title, () => openTalk(t.id).then(() => { go("talk", false); showPast(false); $("question").focus(); }, (why) => trouble(why.message)));
  const remove = button(`Delete ${t.title}`, () => forgetTalk(t.id).catch((why) => trouble(why.message)), "trash", true);
  open.className = "quiet chat";
  open.title = t.title;
  remove.className = "quiet";
  if (t.id === talk.now.id) open.setAttribute("aria-current", "true");
  node.append(open, remove);
  return node;
}

function drawChats() {
  const words = $("find").value.toLowerCase().split(/\s+/).filter(Boolean);
  const found = chats.list.filter((t) => words.every((w) => t.title.toLowerCase().includes(w) || (chats.texts.get(t.id) || "").includes(w)));
  $("none-found").hidden = !words.length || found.length > 0;
  renew($("talks"), [found.map((t) => [t.id, t.title]), talk.now.id], () => found.map(chatRow));
}

// Titles at once, then what was said, the newest chats first.
async function findChats() {
  const search = ++chats.search;
  drawChats();
  if ($("find").value.trim()) for (const { id } of chats.list.slice(0, SEARCHED)) {
    if (chats.texts.has(id)) continue;
    const kept = await (await call(`/talks/${id}`)).json();
    if (search !== chats.search) return;
    chats.texts.set(id, (kept.turns || []).flatMap((t) => [t.question, ...t.answers.map((a) => a.text)]).join("\n").toLowerCase());
    drawChats();
  }
}

async function showTalks() {
  const kept = await (await call("/talks")).json(), seen = new Map();
  chats.list = kept.map((t) => {
    seen.set(t.title, (seen.get(t.title) || 0) + 1);
    return { id: t.id, title: seen.get(t.title) > 1 ? `${t.title} (${seen.get(t.title)})` : t.title };
  });
  drawChats();
}

// The list is a drawer where there is no room for it at the side.
function showPast(open) {
  if (open === ($("show-past").getAttribute("aria-expanded") === "true")) return;
  $("past").classList.toggle("open", open);
  $("show-past").setAttribute("aria-expanded", `${open}`);
  for (const id of ["stage", "rooms"]) $(id).inert = open;
  (open ? $("find") : $("show-past")).focus({ preventScroll: true });
}

// ---- kept ----

function show(t) {
  talk.now = t;
  sessionStorage.setItem("talk", t.id);
  drawTalk();
}

async function write(t) {
  if (!t.turns.length || t.forgotten) return;
  const stamp = drawnId(), title = [...t.turns[0].question].slice(0, 60).join("");
  const turns = t.turns.map(({ question, documents, answers }) => ({ question, documents, answers: answers.map(({ model, text, end, read, sources, way }) => ({ model, text, end, read, sources, way })) }));
  for (;;) {
    t.id = t.id || drawnId();
    try {
      await call(`/talks/${t.id}`, "PUT", JSON.stringify({ title, turns, stamp, after: chats.stamps.get(t.id) || "" }));
      break;
    } catch (why) {
      if (!why.told || why.told.error !== "EXISTS") throw why;
      trouble("This chat was continued on another page. Yours was saved as a copy.");
      t.id = "";
    }
  }
  chats.stamps.set(t.id, stamp);
  chats.texts.delete(t.id);
  if (t === talk.now) sessionStorage.setItem("talk", t.id);
}

// One after the other, so that each knows the stamp before it.
function keepTalk(t) {
  talk.keeping = talk.keeping.then(() => write(t)).catch((why) => trouble(why.message));
  return talk.keeping;
}

// Its last documents are attached again, unless another one waits for a question.
async function openTalk(id) {
  if (id && id === talk.now.id && talk.asking) return;  // it is open, with more than was saved
  stopAsking();
  const kept = id ? await (await call(`/talks/${id}`)).json() : {}, turns = turnsOf(kept), last = turns.at(-1);
  const waits = documentWaits();
  if (id) chats.stamps.set(id, kept.stamp || "");
  show({ id, turns });
  if (!waits) attached(last ? last.documents.filter((d) => d.id) : []);
  if (last) chooseModels(last.answers.map((a) => a.model));
  await showTalks();
}

// A deleted chat can be brought back until the next one is deleted.
async function forgetTalk(id) {
  const t = talk.now, open = id === t.id;
  let text = "";
  if (open) {
    t.forgotten = true;
    stopAsking();
    await talk.keeping;
  }
  await forgetDocuments();  // of the one before
  try {
    text = await (await call(`/talks/${id}`)).text();
    await call(`/talks/${id}`, "DELETE");
  } catch (why) {
    t.forgotten = false;
    throw why;
  }
  chats.gone = { id, text };
  if (open && t === talk.now) {
    attached(talk.attached.filter((d) => !names(d.id, t.turns)));
    show({ id: "", turns: [] });
  }
  sessionStorage.setItem("gone", JSON.stringify(chats.gone));
  await showTalks();
  offerUndo();
}

function offerUndo() { notice("Deleted.", button("Undo", () => bringBack().catch((why) => trouble(why.message)))); }

async function bringBack() {
  const { id, text } = chats.gone;
  notice("");
  try {
    await call(`/talks/${id}`, "PUT", JSON.stringify({ ...JSON.parse(text), after: "" }));
  } catch (why) {
    offerUndo();
    throw why;
  }
  chats.gone = null;
  sessionStorage.removeItem("gone");
  await openTalk(id);
  $("question").focus();
}

function newTalk() {
  if ($("model").value) keepModels();
  openTalk("").catch((why) => trouble(why.message));
  go("talk", false);
  showPast(false);
  $("question").focus();
}
