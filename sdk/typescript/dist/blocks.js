// src/abort.ts
function reasonOf(signal) {
  return signal?.reason ?? Object.assign(new Error("the operation was aborted"), { name: "AbortError" });
}
function throwIfAborted(signal) {
  if (signal?.aborted) throw reasonOf(signal);
}

// src/emitter.ts
var Emitter = class {
  #listeners = /* @__PURE__ */ new Map();
  /** Adds a listener and returns a function that removes it. */
  on(name, listener) {
    const all = this.#listeners.get(name) ?? /* @__PURE__ */ new Set();
    this.#listeners.set(name, all.add(listener));
    return () => void all.delete(listener);
  }
  /** Waits for the next event with this name. If the signal aborts first, it rejects with the signal's reason. */
  once(name, signal) {
    return new Promise((resolve, reject) => {
      throwIfAborted(signal);
      const end = () => {
        off();
        signal?.removeEventListener("abort", abort);
      };
      const abort = () => {
        end();
        reject(reasonOf(signal));
      };
      const off = this.on(name, (value) => {
        end();
        resolve(value);
      });
      signal?.addEventListener("abort", abort);
    });
  }
  /** @internal */
  emit(name, value) {
    for (const listener of [...this.#listeners.get(name) ?? []]) {
      try {
        listener(value);
      } catch (e) {
        reportLater(e);
      }
    }
  }
};
function reportLater(e) {
  queueMicrotask(() => {
    throw e;
  });
}

// src/blocks/list.ts
import { inboxOf } from "./starling.js";
var collection = "blocks";
async function watchBlocks(client, signal) {
  const { room: inbox, release } = client.privateRoom(inboxOf(client.user));
  inbox.list = { options: () => ({ noUpdates: true }) };
  const events = new Emitter();
  let users = /* @__PURE__ */ new Set();
  let closed = false;
  const replace = (next) => {
    users = next;
    events.emit("change", users);
  };
  const start = async (signal2) => {
    const { blocked, after, epoch } = await snapshot(client, signal2);
    if (closed) return;
    replace(blocked);
    await inbox.follow({ after, epoch }, signal2);
  };
  inbox.on("event", ({ kind, key, subject, content }) => {
    if (kind !== "record" || key !== collection || !subject || users.has(subject) === !!content) return;
    replace(new Set(content ? [...users, subject] : [...users].filter((user) => user !== subject)));
  });
  inbox.on("end", ({ code }) => {
    if (code === "too_far" || code === "epoch_changed") start().catch(() => {
    });
  });
  await start(signal).catch((e) => {
    closed = true;
    release();
    throw e;
  });
  return {
    get users() {
      return users;
    },
    has: (user) => users.has(user),
    onChange: (listener) => events.on("change", listener),
    close() {
      closed = true;
      release();
    }
  };
}
async function snapshot(client, signal) {
  const read = async (after) => {
    const value = { room: inboxOf(client.user), linearizable: true, derived: true, records: { collection, after } };
    return (await client.ask({ case: "history", value }, "page", signal)).value;
  };
  const first = await read("");
  const blocked = [];
  for (let page = first; ; page = await read(blocked.at(-1))) {
    const names = page.events.flatMap(({ detail }) => detail?.key === collection ? [detail.subject] : []);
    blocked.push(...names);
    if (!page.hasMore || names.length === 0) return { blocked: new Set(blocked), after: Number(first.headSeq), epoch: Number(first.epoch) };
  }
}

// src/blocks/requests.ts
async function blockUser(client, other, signal) {
  await client.query("users.block", [other], signal);
}
async function unblockUser(client, other, signal) {
  await client.query("users.unblock", [other], signal);
}
async function listBlocks(client, signal) {
  const all = [];
  for (; ; ) {
    const { blocks, more } = await client.query("users.blocks", ["", all.at(-1)?.user ?? ""], signal);
    for (const { user, since_ms } of blocks ?? []) all.push({ user, since: new Date(since_ms) });
    if (!more) return all;
  }
}
async function reportMessage(client, room, seq, reason, note = "", signal) {
  await client.query("reports.add", [room, String(seq), reason, note], signal);
}
export {
  blockUser,
  listBlocks,
  reportMessage,
  unblockUser,
  watchBlocks
};
