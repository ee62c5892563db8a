// The members' load and the picture of their hardware. The daemon asks the members for both, so they are fetched only
// while they are on the screen, and less often in a large mesh.
const LOAD_MS = 2000, LOAD_ROWS = 128, HARDWARE_MS = 5000, HARDWARE_PEER_MS = 200;

// 0 to 1; null if the member tells none.
function share(load, used, all) { return load && load[all] > 0 ? Math.min(1, Math.max(0, load[used] / load[all])) : null; }
function diskShare(load) { const left = share(load, "disk_free_bytes", "disk_bytes"); return left === null ? null : 1 - left; }

function showMeter(cell, part, otherwise) {
  const text = part === null ? otherwise : `${Math.round(100 * part)} %`;
  if (cell.textContent === text) return;
  const meter = el("span", text, part === null ? "dim" : `meter${part >= 0.9 ? " full" : ""}`);
  if (part !== null) meter.style.setProperty("--part", `${100 * part}%`);
  cell.replaceChildren(meter);
}

function countHosts(list) { return new Set(list.map((item) => item.host_id).filter(Boolean)).size; }

function gpuRow(gpu) {
  const row = el("tr"), host = el("th"), device = el("td", gpu.device), busy = el("td", null, "number"), users = el("td");
  const known = (value, format) => (value === null ? "–" : format(value));
  host.scope = "row";
  host.append(named(gpu.host));
  device.append(el("p", gpu.model, "dim"));
  showMeter(busy, gpu.utilisation, "–");
  users.dataset.gpu = gpu.state;
  users.append(...gpu.used_by.map((text) => el("p", text)));
  const memory = el("td", known(gpu.used_bytes, bytes), "number");
  memory.append(el("p", `of ${known(gpu.total_bytes, bytes)}`, "dim"));
  const heat = el("td", known(gpu.temperature_celsius, (degrees) => `${degrees} °C`), "number");
  heat.append(el("p", known(gpu.power_watts, (watts) => `${Math.round(watts)} W`), "dim"));
  row.append(host, device, users, memory, busy, heat);
  return row;
}

function showGpus(gpus) {
  const free = gpus.filter((gpu) => gpu.state === "free").length;
  $("gpus").hidden = gpus.length === 0;
  say($("gpu-count"), `${count(free)} of ${count(gpus.length)} free, on ${plural(countHosts(gpus), "host")}`);
  $("gpu-rows").replaceChildren(...gpus.map(gpuRow));
}

function takeLoad(load) {
  const of = (part, whole) => (part === null ? "–" : `${Math.round(100 * part)} % of ${whole}`);
  const others = load.private ? `, ${count(load.private)} private` : "";
  const hosts = countHosts(now.peers);
  now.load = new Map(load.rows.map((row) => [row.id, row]));
  facts($("totals"), [["CPUs", of(share(load, "cpus_busy", "cpus"), count(load.cpus))],
    ["memory", of(share(load, "memory_used_bytes", "memory_bytes"), bytes(load.memory_bytes))],
    ["GPUs", of(share(load, "gpus_utilised", "gpu_count"), count(load.gpu_count))],
    [hosts === 1 ? "host" : "hosts", count(hosts)],
    [`answered${others}`, `${count(load.answered)} of ${count(load.members)}`]]);
  showPeers();
  showGpus(load.gpu_rows);
}

// The shapes of `mycel map --hw` (node/look/http_layout.c).
function takeHardware({ picture }) {
  if (!picture) return;
  const { width, height } = picture, svg = svgNew("svg", { viewBox: `0 0 ${width} ${height}`, width, height });
  for (const [kind, paint, x, y, a, b, c] of picture.shapes) {
    const attributes = { rect: { x, y, width: a, height: b, rx: c }, circle: { cx: x, cy: y, r: a }, text: { x, y } }[kind];
    const shape = svgNew(kind, attributes, kind === "text" && b ? `${paint} b` : paint);
    if (kind === "text") shape.textContent = a;
    svg.append(shape);
  }
  $("hardware-view").replaceChildren(svg);
}

// Fetches `path` while the page is connected and `node` is in sight.
function poll(node, path, restMs, taken) {
  let seen = false, asking = false, timer = 0;
  const ask = async () => {
    if (asking) return;
    clearTimeout(timer);
    const wanted = seen && stream && stream.readyState === EventSource.OPEN && node.checkVisibility?.() !== false;
    asking = true;
    try {
      const answer = wanted && await fetch(path);
      if (answer && answer.ok) taken(await answer.json());
    } catch (e) { /* the stream will say that the daemon is gone */ }
    asking = false;
    timer = setTimeout(ask, wanted ? restMs() : 500);
  };
  new IntersectionObserver((changes) => { seen = changes.at(-1).isIntersecting; }).observe(node);
  ask();
}

function watchLoad() {
  poll($("peers"), "/api/v1/load", () => LOAD_MS * Math.max(1, now.peers.length / LOAD_ROWS), takeLoad);
  poll($("hardware-view"), "/api/v1/hw", () => Math.max(HARDWARE_MS, now.peers.length * HARDWARE_PEER_MS), takeHardware);
}
