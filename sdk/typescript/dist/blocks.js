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

// src/records.ts
import { inboxOf } from "./starling.js";
async function watchRecords(client, collection2, onChange, signal) {
  const { room: inbox, release } = client.privateRoom(inboxOf(client.user));
  inbox.list = { options: () => ({ noUpdates: true }) };
  let records = /* @__PURE__ */ new Map();
  let closed = false;
  const close = () => {
    closed = true;
    release();
  };
  const start = async (signal2) => {
    const { all, after, epoch } = await snapshot(client, collection2, signal2);
    if (closed) return;
    records = all;
    onChange(records);
    await inbox.follow({ after, epoch }, signal2);
  };
  inbox.on("event", ({ kind, key, subject, content }) => {
    if (kind !== "record" || key !== collection2 || !subject) return;
    if (records.has(subject) === !!content) return;
    if (content) records.set(subject, content);
    else records.delete(subject);
    onChange(records);
  });
  inbox.on("end", ({ code }) => {
    if (code === "too_far" || code === "epoch_changed") start().catch(() => {
    });
  });
  await start(signal).catch((e) => {
    close();
    throw e;
  });
  return close;
}
async function snapshot(client, collection2, signal) {
  const read = async (after) => {
    const value = { room: inboxOf(client.user), linearizable: true, derived: true, records: { collection: collection2, after } };
    return (await client.ask({ case: "history", value }, "page", signal)).value;
  };
  const first = await read("");
  const all = [];
  for (let page = first; ; page = await read(all.at(-1)[0])) {
    const found = page.events.flatMap(({ detail, content }) => detail?.key === collection2 ? [[detail.subject, content]] : []);
    all.push(...found);
    if (!page.hasMore || found.length === 0) return { all: new Map(all), after: Number(first.headSeq), epoch: Number(first.epoch) };
  }
}

// src/blocks/list.ts
var collection = "blocks";
async function watchBlocks(client, signal) {
  const events = new Emitter();
  let users = /* @__PURE__ */ new Set();
  const close = await watchRecords(client, collection, (records) => {
    users = new Set(records.keys());
    events.emit("change", users);
  }, signal);
  return {
    get users() {
      return users;
    },
    has: (user) => users.has(user),
    onChange: (listener) => events.on("change", listener),
    close
  };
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
