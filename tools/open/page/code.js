// Program text: a head with the language and a button that copies it, and modest colours for what every language has.
const COLOURED = 20000, CODE_WORDS = new Set(("if else elif for while do switch case default break continue return function def fn func class struct enum interface type const let var val mut static public private protected " +
  "new delete import from export package use using namespace include module require try catch except finally throw throws raise with as in is not and or async await yield lambda match where select insert update " +
  "into values create table join on group by order limit then fi done esac end begin void int long float double char bool boolean string true false null none nil undefined self this super extends implements pass").split(" "));
const HASHES = /^(py|python|sh|bash|zsh|shell|console|ruby|rb|yaml|yml|toml|r|perl|make|makefile|dockerfile|conf|ini|elixir)$/i, DASHES = /^(sql|lua|haskell|hs|ada)$/i;

function codePattern(language) {
  const comment = HASHES.test(language) ? "#.*" : DASHES.test(language) ? "--.*" : "//.*|/\\*[^]*?(?:\\*/|$)|<!--[^]*?(?:-->|$)";
  return new RegExp(`(${comment})|("""[^]*?(?:"""|$)|"(?:[^"\\\\\\n]|\\\\.)*"?|'(?:[^'\\\\\\n]|\\\\.)*'|\`(?:[^\`\\\\]|\\\\.)*\`?)|(\\b\\d[\\w.]*)|([A-Za-z_]\\w*)`, "g");
}

function colour(into, text, language) {
  let end = 0;
  for (const m of text.slice(0, COLOURED).matchAll(codePattern(language))) {
    const kind = m[1] ? "comment" : m[2] ? "literal" : m[3] ? "literal" : CODE_WORDS.has(m[4].toLowerCase()) ? "word" : "";
    if (!kind) continue;
    into.append(text.slice(end, m.index), el("span", m[0], kind));
    end = m.index + m[0].length;
  }
  into.append(text.slice(end));
  return into;
}

// The button says for a moment how it went.
function copyBy(node, text) {
  const said = (words) => { say(node, words); setTimeout(() => say(node, "Copy"), 2000); };
  navigator.clipboard.writeText(text).then(() => said("Copied"), () => said("The browser doesn't allow it"));
}

function codeBlock(text, language) {
  const node = el("div", null, "program"), head = el("div", null, "program-head"), pre = el("pre"), copy = el("button", "Copy");
  copy.type = "button";
  copy.addEventListener("click", () => copyBy(copy, text));
  pre.tabIndex = 0;
  pre.append(colour(el("code"), text, language));
  head.append(el("span", language || "text"), copy);
  node.append(head, pre);
  return node;
}
