// Events as sentences: {peer}, {run}.. are fields of the event. What has no sentence is told by its name and its fields.
const SENTENCES = {
  "admission.admitted": "{name} joined the mesh",
  "admission.gone": "Somebody at {from} asked to join and left before the answer",
  "admission.refused": "Somebody at {from} was refused: {why}",
  "consensus.equivocation": "{member} cast two contradicting votes; its signatures prove it",
  "device.back": "The device {device} works again",
  "device.found": "The device {device} is {name}",
  "device.lost": "The device {device} failed: {why}. It is tried again in {retry_s} s",
  "device.measured": "The device {device} computes {gflops} GFLOP/s",
  "device.moved": "Work that {from} lost is done by another device",
  "device.unusable": "The device {device} can't be used: {why}",
  "disk.back": "The disk accepts writes again",
  "disk.failed": "The disk refused a write: {why}",
  "disk.spared": "The disk is nearly full: deleted {what}",
  "gossip.accused": "{peer} doesn't answer",
  "gossip.doubled": "Another daemon uses this peer's key",
  "gossip.left": "This peer left the mesh",
  "gossip.member": "{peer} is {state}",
  "gossip.refuted": "Others reported this peer as dead; it has corrected that",
  "gossip.site": "This peer's site is {site}",
  "link.refused": "A connection was refused: {why}",
  "node.lending": "This peer lends less than before, or than it was started with: see mycel lend",
  "node.fault": "This peer simulates faults: MYCEL_FAULT is set",
  "node.http": "This page is on port {port}",
  "node.ready": "This peer, {name}, is up in the mesh {mesh}",
  "node.revoked": "{peer} was expelled from the mesh",
  "node.sponsor": "This peer can invite others now",
  "node.sponsor.kept": "{peer} stays a sponsor here: too many others have lost that role",
  "node.sponsor.over": "This peer can't invite others any longer",
  "node.stopping": "This peer is stopping",
  "problem.advertise": "Nobody can reach this peer at {address}",
  "problem.work": "Work of round {round} failed: {why}",
  "round.closed": "Run {run} closed round {round}: loss {loss}, {members} peers",
  "round.diverged": "Run {run}, round {round}: this peer's result differs from what the others agreed on",
  "round.lost": "Run {run}, round {round}: {slots} peers' updates are lost and left out",
  "round.unfit": "Run {run}, round {round}: this peer's update isn't the one that it announced, and is left out",
  "run.removed": "Run {run} was removed",
  "run.rests": "Run {run} has finished and is stored",
  "run.restored": "Run {run} was read from the disk, up to round {round}",
  "run.stuck": "Run {run} waits: {alive} of its {members} peers are online, too few to decide",
  "run.unfit": "This peer can't take part in run {run}",
  "run.unstuck": "Run {run} continues with {alive} of its {members} peers",
  "store.mended": "Repaired a damaged object: {object}",
  "store.recalled": "{peer} returned this peer's earlier statements, which its lost home had",
  "store.spoilt": "The disk returned a damaged object: {object}",
  "task.counted": "All {parts} parts of task {task} have a result; {failed} failed",
  "task.lost": "Part {part} of task {task} failed here: {why}",
  "task.started": "Task {task} began, with {parts} parts",
};

// The sentence as nodes: texts that may come from strangers stand isolated in it. `value` shortens ids and numbers.
function sentence(e, value) {
  const plain = SENTENCES[e.event];
  if (plain) return plain.split(/\{(\w+)\}/).map((part, i) => (i % 2 ? named(value(e[part])) : part));
  const fields = Object.entries(e).filter(([k]) => k !== "time" && k !== "event");
  return [e.event.replace(/[._]/g, " "), ...fields.flatMap(([k, v], i) => [`${i ? ", " : ": "}${k.replace(/_/g, " ")} `, named(value(v))])];
}
