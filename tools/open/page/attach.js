// Documents that questions are about. This machine's peer keeps their texts for itself (`mycel data add --private`) and
// finds the passages that answer; a short plain text can also be read by the model as a whole. A document belongs to the chats
// that name it, and goes with the last one: the page's server refuses to remove it earlier.
const CONTEXT_BYTES = 64000;

function attached(document) {
  talk.attached = document && document.id ? { name: document.name, id: document.id, bytes: document.bytes } : document;
  talk.reading = "";
  say($("attached"), document ? document.name : "");
  $("document").hidden = !document;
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

// True once it is attached, in place of the one before. It can be taken away while it is read.
async function attach(file) {
  const id = `chat-${drawnId()}`, text = await plainText(file), before = talk.attached;
  const said = (what) => {
    if (talk.reading !== id) return;
    say($("attached"), `${file.name}: ${what}`);
    $("document").hidden = false;
  };
  talk.reading = id;
  trouble("");
  said("reading");
  try {
    const dropped = await upload(file, (part) => said(`${Math.round(100 * part)}%`));
    said("reading");
    await run("keep", { file: dropped, name: id });
    if (talk.reading !== id) {
      forgetDocument(id);
      return false;
    }
    if (text) talk.texts.set(id, text);
    attached({ name: file.name, id, bytes: file.size });
    if (before) forgetDocument(before.id);
    $("question").focus();
    return true;
  } catch (why) {
    if (talk.reading === id) attached(before);
    trouble(`${file.name}: ${why.message.split(`/${file.name}: `).at(-1)}`);
  }
  $("question").focus();
  return false;
}

// One after the other; a question waits for them.
function attachSoon(file) {
  const attaching = Promise.resolve(talk.attaching).then(() => attach(file)).catch((why) => trouble(why.message)).then((good) => {
    if (talk.attaching === attaching) talk.attaching = null;
    return good;
  });
  talk.attaching = attaching;
}

function detach() {
  const { id } = talk.attached || {};
  attached(null);
  forgetDocument(id);
  $("question").focus();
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

const names = (id, turns) => turns.some((t) => t.document && t.document.id === id);

// Whether one was attached that no question of this chat is about yet.
const documentWaits = () => talk.reading || (talk.attached && !names(talk.attached.id, talk.now.turns));

// Unless this page still needs it: here, or for a chat that can be brought back.
async function forgetDocument(id, leaving = false) {
  if (!id || names(id, [...talk.now.turns, { document: talk.attached }]) || (chats.gone && names(id, JSON.parse(chats.gone.text).turns))) return;
  talk.texts.delete(id);
  await call("/do", "POST", JSON.stringify({ act: "unkeep", name: id }), undefined, leaving).catch(() => {});
}

// Those of a chat that was deleted go with it, once it can't be brought back.
function forgetDocuments(leaving = false) {
  const gone = chats.gone || JSON.parse(sessionStorage.getItem("gone"));  // what the page before a reload may not have managed
  chats.gone = null;
  if (!leaving) sessionStorage.removeItem("gone");
  if (!gone) return Promise.resolve();
  const ids = new Set(JSON.parse(gone.text).turns.map((t) => t.document && t.document.id).filter(Boolean));
  return Promise.all([...ids].map((id) => forgetDocument(id, leaving)));
}
