// src/incoming-calls.ts
var messageType = "starling.call";
var maxLookups = 8;
var maxRooms = 5e3;
var ringTimeout = 45e3;
var lookUp = (client, room, signal) => client.query("calls.sync", [room, '{"action":"get"}'], signal);
var callsEnabled = (client, signal) => lookUp(client, "", signal).then(({ enabled }) => !!enabled, () => false);
var findGroupCall = (client, room, signal) => client.query("calls.group", [room, '{"action":"get"}'], signal).then(({ call }) => call?.seq ?? 0);
var callOf = ({ type, key, metadata }) => type === messageType && key === "call" ? metadata : void 0;
function detectCalls(client, onRing) {
  const [checked, rung] = [/* @__PURE__ */ new Map(), /* @__PURE__ */ new Map()];
  const check = async (room) => {
    const { call } = await lookUp(client, room, AbortSignal.timeout(ringTimeout));
    if (call?.state !== "ringing" || call.caller === client.user || rung.get(room) === call.seq) return;
    rung.set(room, call.seq);
    onRing({ room, seq: call.seq, caller: call.caller, video: call.video });
  };
  return (conversations, now = 0) => {
    if (checked.size > maxRooms) for (const map of [checked, rung]) map.clear();
    const recent = conversations.filter(({ room, last, stale }) => room.startsWith("dm/") && !stale && Number(last?.time) > now - ringTimeout);
    let lookups = 0;
    for (const { room, last, read, notify, archived, mutedUntil } of recent.sort((a, b) => Number(b.last?.time) - Number(a.last?.time))) {
      if (!last?.seq || checked.get(room) === last.seq || notify === "none" || archived || Number(mutedUntil) > Date.now()) continue;
      if (last.type === messageType ? last.user !== client.user : last.seq > (checked.get(room) ?? read) + 1) {
        if (++lookups > maxLookups) return;
        check(room).catch(() => checked.delete(room));
      }
      checked.set(room, last.seq);
    }
  };
}
export {
  callOf,
  callsEnabled,
  detectCalls,
  findGroupCall
};
