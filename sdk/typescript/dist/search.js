// src/search/highlights.ts
function splitHighlights({ text, highlights }) {
  const parts = [];
  let at = 0;
  const add = (end, match) => {
    if (end > at) parts.push({ text: text.slice(at, at = end), match });
  };
  for (const { start, end } of highlights) {
    add(start, false);
    add(end, true);
  }
  add(text.length, false);
  return parts;
}
function toIndexes(text, ranges) {
  const bytes = new TextEncoder().encode(text);
  const indexes = new Uint32Array(bytes.length + 1);
  bytes.forEach((byte, i) => {
    indexes[i + 1] = indexes[i] + (byte >= 240 ? 2 : byte >> 6 === 2 ? 0 : 1);
  });
  return ranges.map(({ start, end }) => ({ start: indexes[start] ?? text.length, end: indexes[end] ?? text.length }));
}

// src/search/query.ts
async function searchPage(client, query, options = {}) {
  const { room = "", limit = 0, cursor = "", timeZone = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "", user = "", linearizable, signal } = options;
  const args = [query, room, String(limit), cursor, timeZone, user, ...linearizable ? ["linearizable"] : []];
  const { hits, cursor: next = "", unreachable = [], rooms_limited = false } = await client.query("messages.search", args, signal);
  return {
    hits: (hits ?? []).map((hit) => hitOf(client, hit)),
    cursor: next,
    incomplete: unreachable.length > 0 || rooms_limited,
    unreachable: unreachable.flatMap((gap) => gap.room || [])
  };
}
async function* searchMessages(client, query, options = {}) {
  let { cursor } = options;
  do {
    const page = await searchPage(client, query, { ...options, cursor });
    if (page.incomplete) options.onIncomplete?.(page);
    yield* page.hits;
    cursor = page.cursor;
  } while (cursor);
}
function hitOf(client, { room, event: encoded, highlights = [], truncated = false }) {
  const event = client.decodeEvent(room, Uint8Array.from(atob(encoded), (c) => c.charCodeAt(0)));
  const marked = (text, field, index = 0) => ({
    text,
    highlights: toIndexes(text, highlights.filter((range) => range.field === field && (range.index ?? 0) === index))
  });
  const name = fileName(event);
  return {
    event,
    ...name === void 0 ? marked(event.content, "content") : marked(name, "file"),
    truncated,
    attachments: (event.attachments ?? []).map((file, index) => marked(file.name ?? "", "attachment", index))
  };
}
function fileName({ type, content }) {
  try {
    const name = type === "file" && JSON.parse(content).name;
    return typeof name === "string" ? name : void 0;
  } catch {
    return void 0;
  }
}
export {
  searchMessages,
  searchPage,
  splitHighlights
};
