// src/threads.ts
import { StarlingError, inboxOf } from "./starling.js";
async function listThreads(client, { room, thread = 0, unread, limit, pageToken, linearizable, signal } = {}) {
  const value = { room: inboxOf(client.user), limit, linearizable, derived: true, threads: { room, thread: BigInt(thread), unread, pageToken } };
  const page = (await client.ask({ case: "history", value }, "page", signal)).value.threads;
  if (!page) throw new StarlingError("unsupported", "this node cannot list threads: upgrade it");
  return {
    threads: page.threads.map(client.threadOf),
    next: page.nextPageToken || void 0,
    unreadReplies: Number(page.unreadReplies),
    unreadThreads: Number(page.unreadThreads)
  };
}
function followThread(room, root) {
  return room.publish({ kind: "follow_thread", target: root });
}
function unfollowThread(room, root) {
  return room.publish({ kind: "follow_thread", target: root, undo: true });
}
function markThreadRead({ client, name }, root, upto = 0) {
  return client.room(inboxOf(client.user)).publish({ kind: "read_thread", threadState: { room: name, thread: root, read: upto } });
}
export {
  followThread,
  listThreads,
  markThreadRead,
  unfollowThread
};
