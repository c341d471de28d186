// src/abort.ts
function reasonOf(signal) {
  return signal?.reason ?? Object.assign(new Error("the operation was aborted"), { name: "AbortError" });
}
function throwIfAborted(signal) {
  if (signal?.aborted) throw reasonOf(signal);
}

// src/entries.ts
var entriesOf = (events) => events.flatMap(({ kind, conversation }) => kind !== "later" && conversation?.room ? conversation : []).reverse();
var keepPreview = (entry, old) => entry.stale && old?.last?.seq && old.last.seq === entry.last?.seq ? { ...entry, last: old.last } : entry;

// src/conversations.ts
import { inboxOf } from "./starling.js";

// src/push/lock.ts
var alertLock = ({ app, user, room, seq }) => `starling.alert.${JSON.stringify([app, user, room, seq])}`;

// src/conversations.ts
var maxKnown = 5e3;
var entryOf = (watcher, room) => [...watcher.known()].find((c) => c.room === room);
async function watchConversations(client, { head, epoch }, watcher) {
  throwIfAborted(watcher.signal);
  const { room, release } = client.privateRoom(inboxOf(client.user));
  let live = false;
  watcher.signal?.addEventListener("abort", release);
  room.list = {
    options: () => ({ known: versionsOf(watcher) }),
    update: (events, removed) => applyUpdate(watcher, events, removed.map(Number))
  };
  room.on("confirmed", (liveList) => {
    live = liveList;
  });
  room.on("event", (event) => applyEvent(watcher, event, live));
  room.on("end", (error) => {
    release();
    watcher.onEnd?.(error);
  });
  await room.subscribe({ after: head, epoch });
}
function versionsOf(watcher) {
  return [...watcher.known()].flatMap((c) => c.version && !c.deleted && c.role !== "outsider" && c.role !== "banned" ? BigInt(c.version) : []).slice(0, maxKnown);
}
function applyUpdate(watcher, events, removed) {
  const changed = entriesOf(events).map((c) => keepPreview(c, entryOf(watcher, c.room)));
  for (const c of watcher.known()) if (removed.includes(c.version ?? 0)) changed.push({ ...c, role: "outsider", last: void 0 });
  for (const event of events) reportAlert(watcher, event);
  if (changed.length > 0) watcher.onChange(changed);
}
function applyEvent(watcher, event, live) {
  const [[entry], thread] = [entriesOf([event]), event.threadState];
  const old = entryOf(watcher, (entry ?? thread)?.room ?? "");
  const next = entry ?? (old && thread && { ...old, version: void 0, unreadReplies: thread.roomUnreadReplies, unreadThreads: thread.roomUnreadThreads });
  if (!live) reportAlert(watcher, event);
  if (next && (!live || old && !old.version)) watcher.onChange([next]);
  watcher.onEvent?.(event);
}
function reportAlert(watcher, { kind, silent, conversation: entry }) {
  if (kind !== "news" || silent || !entry) return;
  const muted = entry.archived || Number(entry.mutedUntil) > Date.now();
  const unseen = entry.unread > 0 || entry.mentions.length > 0 || entry.role === "invited";
  if (unseen && !muted) watcher.onAlert?.(entry);
}
export {
  alertLock,
  watchConversations
};
