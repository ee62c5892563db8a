// The GPUs' week on the screen Machines: a time line for each GPU of a cluster, from `mycel job usage`. Names are strangers' texts.
const WEEK_AGAIN_MS = 60000, PERSON_COLOURS = 6, DAY_MS = 86400000;
const week = { at: 0, usage: null };

// The peers of one host share its GPUs' tracks. A GPU without jobs has an empty one.
function weekTracks(usage, gpus) {
  const tracks = new Map(gpus.map((gpu) => [`${gpu.host_id} ${gpu.device}`, { name: `${gpu.host} ${gpu.device}`, spans: [] }]));
  const silent = new Set(usage.unanswered.map(({ id }) => id));
  for (const gpu of gpus.filter((row) => silent.has(row.told_by))) tracks.delete(`${gpu.host_id} ${gpu.device}`);
  for (const gpu of usage.gpus) {
    const key = `${gpu.host_id || gpu.id} ${gpu.device}`, track = tracks.get(key) || { name: `${gpu.peer} ${gpu.device}`, spans: [] };
    tracks.set(key, { ...track, spans: [...track.spans, ...gpu.spans] });
  }
  return [...tracks.values()].sort((a, b) => byName(a.name, b.name));
}

function spanText(span) {
  const when = (time) => new Date(time).toLocaleString([], { weekday: "short", hour: "2-digit", minute: "2-digit" });
  const facts = [span.title, span.runs > 1 && `${span.runs} runs`, `${when(span.started)} to ${when(span.ended)}`,
    span.utilisation !== null && `${Math.round(100 * span.utilisation)}% busy`];
  return `${span.by || "several people"}: ${facts.filter(Boolean).join(", ")}`;
}

// The local midnights within the week.
function midnights(since, until) {
  const all = [];
  for (const day = new Date(since); day.setHours(24, 0, 0, 0) < until;) all.push(day.getTime());
  return all;
}

function weekTrack({ name, spans }, scale, colourOf) {
  const people = [...new Set(spans.map((span) => span.by || "several people"))];
  const track = mark("svg", { role: "img", "aria-label": `${name}: ${people.length ? `used by ${inWords(people)}` : "no jobs"}` });
  for (const day of scale.days) track.append(mark("line", { x1: scale.percent(day), x2: scale.percent(day), y1: 0, y2: "100%" }));
  for (const span of spans) {
    const least = (scale.until - scale.since) / 250, start = Math.min(Date.parse(span.started), scale.until - least);
    const width = scale.percent(scale.since + Math.max(Date.parse(span.ended) - start, least));
    const shape = track.appendChild(mark("rect", { x: scale.percent(start), width, y: 0, height: "100%", class: colourOf(span.by) }));
    shape.append(mark("title", {}, spanText(span)));
  }
  return track;
}

function weekAxis(scale) {
  const axis = mark("svg", { class: "days", "aria-hidden": "true" });
  for (const day of scale.days.filter((time) => time + DAY_MS / 2 < scale.until)) {
    axis.append(mark("text", { x: scale.percent(day), y: "75%" }, new Date(day).toLocaleDateString([], { weekday: "short" })));
  }
  return axis;
}

// The people with the most GPU time have a colour each.
function drawWeek(usage, tracks) {
  const since = Date.parse(usage.since), until = Date.parse(usage.until), node = el("div", null, "tracks"), legend = el("ul", null, "people");
  const scale = { since, until, days: midnights(since, until), percent: (time) => `${(100 * (time - since) / (until - since)).toFixed(3)}%` };
  const people = usage.people.filter((p) => p.gpu_seconds).toSorted((a, b) => b.gpu_seconds - a.gpu_seconds);
  const coloured = people.slice(0, PERSON_COLOURS).map((p) => p.by), colourOf = (name) => `person-${coloured.indexOf(name) + 1}`;
  node.append(el("span"), weekAxis(scale));
  for (const track of tracks) node.append(el("bdi", track.name), weekTrack(track, scale, colourOf));
  for (const p of people) legend.appendChild(el("li", null, colourOf(p.by))).append(el("bdi", p.by), el("span", ` ${(p.gpu_seconds / 3600).toFixed(1)} GPU-hours`, "dim"));
  if (tracks.some(({ spans }) => spans.some((span) => !span.by))) legend.append(el("li", "several people", "person-0"));
  return [node, legend];
}

function renewWeek(gpus) {
  const { usage } = week, tracks = usage ? weekTracks(usage, gpus) : [];
  $("week").hidden = !tracks.length && !usage?.unanswered.length;
  if (!usage) return;
  renew($("week-tracks"), [usage.until, tracks.map(({ name }) => name)], () => (tracks.length ? drawWeek(usage, tracks) : []));
  const names = (cause) => inWords(usage.unanswered.filter((host) => host.cause === cause).map((host) => host.peer));
  say($("week-missing"), [...new Set(usage.unanswered.map(({ cause }) => cause))].map((cause) => `Jobs may be missing: ${names(cause)} ${cause}.`).join(" "));
}

// A member that doesn't answer delays the history by seconds, so the rest of the screen doesn't wait for it.
function showWeek(gpus) {
  renewWeek(gpus);
  if (!now.status.cluster || Date.now() < week.at) return;
  week.at = Date.now() + WEEK_AGAIN_MS;
  run("job-usage", {}, undefined, [0, 1]).then((usage) => {
    week.usage = usage;
    renewWeek(gpus);
  }, (why) => {
    $("week").hidden = false;
    say($("week-missing"), why.message);
  });
}
