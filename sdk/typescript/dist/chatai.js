// src/chatai/bot.ts
import { StarlingError as StarlingError6, inboxOf } from "./starling.js";

// src/abort.ts
function reasonOf(signal) {
  return signal?.reason ?? Object.assign(new Error("the operation was aborted"), { name: "AbortError" });
}
function throwIfAborted(signal) {
  if (signal?.aborted) throw reasonOf(signal);
}

// src/wait.ts
function pause(ms, signal) {
  return new Promise((resolve, reject) => {
    throwIfAborted(signal);
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    };
    const abort = () => {
      end();
      reject(reasonOf(signal));
    };
    const timer = setTimeout(() => {
      end();
      resolve();
    }, ms);
    signal?.addEventListener("abort", abort);
  });
}

// src/chatai/options.ts
import { StarlingError } from "./starling.js";
function withDefaults(options) {
  const number = (name, fallback, max = 2 ** 31 - 1) => {
    const value = options[name] ?? fallback;
    if (typeof value === "number" && Number.isInteger(value) && value >= 1 && value <= max) return value;
    throw new StarlingError("bad_request", `invalid ${name} ${String(value)}: must be an integer from 1 to ${max}`);
  };
  return {
    rooms: options.rooms ?? [],
    contextMessages: number("contextMessages", 50, 200),
    contextBytes: number("contextBytes", 32 << 10),
    maxHops: number("maxHops", 3),
    concurrency: number("concurrency", 32),
    maxAgeMs: number("maxAgeMs", 36e5, Number.MAX_SAFE_INTEGER),
    takeoverMs: number("takeoverMs", 2e4),
    failureText: options.failureText ?? "The bot could not answer. Try again later.",
    onError: options.onError ?? ((error) => console.error("starling bot:", error))
  };
}

// src/dialogue.ts
var isDirect = (room) => room.startsWith("dm/");
function addresses(event, bot) {
  return event.kind === "message" && event.user !== bot && !event.removed && (isDirect(event.room) || !!event.mentions?.includes(bot));
}
function commandOf(event, bot) {
  if (!addresses(event, bot)) return void 0;
  const text = event.content.trim();
  const command = text.startsWith(`@${bot}`) ? text.slice(bot.length + 1).trim() : text;
  return command === "/stop" ? "stop" : command === "/regenerate" ? "regenerate" : void 0;
}
function dialogue(events, bot) {
  const authors = new Map(events.map((event) => [event.seq, event.user]));
  const turns = [];
  for (const event of events) {
    if (event.kind !== "message" || event.removed || event.fold?.gone) continue;
    const command = commandOf(event, bot);
    if (!command) turns.push(event);
    if (command !== "regenerate") continue;
    const asked = turns.findLast((turn) => turn.user === event.user && addresses(turn, bot))?.seq ?? 0;
    const replaced = turns.findLastIndex((turn) => turn.user === bot && (turn.replyTo ?? 0) >= asked && authors.get(turn.replyTo ?? 0) === event.user);
    if (replaced >= 0) turns.splice(replaced, 1);
  }
  const position = (turn) => turn.user === bot && turn.replyTo ? turn.replyTo + 0.5 : turn.seq;
  return turns.sort((a, b) => position(a) - position(b));
}

// src/chatai/worker.ts
import { StarlingError as StarlingError5 } from "./starling.js";
import { cancelStream } from "./streams.js";

// src/chatai/answer.ts
import { StarlingError as StarlingError4 } from "./starling.js";
import { StreamExistsError, openStream, readStream, restartStream } from "./streams.js";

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

// src/profiles/cache.ts
import { StarlingError as StarlingError3 } from "./starling.js";

// src/bytes.ts
async function bytesOf(blob) {
  const buffer = await (blob.arrayBuffer?.() ?? new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result);
    reader.onerror = () => reject(reader.error);
    reader.readAsArrayBuffer(blob);
  }));
  return new Uint8Array(buffer);
}
function toBase64(bytes) {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}

// src/profiles/avatar.ts
import { StarlingError as StarlingError2 } from "./starling.js";
var avatarSide = 256;
var avatarBytes = 45 << 10;
async function downscaleImage(image) {
  if (typeof OffscreenCanvas === "undefined") return image;
  const bitmap = await createImageBitmap(image).catch((cause) => {
    throw new StarlingError2("bad_request", `cannot read the avatar (${image.type || "unknown type"}, ${image.size} bytes): choose a JPEG, PNG, GIF or WebP image`, { cause });
  });
  const crop = Math.min(bitmap.width, bitmap.height);
  const side = Math.min(crop, avatarSide);
  const canvas = new OffscreenCanvas(side, side);
  const context = canvas.getContext("2d");
  context.imageSmoothingQuality = "high";
  context.drawImage(bitmap, (bitmap.width - crop) / 2, (bitmap.height - crop) / 2, crop, crop, 0, 0, side, side);
  bitmap.close();
  let result = await canvas.convertToBlob({ type: "image/png" });
  context.globalCompositeOperation = "destination-over";
  context.fillStyle = "white";
  context.fillRect(0, 0, side, side);
  for (const quality of [0.9, 0.7, 0.4]) {
    if (result.size > avatarBytes) result = await canvas.convertToBlob({ type: "image/jpeg", quality });
  }
  return result;
}
async function encodeAvatar(image) {
  const small = await downscaleImage(image);
  if (small.size > avatarBytes) {
    throw new StarlingError2("too_large", `an avatar of ${small.size} bytes exceeds the limit of ${avatarBytes} bytes: shrink it to ${avatarSide} pixels`, { limit: avatarBytes });
  }
  return toBase64(await bytesOf(small));
}

// src/profiles/cache.ts
var batchUsers = 200;
var cachedUsers = 5e3;
var watchedUsers = 256;
var watchEvery = 500;
var freshFor = 5 * 6e4;
var retryAfter = 5e3;
var caches = /* @__PURE__ */ new WeakMap();
function profilesOf(client) {
  if (!caches.has(client)) caches.set(client, new Profiles(client));
  return caches.get(client);
}
var Profiles = class {
  #client;
  /** In order of last use. */
  #entries = /* @__PURE__ */ new Map();
  #events = new Emitter();
  #queue = [];
  #watched = /* @__PURE__ */ new Set();
  #watchTimer;
  /** @internal */
  constructor(client) {
    this.#client = client;
    client.on("profile", ({ user, version }) => this.#announced(user, version));
    client.on("node", ({ id }) => this.#moved(id));
    client.on("state", (state) => state === "closed" && clearTimeout(this.#watchTimer));
  }
  /** Returns a user's profile. A user without one has an empty `name`. */
  async get(user) {
    const entry = this.#use(user);
    return entry.profile?.known && Date.now() < entry.expires ? entry.profile : this.#load(user, entry);
  }
  /** Returns the profiles of several users, in the same order. */
  getAll(users) {
    return Promise.all(Array.from(users, (user) => this.get(user)));
  }
  /** Returns a cached profile at once, for rendering. It loads a missing one, and {@link Profiles.onChange} reports it. */
  peek(user) {
    const entry = this.#use(user);
    if (Date.now() >= entry.expires) void this.#load(user, entry);
    return entry.profile ?? entry.restored;
  }
  /** Calls `listener` whenever a profile is first loaded or has changed. It returns a function that removes the listener. */
  onChange(listener) {
    return this.#events.on("change", listener);
  }
  /** Changes the user's own profile, and returns it. Only backends may name another `user`. */
  async set(update, { user = "", signal } = {}) {
    return this.#store(await this.#client.query("users.set", [user, JSON.stringify(update)], signal));
  }
  /**
   * Uploads an image as the user's avatar, and returns the profile. Browsers crop and shrink the image first; elsewhere
   * it must be at most 45 KiB. To remove the avatar, call `set({ avatar: '' })`.
   */
  async setAvatar(image, { user = "", signal } = {}) {
    return this.#store(await this.#client.query("users.avatar.set", [user, await encodeAvatar(image)], signal));
  }
  /** Lists or searches the app's users. It rejects with `forbidden` if the app does not allow that. */
  async list({ query = "", cursor = "", limit = 0, signal } = {}) {
    const page = await this.#client.query("users.list", [query, cursor, String(limit)], signal);
    const users = await Promise.all((page.users ?? []).map((user) => this.#complete(user)));
    return { users, cursor: page.cursor ?? "", incomplete: page.incomplete ?? false };
  }
  /** Returns up to 20 members of a room whose names match a query, best first. It also works if the app hides its users. */
  async findMembers(room, query, signal) {
    const { people = [] } = await this.#client.query("rooms.show", [room, "", `name=${query}`], signal);
    return this.getAll(people.map(({ user }) => user));
  }
  /** @internal Shows a name that the device has stored, until the profile is loaded. */
  restore(user, name) {
    const entry = this.#use(user);
    if (entry.profile) return;
    entry.restored = { user, name, avatar: "", fields: {}, version: 0, known: true, restricted: false };
    this.#events.emit("change", entry.restored);
  }
  /** Returns a user's entry, and makes it the most recently used. */
  #use(user) {
    const entry = this.#entries.get(user) ?? { expires: 0 };
    this.#entries.delete(user);
    this.#entries.set(user, entry);
    if (this.#entries.size > cachedUsers) this.#entries.delete(this.#entries.keys().next().value);
    if (entry.profile && !this.#watched.has(user)) this.#scheduleWatch();
    return entry;
  }
  #load(user, entry) {
    if (entry.loading) return entry.loading;
    const announced = entry.announced;
    entry.loading = new Promise((resolve, reject) => {
      const fresh = announced !== void 0 && announced !== entry.profile?.version;
      if (this.#queue.push({ user, fresh, resolve, reject }) === 1) queueMicrotask(() => this.#flush());
    });
    entry.loading.then((profile) => {
      entry.loading = void 0;
      if (entry.announced !== announced && entry.announced !== profile.version) void this.#load(user, entry);
    }, () => {
      entry.loading = void 0;
      entry.expires = Date.now() + retryAfter;
    });
    return entry.loading;
  }
  #flush() {
    while (this.#queue.length > 0) void this.#fetch(this.#queue.splice(0, batchUsers));
  }
  async #fetch(lookups) {
    try {
      const args = [JSON.stringify(lookups.map((lookup) => lookup.user)), ...lookups.some((lookup) => lookup.fresh) ? ["fresh"] : []];
      const { profiles, unknown = [], more = [] } = await this.#client.query("users.profiles", args);
      const found = new Map([...profiles ?? [], ...unknown.map((user) => ({ user, known: false }))].map((p) => [p.user, p]));
      for (const { user, fresh, resolve, reject } of lookups) {
        if (found.has(user)) this.#store(found.get(user), fresh).then(resolve, reject);
        else if (!more.includes(user)) reject(new StarlingError3("unavailable", `the profile of ${JSON.stringify(user)} is unavailable`, { retryable: true }));
      }
      if (more.length > 0) void this.#fetch(lookups.filter((lookup) => more.includes(lookup.user)));
    } catch (e) {
      const divisible = lookups.length > 1 && e instanceof StarlingError3 && (e.code === "bad_request" || e.code === "too_large");
      if (divisible) for (const half of [lookups.splice(0, lookups.length >> 1), lookups]) void this.#fetch(half);
      else for (const { reject } of lookups) reject(e);
    }
  }
  /** Fills in the values that a node leaves out, and makes the avatar's URL absolute. */
  async #complete({ user, name = "", avatar = "", fields = {}, version = 0, known = true, restricted = false }) {
    return { user, name, avatar: avatar.startsWith("/") ? await this.#client.at(avatar) : avatar, fields, version, known, restricted };
  }
  /** Caches an answer unless it is from a replica that lags behind the cache, and returns the cached profile. */
  async #store(answered, fresh = false) {
    const profile = await this.#complete(answered);
    const entry = this.#use(profile.user);
    const before = entry.profile;
    entry.expires = Date.now() + freshFor;
    if (before && !fresh && profile.version < before.version) return before;
    entry.avatarNode = answered.avatar?.startsWith("/") ? this.#client.node.id : void 0;
    if (before && JSON.stringify(profile) === JSON.stringify(before)) return before;
    entry.profile = profile;
    this.#scheduleWatch();
    this.#events.emit("change", profile);
    return profile;
  }
  /** The previous node may be gone, so avatar URLs that point to it are replaced at their next use. */
  #moved(node) {
    for (const entry of this.#entries.values()) if (entry.avatarNode && entry.avatarNode !== node) entry.expires = 0;
  }
  #announced(user, version) {
    const entry = this.#entries.get(user);
    if (!entry || version === entry.announced) return;
    entry.announced = version;
    if (version !== entry.profile?.version) void this.#load(user, entry);
  }
  /** Watches the most recently used users. Only IDs that a node has accepted qualify: an invalid one fails the whole list. */
  #scheduleWatch() {
    if (this.#client.state === "closed") return;
    this.#watchTimer ??= setTimeout(() => {
      this.#watchTimer = void 0;
      const users = [...this.#entries].filter(([, entry]) => entry.profile).slice(-watchedUsers).map(([user]) => user).reverse();
      if (users.every((user) => this.#watched.has(user))) return;
      this.#watched = new Set(users);
      this.#client.alsoWatch(users);
    }, watchEvery);
  }
};

// src/chatai/names.ts
async function namesIn({ client, name: room }, turns) {
  const users = new Set(turns.flatMap(({ user, mentions = [] }) => isDirect(room) ? mentions : [user, ...mentions]));
  users.delete(client.user);
  const profiles = await Promise.all([...users].map((user) => profilesOf(client).get(user).catch(() => ({ user, name: "" }))));
  const taken = new Set(users);
  return new Map(profiles.map(({ user, name }) => {
    let distinct = name || user;
    for (let n = 2; distinct !== user && taken.has(distinct); n++) distinct = `${name} (${n})`;
    taken.add(distinct);
    return [user, distinct];
  }));
}
function withNames({ content, mentions = [] }, names) {
  if (mentions.length === 0) return content;
  const ids = [...mentions].sort((a, b) => b.length - a.length).map((id) => id.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"));
  const pattern = new RegExp(`\`[^\`]+\`|(?<![\\w/])[@\uFF20](${ids.join("|")})(?![\\w-])`, "g");
  return content.replace(pattern, (whole, id) => names.has(id) ? `@${names.get(id)}` : whole);
}

// src/chatai/context.ts
async function currentMessage(room, seq, signal) {
  const [raw] = (await room.history(seq - 1, { limit: 1, linearizable: true, signal })).events;
  if (raw?.seq !== seq || raw.kind !== "message" || raw.removed) return void 0;
  const { events } = await room.messages({ after: seq - 1, before: seq + 1, thread: raw.thread, linearizable: true, signal });
  return events.find((event) => event.seq === seq && !event.removed && !event.fold?.gone);
}
async function hops(room, message, limit, signal) {
  let count = 0;
  for (let next = message; next?.stream && ++count < limit && next.replyTo; ) {
    [next] = (await room.history(next.replyTo - 1, { limit: 1, linearizable: true, signal })).events;
  }
  return count;
}
async function contextOf(room, trigger, answerSeq, limits, signal) {
  const bot = room.client.user;
  const range = { thread: trigger.thread, linearizable: true, signal };
  const [root, earlier, later] = await Promise.all([
    trigger.thread ? currentMessage(room, trigger.thread, signal) : void 0,
    room.messages({ ...range, before: trigger.seq, asker: trigger.user, limit: Math.min(200, 2 * limits.contextMessages) }),
    answerSeq > trigger.seq + 1 ? room.messages({ ...range, after: trigger.seq, before: answerSeq, limit: 200 }) : void 0
  ]);
  const events = [
    ...root ? [root] : [],
    ...earlier.events.filter((event) => event.seq !== root?.seq),
    ...(later?.events ?? []).filter((event) => event.user === bot && (event.replyTo ?? Infinity) < trigger.seq),
    trigger
  ];
  const messages = [];
  let bytes = 0;
  const turns = dialogue(events, bot);
  const names = await namesIn(room, turns);
  for (const turn of turns.reverse()) {
    const { user, stream } = turn;
    const content = withNames(turn, names);
    if (!content || stream?.state === "failed") continue;
    bytes += new TextEncoder().encode(content).length;
    if (messages.length >= limits.contextMessages || messages.length > 0 && bytes > limits.contextBytes) break;
    messages.unshift(user === bot ? { role: "assistant", content } : { role: "user", content: isDirect(room.name) ? content : `${names.get(user)}: ${content}` });
  }
  return messages;
}

// src/chatai/answer.ts
var maxAttempts = 3;
async function claim(room, trigger, takeoverMs, signal) {
  let existing;
  try {
    return await openStream(room, { id: `answer-${trigger.seq}`, replyTo: trigger.seq, thread: trigger.thread, ttl: trigger.ttl, restart: false });
  } catch (error) {
    if (!(error instanceof StreamExistsError)) throw error;
    existing = error.existing;
  }
  while (existing) {
    const attempt = await stalled(room, existing, takeoverMs, signal);
    if (attempt === void 0) return void 0;
    try {
      return await restartStream(room, { ...existing, stream: { ...existing.stream, state: "open", attempt } });
    } catch (error) {
      if (!(error instanceof StarlingError4 && error.code === "conflict")) throw error;
      existing = await currentMessage(room, existing.seq, signal);
    }
  }
  return void 0;
}
async function stalled(room, answer, ms, signal) {
  let timer;
  let expired = false;
  const restartTimer = () => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      expired = true;
      reader.close();
    }, ms);
  };
  const reader = readStream(room, answer, { signal, onUpdate: restartTimer });
  restartTimer();
  try {
    await reader.done;
    return void 0;
  } catch (error) {
    if (!expired) throw error;
    return reader.current.attempt;
  } finally {
    clearTimeout(timer);
  }
}
async function generate(room, message, answer, handler, options, stop) {
  const { signal } = answer;
  const abandon = () => answer.abandon();
  if (stop.aborted) return abandon();
  stop.addEventListener("abort", abandon);
  try {
    if (answer.attempt >= maxAttempts) throw new Error(`gave up on message ${message.seq} in room ${room.name} after ${maxAttempts} attempts`);
    const messages = await contextOf(room, message, answer.seq, options, signal);
    if (messages.length === 0) throw new Error(`message ${message.seq} in room ${room.name} has no question to answer`);
    const aborted = new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
    signal.throwIfAborted();
    await Promise.race([aborted, (async () => {
      const source = await handler({ room, message, messages, signal, answer });
      if (source !== void 0) await answer.write(source);
    })()]);
    if (!signal.aborted && !answer.text) throw new Error(`the handler produced no text for message ${message.seq} in room ${room.name}`);
  } catch (error) {
    if (!signal.aborted) {
      options.onError(error);
      await answer.fail(options.failureText);
    }
  } finally {
    stop.removeEventListener("abort", abandon);
  }
  await answer.end();
}

// src/chatai/worker.ts
function mayTrigger(event, bot) {
  return event.kind === "edit" ? event.user !== bot && event.stream?.state === "done" : addresses(event, bot) && !event.stream && !event.imported;
}
var RoomWorker = class {
  constructor(room, cursor, handler, options, signal) {
    this.room = room;
    this.cursor = cursor;
    this.handler = handler;
    this.options = options;
    this.signal = signal;
  }
  room;
  cursor;
  handler;
  options;
  signal;
  /** The room may have events that the current pass does not see. */
  dirty = false;
  #current;
  /** Notes new events. During an answer, it looks for the asker's `/stop` at once. */
  wake() {
    this.dirty = true;
    this.#checkStop().catch((error) => this.signal.aborted || this.options.onError(error));
  }
  /** Handles all events after the cursor. */
  async catchUp() {
    const { room, signal } = this;
    this.dirty = false;
    for (let more = true; more; ) {
      const range = { limit: 200, linearizable: true, signal };
      let page = await room.history(this.cursor, range);
      const from = new Date(Math.max(1, Date.now() - this.options.maxAgeMs));
      if (page.more && (page.events.at(-1)?.time ?? from) < from) page = await room.history(0, { ...range, from });
      for (const event of page.events) {
        if (event.time >= from && mayTrigger(event, room.client.user)) await this.#handle(event);
        this.cursor = event.seq;
      }
      const last = page.events.at(-1);
      if (!last) return;
      await room.read(last).committed;
      more = page.more;
    }
  }
  async #handle(event) {
    const { room, options, signal } = this;
    const bot = room.client.user;
    const trigger = await currentMessage(room, event.target ?? event.seq, signal);
    if (!trigger?.content || !addresses(trigger, bot) || commandOf(trigger, bot) === "stop") return;
    if (await hops(room, trigger, options.maxHops, signal) >= options.maxHops) return;
    try {
      const answer = await claim(room, trigger, options.takeoverMs, signal);
      if (!answer) return;
      this.#current = { trigger, answer, checked: trigger.seq };
      if (answer.seq > trigger.seq + 1) this.wake();
      await generate(room, trigger, answer, this.handler, options, signal);
    } catch (error) {
      if (signal.aborted || error instanceof StarlingError5 && error.unknown) throw error;
      options.onError(error);
    } finally {
      this.#current = void 0;
    }
  }
  async #checkStop() {
    const current = this.#current;
    for (let more = true; current && more && current === this.#current; ) {
      const page = await this.room.history(current.checked, { limit: 200, linearizable: true, signal: this.signal });
      current.checked = Math.max(current.checked, page.events.at(-1)?.seq ?? 0);
      more = page.more && page.events.length > 0;
      if (page.events.some((event) => event.user === current.trigger.user && commandOf(event, this.room.client.user) === "stop")) {
        return void await cancelStream(this.room, current.answer.seq, { signal: this.signal });
      }
    }
  }
};

// src/chatai/bot.ts
var retryMs = 1e3;
var Bot = class _Bot {
  #client;
  #handler;
  #options;
  #stop = new AbortController();
  #cleanup = [];
  /** The rooms that have work, and the named rooms. */
  #workers = /* @__PURE__ */ new Map();
  #releases = /* @__PURE__ */ new Map();
  #waiting = /* @__PURE__ */ new Set();
  #running = /* @__PURE__ */ new Set();
  constructor(client, handler, options) {
    [this.#client, this.#handler, this.#options] = [client, handler, withDefaults(options)];
    this.#cleanup.push(client.on("state", (state) => {
      if (state === "closed") this.stop();
    }));
  }
  /** @internal */
  static async start(client, handler, options) {
    if (typeof handler !== "function") throw new StarlingError6("bad_request", `invalid handler ${String(handler)}: must be a function`);
    const bot = new _Bot(client, handler, options);
    try {
      await Promise.all([
        bot.#subscribe(inboxOf(client.user), (event) => bot.#onConversation(event.conversation), () => bot.#scanInbox()),
        ...bot.#options.rooms.map((name) => bot.#subscribe(name, (event) => mayTrigger(event, client.user) && bot.#wake(name, 0), () => bot.#wake(name, 0)))
      ]);
      return bot;
    } catch (error) {
      bot.stop();
      throw error;
    }
  }
  /** Stops answering. Unfinished answers stay open, so that another instance or the next run restarts them. The client stays connected. */
  stop() {
    this.#stop.abort(new StarlingError6("closed", "the bot was stopped"));
    for (const undo of this.#cleanup.splice(0)) undo();
    for (const name of this.#workers.keys()) this.#forget(name);
  }
  /** Subscribes to new events, and calls `catchUp` for the earlier ones. It does both again if the position is lost. */
  async #subscribe(name, onEvent, catchUp) {
    const { room, release } = this.#client.privateRoom(name);
    this.#cleanup.push(release);
    const begin = () => room.follow().then(catchUp);
    room.on("event", onEvent);
    await begin();
    room.on("end", (error) => {
      if (error.code !== "too_far" && error.code !== "epoch_changed") return this.#report(error);
      const worker = this.#workers.get(name);
      if (worker && error.code === "epoch_changed") worker.cursor = 0;
      pause(retryMs, this.#stop.signal).then(begin).catch((error2) => this.#report(error2));
    });
  }
  async #scanInbox() {
    const inbox = this.#client.room(inboxOf(this.#client.user));
    for (let before = 0; ; ) {
      const page = await inbox.messages({ before, limit: 200, linearizable: true, signal: this.#stop.signal });
      const recent = page.events.filter((event) => event.time.getTime() >= Date.now() - this.#options.maxAgeMs);
      for (const event of recent) this.#onConversation(event.conversation);
      if (page.first <= page.cut + 1 || recent.length < page.events.length) return;
      before = page.first;
    }
  }
  #onConversation(conversation) {
    if (!conversation || conversation.deleted || conversation.head <= conversation.read) return;
    const { room, role, read, mentions } = conversation;
    if (role === "banned" || (role === "invited" || role === "outsider") && mentions.length === 0) return;
    this.#wake(room, read);
  }
  /** Schedules a pass over a room. A room that is not being served starts after the event `read`. */
  #wake(name, read) {
    if (this.#stop.signal.aborted) return;
    let worker = this.#workers.get(name);
    if (!worker) {
      const { room, release } = this.#client.privateRoom(name);
      this.#releases.set(name, release);
      worker = new RoomWorker(room, read, this.#handler, this.#options, this.#stop.signal);
      this.#workers.set(name, worker);
    }
    worker.wake();
    if (!this.#running.has(name)) this.#waiting.add(name);
    this.#dispatch();
  }
  #dispatch() {
    for (const name of this.#waiting) {
      if (this.#running.size >= this.#options.concurrency || this.#stop.signal.aborted) return;
      this.#waiting.delete(name);
      this.#running.add(name);
      void this.#serve(name, this.#workers.get(name));
    }
  }
  async #serve(name, worker) {
    try {
      await worker.catchUp();
    } catch (error) {
      this.#report(error);
      if (error instanceof StarlingError6 && error.unknown) {
        worker.dirty = true;
        await pause(retryMs, this.#stop.signal).catch(() => {
        });
      }
    }
    this.#running.delete(name);
    if (worker.dirty) this.#waiting.add(name);
    else if (!this.#options.rooms.includes(name)) this.#forget(name);
    this.#dispatch();
  }
  #forget(name) {
    this.#releases.get(name)?.();
    this.#releases.delete(name);
    this.#workers.delete(name);
  }
  #report(error) {
    if (!this.#stop.signal.aborted && !(error instanceof StarlingError6 && error.code === "closed")) this.#options.onError(error);
  }
};
function runBot(client, handler, options = {}) {
  return Bot.start(client, handler, options);
}
export {
  runBot
};
