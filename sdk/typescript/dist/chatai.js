// src/chatai/bot.ts
import { StarlingError as StarlingError4, inboxOf } from "./starling.js";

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
  if (event.forward || !addresses(event, bot)) return void 0;
  const text = event.content.trim();
  const command = text.startsWith(`@${bot}`) ? text.slice(bot.length + 1).trim() : text;
  return command === "/stop" || command === "/regenerate" ? command : void 0;
}
function dialogue(events, bot) {
  const authors = new Map(events.map((event) => [event.seq, event.user]));
  const turns = [];
  for (const event of events) {
    if (event.kind !== "message" || event.removed || event.fold?.gone) continue;
    const command = commandOf(event, bot);
    if (!command) turns.push(event);
    if (command !== "/regenerate") continue;
    const asked = turns.findLast((turn) => turn.user === event.user && addresses(turn, bot))?.seq ?? 0;
    const replaced = turns.findLastIndex((turn) => turn.user === bot && (turn.replyTo ?? 0) >= asked && authors.get(turn.replyTo ?? 0) === event.user);
    if (replaced >= 0) turns.splice(replaced, 1);
  }
  const position = (turn) => turn.user === bot && turn.replyTo ? turn.replyTo + 0.5 : turn.seq;
  return turns.sort((a, b) => position(a) - position(b));
}

// src/chatai/worker.ts
import { StarlingError as StarlingError3 } from "./starling.js";
import { cancelStream } from "./streams.js";

// src/chatai/answer.ts
import { StarlingError as StarlingError2 } from "./starling.js";
import { StreamExistsError, openStream, readStream, restartStream } from "./streams.js";

// src/chatai/names.ts
var batchUsers = 100;
async function loadNames(client, users) {
  const names = /* @__PURE__ */ new Map();
  while (users.length > 0) {
    const { profiles, more = [] } = await client.query("users.profiles", [JSON.stringify(users.splice(0, batchUsers))]).catch(() => ({}));
    for (const { user, name } of profiles ?? []) names.set(user, name);
    users.push(...more);
  }
  return names;
}
async function namesIn({ client, name: room }, turns) {
  const users = new Set(turns.flatMap(({ user, mentions = [] }) => isDirect(room) ? mentions : [user, ...mentions]));
  users.delete(client.user);
  const names = await loadNames(client, [...users]);
  const taken = new Set(users);
  return new Map([...users].map((user) => {
    const name = names.get(user);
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
  turns.splice(turns.findLastIndex((turn) => turn.user === trigger.user && addresses(turn, bot)) + 1);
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
    if (attempt === void 0) break;
    try {
      return await restartStream(room, { ...existing, stream: { ...existing.stream, state: "open", attempt } });
    } catch (error) {
      if (!(error instanceof StarlingError2 && error.code === "conflict")) throw error;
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
    this.cursor = cursor;
    this.#room = room;
    this.#handler = handler;
    this.#options = options;
    this.#signal = signal;
  }
  cursor;
  /** The room may have events that the current pass does not see. */
  dirty = false;
  #current;
  #room;
  #handler;
  #options;
  #signal;
  /** Notes new events. During an answer, it looks for the asker's `/stop` at once. */
  wake() {
    this.dirty = true;
    this.#checkStop().catch((error) => this.#signal.aborted || this.#options.onError(error));
  }
  /** Handles all events after the cursor. */
  async catchUp() {
    const room = this.#room;
    const signal = this.#signal;
    this.dirty = false;
    for (let more = true; more; ) {
      const range = { limit: 200, linearizable: true, signal };
      let page = await room.history(this.cursor, range);
      const from = new Date(Math.max(1, Date.now() - this.#options.maxAgeMs));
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
    const room = this.#room;
    const signal = this.#signal;
    const options = this.#options;
    const bot = room.client.user;
    const trigger = await currentMessage(room, event.target ?? event.seq, signal);
    if (!trigger?.content || !addresses(trigger, bot) || commandOf(trigger, bot) === "/stop") return;
    if (await hops(room, trigger, options.maxHops, signal) >= options.maxHops) return;
    try {
      const answer = await claim(room, trigger, options.takeoverMs, signal);
      if (!answer) return;
      this.#current = { trigger, answer, checked: trigger.seq };
      if (answer.seq > trigger.seq + 1) this.wake();
      await generate(room, trigger, answer, this.#handler, options, signal);
    } catch (error) {
      if (signal.aborted || error instanceof StarlingError3 && error.unknown) throw error;
      options.onError(error);
    } finally {
      this.#current = void 0;
    }
  }
  async #checkStop() {
    const current = this.#current;
    for (let more = true; current && more && current === this.#current; ) {
      const page = await this.#room.history(current.checked, { limit: 200, linearizable: true, signal: this.#signal });
      current.checked = Math.max(current.checked, page.events.at(-1)?.seq ?? 0);
      more = page.more && page.events.length > 0;
      if (page.events.some((event) => event.user === current.trigger.user && commandOf(event, this.#room.client.user) === "/stop")) {
        return void await cancelStream(this.#room, current.answer.seq, { signal: this.#signal });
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
    if (typeof handler !== "function") throw new StarlingError4("bad_request", `invalid handler ${String(handler)}: must be a function`);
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
    this.#stop.abort(new StarlingError4("closed", "the bot was stopped"));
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
      if (error instanceof StarlingError4 && error.unknown) {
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
    if (!this.#stop.signal.aborted && !(error instanceof StarlingError4 && error.code === "closed")) this.#options.onError(error);
  }
};
function runBot(client, handler, options = {}) {
  return Bot.start(client, handler, options);
}
export {
  runBot
};
