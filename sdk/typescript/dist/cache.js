// src/cache/messagecache.ts
import { signOut } from "./account.js";
import { StarlingError as StarlingError3 } from "./starling.js";

// src/abort.ts
function reasonOf(signal) {
  return signal?.reason ?? Object.assign(new Error("the operation was aborted"), { name: "AbortError" });
}
function throwIfAborted(signal) {
  if (signal?.aborted) throw reasonOf(signal);
}
function abortController() {
  const controller = new AbortController();
  const signal = controller.signal;
  if ("reason" in signal) return controller;
  const abort = controller.abort.bind(controller);
  controller.abort = (reason) => {
    if (!signal.aborted) signal.reason = reason;
    abort();
  };
  return controller;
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

// src/cache/view.ts
var Observable = class {
  constructor(state) {
    this.state = state;
  }
  state;
  #events = new Emitter();
  subscribe = (listener) => this.#events.on("change", listener);
  publish(state) {
    this.state = state;
    this.#events.emit("change", void 0);
  }
};

// src/cache/blocked.ts
var blockedFormat = { version: 1, revive: (users) => users.map(String) };
var BlockedUsers = class extends Observable {
  constructor(db) {
    super(/* @__PURE__ */ new Set());
    this.db = db;
    const initial = this.state;
    this.loaded = db.update("blocked", blockedFormat, (old) => old).then((stored) => {
      if (stored && this.state === initial) this.publish(new Set(stored));
    });
  }
  db;
  loaded;
  replace(users) {
    void this.db.update("blocked", blockedFormat, () => [...users]);
    this.publish(users);
  }
};

// src/cache/database.ts
import { StarlingError } from "./starling.js";

// src/cache/indexeddb.ts
var IndexedDBStorage = class {
  constructor(name) {
    this.name = name;
  }
  name;
  #db;
  async getAllKeys() {
    return (await this.#run("readonly", (store) => store.getAllKeys()))?.map(String) ?? [];
  }
  getItem(key) {
    return this.#run("readonly", (store) => store.get(key));
  }
  setItem(key, value) {
    return this.#run("readwrite", (store) => store.put(value, key), true);
  }
  removeItem(key) {
    return this.#run("readwrite", (store) => store.delete(key));
  }
  /** Deletes the database. Other tabs close their connections for that. */
  async destroy() {
    await resultOf(indexedDB.deleteDatabase(this.name));
  }
  close() {
    this.#db?.then((db) => db?.close(), () => {
    });
    this.#db = void 0;
  }
  async #open(create) {
    const opening = indexedDB.open(this.name);
    let missing = false;
    opening.onupgradeneeded = () => {
      missing = !create;
      if (missing) opening.transaction.abort();
      else opening.result.createObjectStore("values");
    };
    const db = await resultOf(opening).catch((e) => missing ? void 0 : Promise.reject(e));
    if (db) db.onversionchange = db.onclose = () => this.close();
    return db;
  }
  async #run(mode, operation, create = false) {
    try {
      this.#db ??= this.#open(create);
      const db = await this.#db;
      if (!db) return void this.close();
      const transaction = db.transaction("values", mode);
      const request = operation(transaction.objectStore("values"));
      return await new Promise((resolve, reject) => {
        transaction.oncomplete = () => resolve(request.result);
        transaction.onabort = () => reject(transaction.error);
      });
    } catch (e) {
      this.close();
      throw e;
    }
  }
};
function resultOf(request) {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

// src/cache/database.ts
var queues = /* @__PURE__ */ new Map();
function withLock(name, operation) {
  if (globalThis.navigator?.locks) return Promise.resolve(navigator.locks.request(name, operation));
  const result = (queues.get(name) ?? Promise.resolve()).then(operation);
  const done = result.catch(() => {
  }).then(() => queues.get(name) === done && queues.delete(name));
  queues.set(name, done);
  return result;
}
var Database = class {
  #prefix;
  #storage;
  #onError;
  /** Identifies the database until it is cleared, so that another tab does not fill it again after a sign-out. */
  #id;
  #closed = false;
  #last = Promise.resolve();
  constructor({ cluster, storage, onError }, { app, user }) {
    if (!cluster || !app || !user) throw new StarlingError("bad_request", "the cache requires cluster, app and user");
    if (!storage && !("indexedDB" in globalThis)) throw new StarlingError("bad_request", "this runtime has no IndexedDB: pass a storage to the cache");
    this.#prefix = `starling.cache.${JSON.stringify([cluster, app, user])}`;
    this.#storage = storage ?? new IndexedDBStorage(this.#prefix);
    this.#onError = onError;
  }
  /** Returns the rest of each name that begins with `start`. */
  async list(start) {
    return await this.#run(() => this.#list(start)) ?? [];
  }
  /** Replaces a value with the result of `change`, and returns that even if the write fails. Undefined means no value. */
  async update(name, format3, change) {
    const key = this.#prefix + name;
    let data;
    await this.#run(async () => {
      const before = await this.#storage.getItem(key);
      data = change(before ? this.#parse(before, format3) : void 0);
      const after = data && JSON.stringify({ version: format3.version, data });
      if (after && after !== before) await this.#storage.setItem(key, after);
      if (!after && before != null) await this.#storage.removeItem(key);
    });
    return data;
  }
  remove(name) {
    void this.#run(async () => this.#storage.removeItem(this.#prefix + name));
  }
  /** Resolves when all operations so far have ended. */
  async flush() {
    await this.#last;
  }
  /** Finishes the operations so far, and ignores later ones. */
  close() {
    this.#last = this.#last.then(() => {
      this.#closed = true;
      if (this.#storage instanceof IndexedDBStorage) this.#storage.close();
    });
  }
  /** Deletes all values. Unlike the other operations, it rejects if the storage fails. */
  async clear() {
    this.#closed = true;
    await withLock(this.#prefix, async () => {
      if (this.#storage instanceof IndexedDBStorage) return this.#storage.destroy();
      for (const name of await this.#list("")) await this.#storage.removeItem(this.#prefix + name);
    }).catch((cause) => {
      throw storageError(cause);
    });
  }
  async #list(start) {
    const prefix2 = this.#prefix + start;
    return (await this.#storage.getAllKeys()).filter((key) => key.startsWith(prefix2)).map((key) => key.slice(prefix2.length));
  }
  #parse(text, format3) {
    try {
      const { version, data } = JSON.parse(text);
      return version === format3.version ? format3.revive(data) : void 0;
    } catch {
      return void this.#report("a stored value is damaged");
    }
  }
  #run(operation) {
    const result = this.#last.then(() => withLock(this.#prefix, async () => await this.#isOpen() ? operation() : void 0)).catch((cause) => void this.#report(cause));
    this.#last = result;
    return result;
  }
  async #isOpen() {
    if (this.#closed) return false;
    const key = `${this.#prefix}id`;
    let id = await this.#storage.getItem(key);
    if (!id && !this.#id) {
      id = String(Math.random());
      await this.#storage.setItem(key, id);
    }
    this.#id ??= id;
    this.#closed ||= id !== this.#id;
    return !this.#closed;
  }
  #report(cause) {
    queueMicrotask(() => this.#onError?.(storageError(cause)));
  }
};
var storageError = (cause) => new StarlingError("internal", `the cache's storage failed: ${cause}`, { cause });

// src/cache/failed.ts
import { StarlingError as StarlingError2 } from "./starling.js";

// src/cache/records.ts
var emptyRoom = { epoch: 0, head: 0, synced: 0, messages: [], first: 1, cut: 0, opened: 0 };
var isAhead = (a, b) => (a.epoch - b.epoch || a.head - b.head) > 0;
function checkNumbers(...values) {
  if (!values.every((value) => Number.isSafeInteger(value) && value >= 0)) throw new TypeError("invalid number");
}
function reviveEvent(event) {
  checkNumbers(event.seq, event.content.length, event.fold ? event.fold.reactions.length : 0);
  event.time = new Date(event.time);
  event.until &&= new Date(event.until);
  if (event.forward?.time) event.forward.time = new Date(event.forward.time);
  if (event.fold) event.fold.edited = event.fold.edited && new Date(event.fold.edited);
  return event;
}
var roomFormat = {
  version: 1,
  revive(record) {
    checkNumbers(record.epoch, record.head, record.synced, record.first, record.cut, record.opened);
    return { ...record, messages: record.messages.map(reviveEvent) };
  }
};
var inboxFormat = {
  version: 1,
  revive(record) {
    checkNumbers(record.epoch, record.head, record.synced);
    for (const entry of record.entries) {
      checkNumbers(entry.head, ...entry.hidden.flat());
      entry.mutedUntil &&= new Date(entry.mutedUntil);
      if (entry.last) entry.last.time = new Date(entry.last.time);
    }
    return record;
  }
};

// src/cache/failed.ts
var maxFailed = 100;
var format = { version: 1, revive: (entries) => entries.map((entry) => ({ ...entry, event: reviveEvent(entry.event) })) };
var isSame = (a, b) => a.room === b.room && a.id === b.id;
var FailedSends = class extends Observable {
  constructor(db) {
    super([]);
    this.db = db;
    this.loaded = this.#update((entries) => entries);
  }
  db;
  loaded;
  #entries = [];
  find(key) {
    return this.#entries.find(({ event }) => isSame(event, key))?.event;
  }
  /** Keeps a finished message if it has failed, and otherwise forgets its earlier failure. */
  async settle({ event, error }) {
    if (error && error.reason !== "cancelled" && (event.kind === "message" || event.kind === "action") && !event.stream) {
      const entry = { event, code: error.code, message: error.message, reason: error.reason };
      await this.#update((entries) => [...entries.filter((old) => !isSame(old.event, event)), entry].slice(-maxFailed));
    } else if (this.find(event)) {
      await this.discard(event);
    }
  }
  discard(key) {
    return this.#update((entries) => entries.filter(({ event }) => !isSame(event, key)));
  }
  async #update(change) {
    this.#entries = await this.db.update("failed", format, (old = []) => change(old)) ?? change(this.#entries);
    this.publish(this.#entries.map(({ event, code, message, reason = "" }) => ({ event, error: new StarlingError2(code, message, { reason }) })));
  }
};

// src/cache/inbox.ts
import { watchConversations } from "./conversations.js";

// src/entries.ts
var entriesOf = (events) => events.flatMap(({ kind, conversation }) => kind !== "later" && conversation?.room ? conversation : []).reverse();
var keepPreview = (entry, old) => entry.stale && old?.last?.seq && old.last.seq === entry.last?.seq ? { ...entry, last: old.last } : entry;

// src/cache/inbox.ts
import { inboxOf } from "./starling.js";

// src/cache/replica.ts
var minInterval = 250;
var unreachableDelay = 5e3;
var denials = ["not_found", "forbidden", "not_member", "deleted"];
var emptyPage = { events: [], head: 0, epoch: 0, more: false, first: 1, last: 0, cut: 0, unread: 0 };
var Replica = class extends Observable {
  constructor(client, name, state) {
    super(state);
    this.client = client;
    this.name = name;
  }
  client;
  name;
  /** The latest position that is known to exist. A page before it is from a replica that lags. */
  known = { epoch: 0, head: 0 };
  #running;
  #retryTimer;
  #writeTimer;
  #unsaved = false;
  /** Catches up and subscribes, in place of any earlier attempt. */
  start() {
    const signal = this.cancel();
    if (this.client.state === "connected") this.#run(signal).catch((error) => signal.aborted || this.#fail(error));
  }
  stop() {
    this.cancel();
    this.flush();
    if (this.state.current) this.publish({ ...this.state, current: false });
  }
  /** Starts the write of any unsaved change. */
  flush() {
    clearTimeout(this.#writeTimer);
    this.#writeTimer = void 0;
    if (this.#unsaved) this.write();
    this.#unsaved = false;
  }
  /** Writes the record: at once after a pause, and otherwise together with the next changes. */
  save() {
    this.#unsaved = true;
    if (this.#writeTimer !== void 0) return;
    this.flush();
    this.#writeTimer = setTimeout(() => {
      this.#writeTimer = void 0;
      if (this.#unsaved) this.save();
    }, minInterval);
  }
  /** Ends all requests and the subscription. Returns the signal for the next ones. */
  cancel() {
    clearTimeout(this.#retryTimer);
    this.#running?.abort();
    this.#running = abortController();
    return this.#running.signal;
  }
  /** Reads a folded page, which is empty if the user cannot read the room. Only the leader can move the cursor back. */
  async read(range, signal) {
    const page = await this.client.room(this.name).messages({ ...range, signal }).catch((error) => {
      if (denials.includes(error.code)) return emptyPage;
      throw error;
    });
    throwIfAborted(signal);
    if (page.stale) return page;
    if (!range.linearizable && (isAhead(this.known, page) || isAhead(this.record, page))) return this.read({ ...range, linearizable: true }, signal);
    this.known = { epoch: page.epoch, head: page.head };
    return page;
  }
  /** Subscribes after the record's position, until the signal aborts. */
  async follow(signal, onEvent, onEnd) {
    const { room, release } = this.client.privateRoom(this.name);
    signal.addEventListener("abort", release);
    room.on("end", onEnd);
    room.on("event", onEvent);
    await room.subscribe({ after: this.record.head, epoch: this.record.epoch });
  }
  async #run(signal) {
    await this.loaded;
    const reachable = await this.catchUp(signal);
    throwIfAborted(signal);
    if (!reachable) {
      this.#restartAfter(unreachableDelay);
      return this.publish({ ...this.state, current: false });
    }
    const onEvent = (event) => {
      this.known = { epoch: this.record.epoch, head: event.seq };
      if (!this.apply(event) && !signal.aborted) this.#restartAfter(minInterval);
    };
    await this.follow(signal, onEvent, (error) => this.#fail(error));
    if (!signal.aborted) this.publish({ ...this.state, current: true, error: void 0 });
  }
  #fail(error) {
    if (this.client.state === "closed") return;
    const invalid = error.code === "epoch_changed" || error.code === "too_far";
    if (invalid || error.offlineSite) this.#restartAfter(invalid ? minInterval : unreachableDelay);
    else this.cancel();
    if (invalid || denials.includes(error.code)) this.reset();
    this.publish({ ...this.state, current: false, error: invalid ? void 0 : error });
  }
  #restartAfter(delay) {
    this.cancel();
    this.#retryTimer = setTimeout(() => this.start(), delay * (1 + Math.random()));
  }
};

// src/cache/inbox.ts
var maxConversations = 200;
var emptyInbox = { epoch: 0, head: 0, synced: 0, entries: [] };
var hasLeft = (c) => !!c && (c.deleted || c.role === "outsider" || c.role === "banned" && c.access !== "direct");
function distinct(entries) {
  const seen = /* @__PURE__ */ new Set();
  return entries.filter(({ room }) => !seen.has(room) && seen.add(room)).slice(0, maxConversations);
}
var InboxReplica = class extends Replica {
  constructor(client, db, maxAgeMs, onEntries) {
    super(client, inboxOf(client.user), { conversations: [], current: false });
    this.db = db;
    this.onEntries = onEntries;
    this.loaded = db.update("inbox", inboxFormat, (old) => old && old.synced > Date.now() - maxAgeMs ? old : void 0).then((stored = emptyInbox) => {
      this.record = stored;
      this.#show(stored.entries);
    });
  }
  db;
  onEntries;
  loaded;
  record = emptyInbox;
  entry(room) {
    return this.record.entries.find((entry) => entry.room === room);
  }
  /** Removes a preview whose message has lost its text. A preview has no TTL of its own. */
  redact(room, { messages }) {
    const last = this.entry(room)?.last;
    if (!last?.preview || !messages.some((message) => message.seq === last.seq && message.fold?.gone)) return;
    this.#set({ entries: this.record.entries.map((entry) => entry.room === room ? { ...entry, last: { ...last, text: "", preview: "" } } : entry) }, []);
  }
  async catchUp(signal) {
    let page = await this.read({ limit: maxConversations, derived: true }, signal);
    const { head, epoch } = page;
    const entries = entriesOf(page.events);
    while (!page.stale && page.events.length > 0 && page.first > page.cut + 1 && entries.length < maxConversations) {
      page = await this.read({ before: page.first, limit: maxConversations - entries.length, derived: true }, signal);
      entries.push(...entriesOf(page.events));
    }
    if (page.stale) {
      this.#show(distinct([...entries, ...this.record.entries]));
      return false;
    }
    if (isAhead(this.record, { head, epoch })) this.reset();
    this.#set({ head, epoch, synced: Date.now(), entries: distinct(entries).map((entry) => keepPreview(entry, this.entry(entry.room))) }, entries);
    return true;
  }
  follow(signal, onEvent, onEnd) {
    const onChange = (changed) => this.#set({ synced: Date.now(), entries: distinct([...changed, ...this.record.entries]) }, changed);
    return watchConversations(this.client, this.record, { known: () => this.record.entries, onChange, onEvent, onEnd, signal });
  }
  apply(event) {
    this.record = { ...this.record, head: event.seq, synced: Date.now() };
    this.save();
    return event.kind !== "recall" && event.kind !== "expire";
  }
  reset() {
    this.record = emptyInbox;
    this.db.remove("inbox");
  }
  write() {
    const { record } = this;
    void this.db.update("inbox", inboxFormat, (old) => old && isAhead(old, record) ? old : record);
  }
  #set(change, changed) {
    this.record = { ...this.record, ...change };
    this.save();
    this.onEntries(changed);
    this.#show(this.record.entries);
  }
  #show(entries) {
    this.publish({ ...this.state, conversations: entries.filter((entry) => !hasLeft(entry)) });
  }
};

// src/cache/names.ts
import { profilesOf } from "./profiles.js";
var maxNames = 1e3;
var format2 = { version: 1, revive: (entries) => entries.map(([user, name, loaded]) => [String(user), String(name), Number(loaded)]) };
async function cacheNames(client, db, maxAgeMs) {
  const profiles = profilesOf(client);
  const changed = /* @__PURE__ */ new Map();
  const write = () => db.update("names", format2, (old = []) => {
    const all = [...old.filter(([user]) => !changed.has(user)), ...changed.values()];
    changed.clear();
    return all.filter(([, name, loaded]) => name && loaded > Date.now() - maxAgeMs).slice(-maxNames);
  });
  let restoring = false;
  let writing;
  profiles.onChange(({ user, name }) => {
    if (restoring || changed.size >= maxNames) return;
    const queued = writing && changed.size > 0;
    changed.set(user, [user, name, Date.now()]);
    if (!queued) writing = write().then(() => {
      writing = void 0;
    });
  });
  const stored = await write() ?? [];
  restoring = true;
  for (const [user, name] of stored) profiles.restore(user, name);
  restoring = false;
}

// src/cache/fold.ts
var maxRepliers = 5;
var unchanged = { versions: 0, edited: void 0, recalledBy: 0, pinnedBy: 0, gone: false, reactions: [], replies: 0, lastReply: 0, repliers: [] };
var isMessage = (event) => event.kind === "message" || event.kind === "action";
var withFold = (message, change) => ({ ...message, fold: { ...unchanged, ...message.fold, ...change } });
var lastTarget = (event) => Math.max(event.target ?? 0, event.upto ?? 0);
function changesAccess({ kind, user, users = [user], subject }, me) {
  return kind === "delete" || (kind === "join" || kind === "leave") && users.includes(me) || (kind === "kick" || kind === "ban") && subject === me;
}
function applyEvent(record, event, me) {
  const messages = record.messages.map((message) => applyTo(message, event, me));
  const isListed = event.kind && event.kind !== "describe" && event.kind !== "commit";
  const inTimeline = !event.thread || event.alsoInRoom;
  if (isListed && inTimeline && !event.target) {
    messages.push(event.removed ? withoutText(event) : event);
  }
  const cut = event.kind === "expire" ? Math.max(record.cut, Math.min(lastTarget(event), record.head)) : record.cut;
  return { ...record, messages, cut, head: event.seq, inexact: record.inexact || needsNode(record, event) };
}
function needsNode({ messages, cut }, event) {
  const { kind, target = 0 } = event;
  if (event.unreadable === "unavailable" || event.unreadable && kind === "edit") return true;
  if (kind === "edit" && messages.some((m) => m.seq === target && m.unreadable)) return true;
  if (kind === "recall") return !!event.subject || messages.some((m) => m.seq < lastTarget(event) && target <= (m.fold?.lastReply ?? 0));
  if (kind === "edit") return !event.stream && messages.some((m) => m.seq === target && m.stream);
  return !kind || !!event.alsoInRoom && (event.thread ?? 0) <= cut;
}
function applyTo(message, event, me) {
  const fold = message.fold ?? unchanged;
  if (event.kind === "recall") {
    if (!deletes(event, message)) return message;
    const deleted = { ...withoutText(message), removed: true };
    return isMessage(message) ? withFold(deleted, { recalledBy: event.seq, pinnedBy: 0, reactions: [], edited: void 0 }) : deleted;
  }
  if (event.thread === message.seq && isMessage(event)) {
    const repliers = [.../* @__PURE__ */ new Set([...fold.repliers, event.user])].slice(0, maxRepliers);
    return withFold(message, { replies: fold.replies + 1, lastReply: event.seq, repliers });
  }
  if (event.target !== message.seq) return message;
  if (event.kind === "pin") return withFold(message, { pinnedBy: event.undo ? 0 : event.seq });
  if (event.kind === "react" && !event.removed) return withFold(message, { reactions: react(fold.reactions, event, me) });
  if (event.kind !== "edit") return message;
  const { content, mentions, everyone, here, stream, metadata } = event;
  const edited = fold.gone ? message : { ...message, content, mentions, everyone, here, stream, metadata, type: event.type || message.type };
  return stream ? edited : withFold(edited, { versions: fold.versions + 1, edited: event.time });
}
function react(reactions, { key = "", undo, user }, me) {
  const all = reactions.some((r) => r.key === key) ? reactions : [...reactions, { key, count: 0, mine: false }];
  return all.map((r) => r.key === key ? { key, count: r.count + (undo ? -1 : 1), mine: user === me ? !undo : r.mine } : r).filter((r) => r.count > 0);
}
function deletes(recall, message) {
  if (message.seq < (recall.target ?? 0) || message.seq > lastTarget(recall) || message.fold?.recalledBy || recall.undo) return false;
  if (recall.key) return message.kind === "set" && message.key === recall.key && message.user === recall.subject;
  if (!recall.subject) return isMessage(message);
  return message.kind !== "set" && [message.user, message.subject, message.forward?.user].includes(recall.subject);
}
function withoutText(event) {
  const rest = { ...event, type: "", content: "" };
  for (const field of ["mentions", "everyone", "here", "stream", "metadata", "attachments", "forward", "unreadable"]) delete rest[field];
  return isMessage(event) ? withFold(rest, { gone: true }) : rest;
}
var expiryOf = ({ ttl, time, fold }) => ttl && !fold?.gone ? time.getTime() + ttl * 1e3 : Infinity;

// src/cache/room.ts
var maxReplay = 200;
var refreshTimeout = 1e4;
var maxDelay = 2 ** 31 - 1;
var stateOf = ({ messages, first, head, epoch, cut }) => ({ messages, first, head, epoch, cut });
var RoomReplica = class extends Replica {
  constructor(client, name, store, ready) {
    super(client, name, { ...stateOf(emptyRoom), current: false });
    this.store = store;
    this.loaded = ready.then(() => store.update(name)).then((stored = emptyRoom) => this.#set(stored));
  }
  store;
  loaded;
  record = emptyRoom;
  /** The number of open views. */
  views = 0;
  #opened = 0;
  #left = false;
  #expiryTimer;
  addView() {
    this.#opened = Date.now();
    if (this.views++ === 0) this.start();
  }
  /** Stops all work. */
  close() {
    this.stop();
    clearTimeout(this.#expiryTimer);
  }
  /** Catches up once, without a subscription. Opening a view takes over. */
  async refresh() {
    const signal = this.cancel();
    const timer = setTimeout(() => signal.aborted || this.cancel(), refreshTimeout);
    await this.loaded;
    if (this.record.head) await this.catchUp(signal).catch(() => {
    });
    clearTimeout(timer);
  }
  /** Applies the room's new inbox entry. */
  onEntry(entry) {
    const [before, left] = [this.#left, hasLeft(entry)];
    this.#left = left;
    if (left && !before) {
      this.known = { epoch: this.record.epoch, head: entry.head };
      if (this.views > 0) this.start();
      else this.cancel();
      this.reset();
    } else if (entry.hidden.length > 0 || !this.store.index.has(this.name)) {
      this.#set(this.record);
    }
    if (!left && this.views > 0 && this.state.error) this.start();
  }
  async catchUp(signal) {
    const last = this.record.messages.at(-1);
    if (this.record.head) {
      const page = await this.read({ before: last && last.seq + 1, limit: 1 }, signal);
      if (page.stale) return false;
      if (page.epoch !== this.record.epoch || page.head < this.record.head) this.reset();
      else if (last?.msgId === page.events[0]?.msgId && await this.#replay(page.head, page.cut, signal)) return true;
    }
    const { events, first, head, epoch, cut, stale } = await this.read({ limit: this.store.limits.maxMessages }, signal);
    if (stale) return false;
    if (!head) this.store.remove(this.name);
    this.#set({ messages: events, first, head, epoch, cut, opened: this.record.opened, synced: Date.now() });
    return true;
  }
  /** Applies the events up to `head`. Returns false if the page must be loaded instead. */
  async #replay(head, cut, signal) {
    let record = { ...this.record, cut };
    if (record.messages.at(-1)?.seq !== record.head) return false;
    const hasPlaceholders = record.messages.some(({ unreadable }) => unreadable);
    if (record.inexact || hasPlaceholders || head - record.head > maxReplay) return false;
    while (record.head < head) {
      const { events, epoch } = await this.client.room(this.name).history(record.head, { limit: maxReplay, signal });
      throwIfAborted(signal);
      if (epoch !== record.epoch || events[0]?.seq !== record.head + 1 || events.some((event) => changesAccess(event, this.client.user))) return false;
      for (const event of events) record = applyEvent(record, event, this.client.user);
    }
    this.#set({ ...record, synced: Date.now() });
    return this.#isExact();
  }
  apply(event) {
    if (!this.record.head || changesAccess(event, this.client.user)) {
      this.reset();
      return false;
    }
    this.#set({ ...applyEvent(this.record, event, this.client.user), synced: Date.now() });
    return this.#isExact();
  }
  /** Once a direct room is encrypted, its earlier messages must be loaded again, which marks them as unencrypted. */
  #isExact() {
    const { inexact, messages } = this.record;
    const isEncrypted = this.client.encryption && messages.some(({ encrypted }) => encrypted);
    const lacksMarks = isEncrypted && messages.some(({ kind, encrypted, unencrypted }) => kind === "message" && !encrypted && !unencrypted);
    return !inexact && !lacksMarks;
  }
  reset() {
    this.store.remove(this.name);
    this.#set({ ...emptyRoom, opened: this.record.opened }, false);
  }
  write() {
    void this.store.update(this.name, { ...this.record, opened: this.#opened || this.record.opened });
  }
  #set(record, current = this.state.current) {
    this.record = this.store.restrict(this.name, record);
    if (record.head) this.save();
    clearTimeout(this.#expiryTimer);
    const delay = Math.min(...this.record.messages.map(expiryOf)) - Date.now();
    if (delay < maxDelay && this.views > 0 && this.client.state !== "closed") this.#expiryTimer = setTimeout(() => this.#set(this.record), delay);
    this.publish({ ...this.state, ...stateOf(this.record), current });
  }
};

// src/cache/rooms.ts
var maxRoomSize = 256 * 1024;
var prefix = "room/";
var RoomStore = class {
  constructor(db, inbox, limits) {
    this.db = db;
    this.inbox = inbox;
    this.limits = limits;
  }
  db;
  inbox;
  limits;
  index = /* @__PURE__ */ new Map();
  #evicting = Promise.resolve();
  /** Returns a record without what has expired, is hidden, or exceeds `maxMessages`. */
  restrict(room, record) {
    const [hidden, now] = [this.inbox.entry(room)?.hidden ?? [], Date.now()];
    const messages = record.messages.filter(({ seq }) => seq > record.cut && !hidden.some(([first, last]) => first <= seq && seq <= last)).map((message) => expiryOf(message) <= now ? withoutText(message) : message);
    return dropOldest({ ...record, messages, first: Math.max(record.first, record.cut + 1) }, messages.length - this.limits.maxMessages);
  }
  /** Returns a stored room. If `record` is given, it first stores that, unless another tab has stored a later one. */
  async update(room, record) {
    const isNew = !this.index.has(room);
    const stored = await this.db.update(prefix + room, roomFormat, (old) => {
      const newest = !record || old && isAhead(old, record) ? old : record;
      if (!newest?.head || newest.synced <= Date.now() - this.limits.maxAgeMs || hasLeft(this.inbox.entry(room))) return void 0;
      return limitSize(this.restrict(room, { ...newest, opened: Math.max(old?.opened ?? 0, record?.opened ?? 0) }));
    });
    if (!stored) return void this.index.delete(room);
    const { head, opened, synced, inexact } = stored;
    this.index.set(room, { head, opened, synced, inexact });
    this.inbox.redact(room, stored);
    if (record && isNew) void this.evict();
    return stored;
  }
  remove(room) {
    this.index.delete(room);
    this.db.remove(prefix + room);
  }
  /** Checks the rooms that an earlier run or another tab has stored, and removes the least recently opened ones. */
  evict() {
    this.#evicting = this.#evicting.then(async () => {
      for (const room of await this.db.list(prefix)) if (!this.index.has(room)) await this.update(room);
      for (const [room] of [...this.index].sort(([, a], [, b]) => b.opened - a.opened).slice(this.limits.maxRooms)) this.remove(room);
    });
    return this.#evicting;
  }
};
function dropOldest(record, count) {
  const dropped = record.messages[count - 1];
  return dropped ? { ...record, messages: record.messages.slice(count), first: dropped.seq + 1 } : record;
}
function limitSize(record) {
  let count = record.messages.length;
  for (let size = 0; count > 0; count--) {
    size += JSON.stringify(record.messages[count - 1]).length;
    if (size > maxRoomSize) break;
  }
  return dropOldest(record, count);
}

// src/cache/messagecache.ts
var hour = 36e5;
var sweepDelay = 3e4;
var restoreDelay = 500;
function limitsOf({ maxRooms = 100, maxMessages = 200, maxAgeMs = 30 * 24 * hour }) {
  for (const [name, value, max] of [["maxRooms", maxRooms, 1e3], ["maxMessages", maxMessages, 200], ["maxAgeMs", maxAgeMs, Number.MAX_SAFE_INTEGER]]) {
    if (!Number.isInteger(value) || value < 1 || value > max) throw new StarlingError3("bad_request", `invalid ${name} ${value}: must be an integer from 1 to ${max}`);
  }
  return { maxRooms, maxMessages, maxAgeMs };
}
var MessageCache = class {
  #client;
  #db;
  #blocked;
  #inbox;
  #store;
  #failed;
  /** The rooms that have a view or are catching up. */
  #rooms = /* @__PURE__ */ new Map();
  #started = Date.now();
  #sweeping;
  #sweepQueued = false;
  #restoreTimer;
  #sweepTimer;
  /** @internal */
  constructor(client, options) {
    if (client.onSettled) throw new StarlingError3("bad_request", "the client already has a cache");
    const limits = limitsOf(options);
    this.#client = client;
    this.#db = new Database(options, client);
    this.#blocked = new BlockedUsers(this.#db);
    this.#inbox = new InboxReplica(client, this.#db, limits.maxAgeMs, (entries) => this.#onEntries(entries));
    this.#store = new RoomStore(this.#db, this.#inbox, limits);
    this.#failed = new FailedSends(this.#db);
    this.#sweeping = this.#inbox.loaded.then(() => this.#store.evict());
    void cacheNames(client, this.#db, limits.maxAgeMs);
    let wasCurrent = false;
    this.#inbox.subscribe(() => {
      const { current } = this.#inbox.state;
      if (current && !wasCurrent) this.#queueSweep();
      else if (current) this.#sweepTimer ??= setTimeout(() => this.#queueSweep(), sweepDelay);
      wasCurrent = current;
    });
    client.onSettled = (message) => this.#failed.settle(message);
    client.on("state", () => this.#onState());
    const encryption = client.encryption;
    encryption?.on("restore", ({ room }) => this.#onRestore(room));
    this.#inbox.start();
  }
  /** The conversation list, which the cache always keeps current. */
  get conversations() {
    return this.#inbox;
  }
  /** The last 100 messages that nodes have rejected, also in earlier runs. */
  get failed() {
    return this.#failed;
  }
  /** The block list that `storeBlocked` was last given, also in an earlier run. It loads before any message. */
  get blocked() {
    return this.#blocked;
  }
  /** Stores the list from `watchBlocks`, so that an offline start can hide those users' messages. It blocks nobody. */
  storeBlocked(users) {
    this.#blocked.replace(new Set(users));
  }
  /** Opens a room: the view has its stored messages, and then follows it. The application's own subscription is not affected. */
  room(name) {
    if (!name || name.startsWith("inbox/")) throw new StarlingError3("bad_request", `invalid room ${JSON.stringify(name)}: must be the ID of a room other than an inbox`);
    const replica = this.#replica(name);
    replica.addView();
    const cleanup = /* @__PURE__ */ new Set([() => {
      replica.views--;
      this.#release(name, replica);
    }]);
    return {
      get state() {
        return replica.state;
      },
      loaded: replica.loaded,
      subscribe(listener) {
        const remove = replica.subscribe(() => listener());
        cleanup.add(remove);
        return () => {
          if (cleanup.delete(remove)) remove();
        };
      },
      close() {
        for (const undo of [...cleanup].reverse()) undo();
        cleanup.clear();
      }
    };
  }
  /** Sends a failed message again with the same ID, and removes it from `failed`. */
  retry(message) {
    const event = this.#failed.find(message);
    if (!event) throw new StarlingError3("not_found", `room ${message.room} has no failed message ${message.id}`);
    const again = this.#client.room(event.room).publish(event);
    void again.stored.then(() => again.error ? void 0 : this.#failed.discard(event));
    return again;
  }
  /** Removes a message from `failed`. */
  discard(message) {
    void this.#failed.discard(message);
  }
  /** Resolves when the present state of all views has been written. */
  flush() {
    for (const replica of [this.#inbox, ...this.#rooms.values()]) replica.flush();
    return this.#db.flush();
  }
  /** For signing out: closes the client, and deletes the cache and the user's unsent messages. Other tabs stop storing. */
  async clear() {
    await Promise.all([signOut(this.#client), this.#db.clear()]);
  }
  #replica(name) {
    const replica = this.#rooms.get(name) ?? new RoomReplica(this.#client, name, this.#store, this.#inbox.loaded);
    this.#rooms.set(name, replica);
    return replica;
  }
  #release(name, replica) {
    if (replica.views > 0 || this.#rooms.get(name) !== replica) return;
    this.#rooms.delete(name);
    replica.close();
  }
  #onState() {
    const { state } = this.#client;
    if (state === "connected") this.#inbox.start();
    else this.#inbox.stop();
    for (const replica of this.#rooms.values()) {
      if (state === "closed") replica.close();
      else if (state === "connected" && replica.views > 0) replica.start();
      else replica.stop();
    }
    if (state !== "closed") return;
    clearTimeout(this.#sweepTimer);
    clearTimeout(this.#restoreTimer);
    this.#db.close();
  }
  /** Replaces the placeholders of a room whose messages have come from a backup. */
  #onRestore(name) {
    clearTimeout(this.#restoreTimer);
    this.#restoreTimer = setTimeout(() => this.#inbox.start(), restoreDelay);
    const replica = this.#replica(name);
    if (replica.views > 0) replica.start();
    else void replica.refresh().then(() => this.#release(name, replica));
  }
  #onEntries(entries) {
    for (const entry of entries) {
      const replica = this.#rooms.get(entry.room);
      if (replica) replica.onEntry(entry);
      else if (hasLeft(entry) || entry.hidden.length > 0) void this.#store.update(entry.room);
    }
  }
  #queueSweep() {
    clearTimeout(this.#sweepTimer);
    this.#sweepTimer = void 0;
    if (!this.#sweepQueued) this.#sweeping = this.#sweeping.then(() => this.#sweep());
    this.#sweepQueued = true;
  }
  /** Updates the stored rooms without a view, one at a time, so that deletions reach them too. */
  async #sweep() {
    this.#sweepQueued = false;
    for (const [name, { head, synced, inexact }] of [...this.#store.index]) {
      const entry = this.#inbox.entry(name);
      const due = inexact || synced < Date.now() - hour || (entry ? entry.head > head : synced < this.#started);
      if (!due || this.#rooms.has(name) || this.#client.state !== "connected") continue;
      const replica = this.#replica(name);
      await replica.refresh();
      this.#release(name, replica);
    }
  }
};
function openCache(client, options) {
  return new MessageCache(client, options ?? {});
}
async function clearCache(options) {
  await new Database(options, options).clear();
}
export {
  clearCache,
  openCache
};
