// Pictures of one piece of work: its parts by host on a time line, and the tree of its partial aggregates. Pure.
const BRANCHES = 8;

function duration(ms) {
  const [size, unit] = ms < 1000 ? [1, "ms"] : ms < 120000 ? [1000, "s"] : ms < 7200000 ? [60000, "min"] : [3600000, "h"];
  return `${Number((ms / size).toPrecision(3))} ${unit}`;
}

// Puts each bar into the first row that is free at its beginning, so a host has as many rows as it ran parts at a time.
function packed(bars) {
  const ends = [];
  const placed = bars.toSorted((a, b) => a.at_ms - b.at_ms).map((bar) => {
    const free = ends.findIndex((end) => end <= bar.at_ms), row = free < 0 ? ends.length : free;
    ends[row] = bar.at_ms + bar.took_ms;
    return { ...bar, row };
  });
  return [placed, Math.max(1, ends.length)];
}

function hostTrack(host, span, [unit, counted]) {
  const [bars, rows] = packed(host.bars), percent = (part) => `${(100 * part).toFixed(3)}%`;
  const track = mark("svg", { role: "img", "aria-label": `${host.peer}: ${host.parts} ${counted}`, class: rows > 1 ? "deep" : "" });
  for (const bar of bars) {
    const shape = mark("rect", { x: percent(bar.at_ms / span), width: percent(Math.max(bar.took_ms / span, 0.003)), y: percent(bar.row / rows), height: percent(1 / rows), class: bar.state });
    shape.append(mark("title", {}, `${bar.part === null ? "several parts" : `${unit} ${bar.part + 1}`}: ${duration(bar.took_ms)}, ${bar.state}`));
    track.append(shape);
  }
  return track;
}

// `words`: for a bar, and for what is counted beside a host.
function timeline({ hosts, span_ms: span }, words) {
  if (!hosts.length) return [el("p", "Nothing has run yet.", "dim")];
  const node = el("div", null, hosts.length > 12 ? "tracks many" : "tracks"), axis = el("div", null, "axis dim");
  for (const host of hosts.toSorted((a, b) => byName(a.peer, b.peer))) node.append(el("bdi", host.peer), hostTrack(host, span || 1, words), el("span", `${host.parts}`, "dim"));
  axis.append(...[0, 0.5, 1].map((part) => el("span", part ? duration(part * span) : "0")));
  node.prepend(el("span"), axis, el("span", words[1], "dim"));
  return [node];
}

// Members that pass sums on are always drawn; of many that only send their own, the first few.
function branch(name, id, sent, flows, seen) {
  const node = el("li"), list = el("ul"), from = flows.filter((f) => f.to_id === id && !seen.has(f.from_id));
  from.forEach((f) => seen.add(f.from_id));
  const passesOn = (f) => flows.some((g) => g.to_id === f.from_id), ordered = from.toSorted((a, b) => passesOn(b) - passesOn(a) || byName(a.from, b.from));
  const drawn = ordered.filter((f, i) => passesOn(f) || i < BRANCHES), rest = ordered.slice(drawn.length), size = (all) => bytes(all.reduce((n, f) => n + f.bytes, 0));
  node.append(el("bdi", name), el("span", [sent && ` sends ${bytes(sent.bytes)}`, from.length && ` gets ${size(from)}`].filter(Boolean).join(","), "dim"));
  list.append(...drawn.map((f) => branch(f.from, f.from_id, f, flows, seen)), ...(rest.length ? [el("li", `${rest.length} more send ${size(rest)}`, "dim")] : []));
  if (from.length) node.append(list);
  return node;
}

function aggregateTree(flows) {
  const roots = new Map(flows.filter((f) => !flows.some((g) => g.from_id === f.to_id)).map((f) => [f.to_id, f.to]));
  return [...roots].map(([id, name]) => branch(name, id, null, flows, new Set([id])));
}
