// Markdown as models write it, made into elements: whatever the text says, it never becomes markup. A text is cut into
// blocks; while it grows only those that changed are made anew.
function el(name, text, className) {
  const node = document.createElement(name);
  if (text !== undefined && text !== null) node.textContent = text;
  if (className) node.className = className;
  return node;
}

const FENCE = /^ {0,3}(```+|~~~+)\s*([^\s`]*)/, ITEM = /^( *)([-*+]|\d{1,9}[.)]) +(.*)$/, HEAD = /^(#{1,6}) +(.*?) *#*$/;
const FORMULA = /^\s*(\$\$|\\\[)([^]*)$/;
const RULE = /^ {0,3}([-*_])( *\1){2,} *$/, QUOTE = /^ {0,3}> ?(.*)$/, BARS = /^ *\|?( *:?-+:? *\|)+ *(:?-+:? *)?$/;

function blocks(text) {
  const all = [], lines = text.split("\n");
  let open = null; // lines of a block that may go on
  const add = (kind, line) => {
    if (!open || open.kind !== kind) all.push(open = { kind, lines: [] });
    open.lines.push(line);
  };
  for (let i = 0; i < lines.length; i++) {
    const line = lines[i], fence = line.match(FENCE);
    if (fence) {
      all.push({ kind: "code", language: fence[2].slice(0, 20), lines: [] });
      const code = all.at(-1).lines;
      for (i++; i < lines.length && !(lines[i].trim().startsWith(fence[1]) && !lines[i].trim().replaceAll(fence[1][0], "")); i++) code.push(lines[i]);
      open = null;
    } else if (FORMULA.test(line)) {
      const [, begun, rest] = line.match(FORMULA), close = begun === "$$" ? "$$" : "\\]", inner = [rest];
      while (!inner.at(-1).includes(close) && i + 1 < lines.length && lines[i + 1].trim()) inner.push(lines[++i]);
      const [inside, ...after] = inner.join("\n").split(close);
      all.push({ kind: "formula", lines: [inside] });
      open = null;
      if (after.join(close).trim()) add("text", after.join(close).trim());
    } else if (!line.trim()) {
      if (open && open.kind !== "list") open = null;
    } else if (HEAD.test(line) || RULE.test(line)) {
      all.push({ kind: HEAD.test(line) ? "head" : "rule", lines: [line] });
      open = null;
    } else if (QUOTE.test(line)) add("quote", line.match(QUOTE)[1]);
    else if (ITEM.test(line) || (open && open.kind === "list" && line.startsWith("  "))) add("list", line);
    else if (line.includes("|") && (BARS.test(lines[i + 1] || "") || (open && open.kind === "table"))) add("table", line);
    else add("text", line);
  }
  return all;
}

// `code`, **strong**, *stressed*, ~~struck~~, formulas, signs behind a backslash, [text](https://..), pictures, which become
// links, and addresses.
const INLINE = new RegExp([
  /(`+)([^`](?:.*?[^`])??)\1(?!`)/, /\*\*(?=\S)(.+?)\*\*/, /(?<![\w*])[*_](?=\S)([^*_]*[^*_\s])[*_](?!\w)/, /~~(?=\S)(.+?)~~/,
  /\$\$(.+?)\$\$|\\\((.+?)\\\)|\\\[(.+?)\\\]|(?<![\w$\\])\$(?=[^\s$])([^$\n]*?[^\s$\\])\$(?![\d\w])/,
  /\\([!-/:-@[-`{-~])/,
  /!?\[([^\]]*)\]\((https?:\/\/[^\s)]+)\)/, /(https?:\/\/[^\s<>"')\]]*[^\s<>"')\].,;:!?])/,
].map((r) => r.source).join("|"), "s");

// A link shows where it leads, whatever its text says.
function link(text, address) {
  const a = el("a", text || "picture");
  let host = "";
  try { host = new URL(address).host; } catch { return el("span", `${text} ${address}`); }
  if (text !== address) a.append(el("span", ` ${host}`, "host"));
  a.href = address;
  a.rel = "noopener noreferrer";
  a.target = "_blank";
  return a;
}

function inline(into, text, depth = 0) {
  for (let m; depth < 8 && (m = text.match(INLINE));) {
    const [all, , code, strong, stressed, struck, own, round, square, dollars, sign, label, address, plain] = m;
    into.append(text.slice(0, m.index));
    if (code !== undefined) into.append(el("code", code));
    else if (own || round || square || dollars) into.append(formula(own || round || square || dollars, false));
    else if (sign) into.append(sign);
    else if (address || plain) into.append(link(address ? label : plain, address || plain));
    else inline(into.appendChild(el(strong ? "strong" : stressed ? "em" : "s")), strong || stressed || struck, depth + 1);
    text = text.slice(m.index + all.length);
  }
  into.append(text);
  return into;
}

function list(lines) {
  const first = lines[0].match(ITEM), depth = first[1].length, numbered = /\d/.test(first[2]);
  const node = el(numbered ? "ol" : "ul");
  if (numbered) node.start = parseInt(first[2], 10);
  for (let i = 0; i < lines.length;) {
    const item = lines[i].match(ITEM), inside = [];
    for (i++; i < lines.length && !(ITEM.test(lines[i]) && lines[i].match(ITEM)[1].length <= depth); i++) inside.push(lines[i]);
    const below = inside.findIndex((line) => ITEM.test(line)), text = below < 0 ? inside : inside.slice(0, below);
    const li = inline(el("li"), [item ? item[3] : lines[i - 1], ...text.map((line) => line.trim())].join("\n"));
    if (below >= 0) li.append(list(inside.slice(below)));
    node.append(li);
  }
  return node;
}

function table(lines) {
  const cells = (line) => line.trim().replace(/^\||\|$/g, "").split("|"), node = el("table"), frame = el("div", null, "wide-table");
  lines.forEach((line, i) => {
    if (i === 1) return;
    const row = node.appendChild(el("tr"));
    cells(line).forEach((cell) => row.append(inline(el(i ? "td" : "th"), cell.trim())));
  });
  frame.tabIndex = 0;
  frame.append(node);
  return frame;
}

function blockOf({ kind, lines, language }) {
  if (kind === "code") return codeBlock(lines.join("\n"), language);
  if (kind === "formula") {
    const frame = el("div", null, "wide-table");
    frame.append(formula(lines[0], true));
    frame.tabIndex = 0;
    return frame;
  }
  if (kind === "head") {
    const [, marks, text] = lines[0].match(HEAD);
    return inline(el(`h${Math.min(marks.length + 2, 6)}`), text);
  }
  if (kind === "rule") return el("hr");
  if (kind === "quote") return inline(el("blockquote"), lines.join("\n"));
  if (kind === "list") return list(lines);
  if (kind === "table" && lines.length > 1) return table(lines);
  return inline(el("p"), lines.join("\n"));
}

function render(into, text) {
  const all = blocks(text);
  all.forEach((block, i) => {
    const source = JSON.stringify(block), there = into.children[i];
    if (there && there.source === source) return;
    const node = blockOf(block);
    node.source = source;
    if (there) there.replaceWith(node);
    else into.append(node);
  });
  while (into.children.length > all.length) into.lastChild.remove();
}
