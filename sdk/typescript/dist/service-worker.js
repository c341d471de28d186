// src/push/lock.ts
var alertLock = ({ app, user, room, seq }) => `starling.alert.${JSON.stringify([app, user, room, seq])}`;

// src/push/owner.ts
var clickMessage = "starling-notification-click";
var cacheName = "starling-push";
var keyOf = (scope) => new URL("starling-push-owner", scope).href;
async function readOwner(scope) {
  return (await caches.match(keyOf(scope), { cacheName }))?.json();
}
async function writeOwner(scope, owner) {
  const cache = await caches.open(cacheName);
  await (owner ? cache.put(keyOf(scope), new Response(JSON.stringify(owner))) : cache.delete(keyOf(scope)));
}

// src/push/renew.ts
var pauses = [0, 2e3, 1e4];
var requestTimeout = 5e3;
async function renewSubscription({ scope, pushManager }) {
  for (const pause of pauses) {
    if (pause) await new Promise((resolve) => setTimeout(resolve, pause));
    const owner = await readOwner(scope);
    const old = owner?.registered;
    if (!old || Notification.permission !== "granted") return;
    const subscribe = () => pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: new Uint8Array(old.key) });
    const subscription = (await pushManager.getSubscription() ?? await subscribe().catch(() => void 0))?.toJSON();
    if (!subscription) continue;
    const { endpoint = "", keys: { auth = "" } = {} } = subscription;
    if (endpoint === old.endpoint && auth === old.auth) return;
    const accepted = await request(owner, old, subscription);
    if (accepted === void 0) continue;
    if ((await readOwner(scope))?.registered?.auth !== old.auth) return;
    return writeOwner(scope, { ...owner, registered: accepted ? { ...old, endpoint, auth } : void 0 });
  }
}
async function request({ app, user, device }, old, subscription) {
  const body = JSON.stringify({ app, user, device, old_auth: old.auth, subscription });
  for (const origin of old.origins) {
    const options = { method: "POST", body, redirect: "error", signal: AbortSignal.timeout(requestTimeout) };
    const response = await fetch(`${origin}/v1/push/renew`, options).catch(() => void 0);
    if (response?.status === 204) return true;
    if (response?.status === 401) return false;
  }
  return void 0;
}

// src/service-worker.ts
var ringVibration = [800, 400, 800, 400, 800];
var ringTimeout = 45e3;
var worker = globalThis;
function handlePush(options = {}) {
  let last = Promise.resolve();
  let renewal = Promise.resolve();
  const renew = (event) => {
    renewal = renewal.then(() => renewSubscription(worker.registration)).catch(() => {
    });
    event.waitUntil(renewal);
  };
  worker.addEventListener("pushsubscriptionchange", renew);
  worker.addEventListener("push", (event) => {
    const payload = parse(event);
    if (!payload) return;
    const work = last.then(() => show(payload, options));
    last = work.catch(() => {
    });
    event.waitUntil(work);
    renew(event);
  });
  worker.addEventListener("notificationclick", (event) => {
    const payload = event.notification.data?.starling;
    if (!payload) return;
    event.notification.close();
    event.waitUntil(open(payload, options));
  });
}
function parse(event) {
  try {
    const sent = event.data?.json();
    const { app, user, room = "", seq = 0, title = "", body = "", sender = "", badge = 0, tag = "", clear = false, quiet = false } = sent;
    return app && user ? { ...sent, app, user, room, seq, title, body, sender, badge, tag, clear, quiet } : void 0;
  } catch {
    return void 0;
  }
}
async function isForOwner({ app, user }) {
  const owner = await readOwner(worker.registration.scope);
  return owner?.app === app && owner.user === user;
}
function replaces(pushed, { tag, data }) {
  const old = data?.starling;
  if (old?.user !== pushed.user) return false;
  const sameConversation = old.room === pushed.room && (old.thread ?? 0) === (pushed.thread ?? 0);
  return tag === pushed.tag || data.fromPage && sameConversation;
}
async function alertedByPage(payload) {
  const locks = await navigator.locks?.query().catch(() => void 0);
  return !!locks?.held?.some(({ name }) => name === alertLock(payload));
}
async function show(pushed, { accept = isForOwner, notification }) {
  if (!await accept(pushed)) return;
  const { registration } = worker;
  const all = await registration.getNotifications();
  const shown = all.filter((n) => replaces(pushed, n));
  for (const old of all) if (!shown.includes(old) && old.data?.ringsUntil < Date.now()) old.close();
  const before = shown[shown.length - 1]?.data.starling;
  const late = before && (before.seq > pushed.seq || before.seq === pushed.seq && before.call === "missed");
  const payload = late && !pushed.quiet && !pushed.clear ? before : pushed;
  if (payload === pushed) void navigator.setAppBadge?.(pushed.badge).catch(() => {
  });
  for (const old of shown) {
    const replacedByTag = old.tag === pushed.tag && "renotify" in old;
    if (!replacedByTag || payload.clear) old.close();
  }
  if (payload.clear) return;
  const { title = payload.title || "New message", ...custom } = notification?.(payload) ?? {};
  const quiet = payload.quiet || await alertedByPage(payload);
  const isNew = !before || payload.seq > before.seq || !payload.room;
  const renotify = !!payload.tag && !quiet && isNew;
  const onlyUpdates = before && !renotify;
  const silent = quiet || onlyUpdates || null;
  const ringing = payload.call === "ringing" && { requireInteraction: true, ...!silent && { vibrate: ringVibration } };
  await registration.showNotification(title, { body: payload.body, ...ringing, ...custom, tag: pushed.tag, renotify, silent, data: { starling: payload, ...ringing && { ringsUntil: Date.now() + ringTimeout } } });
}
async function open(payload, { url }) {
  const { room, seq, thread } = payload;
  const { scope } = worker.registration;
  const page = (await worker.clients.matchAll({ type: "window", includeUncontrolled: true })).find((client) => client.url.startsWith(scope));
  if (!page) return worker.clients.openWindow(url?.(payload) ?? (room ? `${scope}?room=${encodeURIComponent(room)}` : scope));
  if (room) page.postMessage({ type: clickMessage, room, seq, ...thread && { thread } });
  return page.focus();
}
export {
  handlePush
};
