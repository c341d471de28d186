// src/link-previews.ts
var disabledInterval = 6e4;
var disabledUntil = /* @__PURE__ */ new WeakMap();
async function getLinkPreview(client, message, link, signal) {
  if (Date.now() < (disabledUntil.get(client) ?? 0)) return void 0;
  const args = [message.room, String(message.seq), link, String(message.thread ?? 0)];
  const preview = await client.query("messages.link-preview", args, signal);
  if (preview.disabled) disabledUntil.set(client, Date.now() + disabledInterval);
  return preview.title || preview.image ? preview : void 0;
}
export {
  getLinkPreview
};
