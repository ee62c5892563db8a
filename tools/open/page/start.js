// What is looked at in each room, and the first look.
const LOOKS = { home: lookAtHome, work: lookAtWork, machines: lookAtMachines, talk: lookAtModels, teach: lookAtModels, models: lookAtModels, friends: lookAtFriends, machine: lookAtMachine };

$("rooms").append(...ROOMS.map(([id, title]) => {
  const node = el("button");
  node.type = "button";
  node.append(icon(id), el("span", title));
  node.dataset.room = id;
  return node;
}));
enter().then(() => {
  go(now.room, false);
  comeBack().catch((why) => trouble(why.message));
}, (why) => {
  trouble(why.message);
  say($("health"), "Not connected");
});
