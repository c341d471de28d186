// src/records.ts
import { inboxOf } from "./starling.js";
async function watchRecords(client, collection, onChange, signal) {
  const { room: inbox, release } = client.privateRoom(inboxOf(client.user));
  inbox.list = { options: () => ({ noUpdates: true }) };
  let records = /* @__PURE__ */ new Map();
  let closed = false;
  const close = () => {
    closed = true;
    release();
  };
  const start = async (signal2) => {
    const { all, after, epoch } = await snapshot(client, collection, signal2);
    if (closed) return;
    records = all;
    onChange(records);
    await inbox.follow({ after, epoch }, signal2);
  };
  inbox.on("event", ({ kind, key, subject, content }) => {
    if (kind !== "record" || key !== collection || !subject) return;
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
async function snapshot(client, collection, signal) {
  const read = async (after) => {
    const value = { room: inboxOf(client.user), linearizable: true, derived: true, records: { collection, after } };
    return (await client.ask({ case: "history", value }, "page", signal)).value;
  };
  const first = await read("");
  const all = [];
  for (let page = first; ; page = await read(all.at(-1)[0])) {
    const found = page.events.flatMap(({ detail, content }) => detail?.key === collection ? [[detail.subject, content]] : []);
    all.push(...found);
    if (!page.hasMore || found.length === 0) return { all: new Map(all), after: Number(first.headSeq), epoch: Number(first.epoch) };
  }
}

// src/saved.ts
async function saveMessage(client, { room, seq }, signal) {
  await client.query("messages.save", [room, String(seq)], signal);
}
async function unsaveMessage(client, { room, seq }, signal) {
  await client.query("messages.unsave", [room, String(seq)], signal);
}
function listSaved(client, cursor = "", signal) {
  return client.query("messages.saved", [cursor], signal);
}
function watchSaved(client, onChange, signal) {
  return watchRecords(client, "saved", (records) => onChange([...records.values()].flatMap(decode)), signal);
}
function decode(content) {
  try {
    const { v, room, seq } = JSON.parse(content);
    return v === 1 ? [{ room, seq }] : [];
  } catch {
    return [];
  }
}
export {
  listSaved,
  saveMessage,
  unsaveMessage,
  watchSaved
};
