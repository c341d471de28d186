// src/push/browser.ts
import { StarlingError } from "./starling.js";

// src/push/devices.ts
function registerDevice(client, { device, ...registration }, signal) {
  return client.query("push.register", [device, JSON.stringify(registration)], signal);
}
async function unregisterDevice(client, device, signal) {
  await client.query("push.unregister", [device], signal);
}
async function listDevices(client, signal) {
  return (await client.query("push.devices", [], signal)).devices;
}
async function vapidKey(client, signal) {
  return (await client.query("push.key", [], signal)).key;
}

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

// src/push/browser.ts
var dom = (registration) => registration;
function pushSupported() {
  return "PushManager" in globalThis && "Notification" in globalThis && "serviceWorker" in navigator;
}
async function subscribeBrowser(client, registration, signal, options) {
  if (!registration.pushManager) throw new StarlingError("unsupported", "this browser has no Web Push: check pushSupported() first");
  if (await Notification.requestPermission() !== "granted") {
    throw new StarlingError("forbidden", "notifications are blocked for this site: allow them in the browser's settings");
  }
  await inTurn(() => subscribe(client, dom(registration), signal, options));
}
async function resumeBrowser(client, registration, signal, options) {
  const owner = await readOwner(registration.scope);
  if (!owner) return false;
  const keep = owns(client, owner) && Notification.permission === "granted";
  await (keep ? inTurn(() => subscribe(client, dom(registration), signal, options)) : unsubscribeBrowser(client, registration, signal));
  return keep;
}
async function unsubscribeBrowser(client, registration, signal) {
  if (!registration.pushManager) return;
  const owner = await readOwner(registration.scope);
  await forget(dom(registration));
  if (owns(client, owner)) await unregisterDevice(client, owner.device, signal);
}
async function closeNotifications(registration, isRead) {
  for (const notification of await dom(registration).getNotifications?.() ?? []) {
    const message = notification.data?.starling;
    if (message && isRead(message)) notification.close();
  }
}
function onNotificationClick(listener) {
  const receive = ({ data }) => data?.type === clickMessage && listener({ room: data.room, seq: data.seq, ...data.thread && { thread: data.thread } });
  navigator.serviceWorker.addEventListener("message", receive);
  return () => navigator.serviceWorker.removeEventListener("message", receive);
}
var owns = (client, owner) => owner?.app === client.app && owner.user === client.user;
var lastSubscribe = Promise.resolve();
function inTurn(work) {
  const result = lastSubscribe.then(work);
  lastSubscribe = result.catch(() => {
  });
  return result;
}
async function subscribe(client, registration, signal, options) {
  const { pushManager, scope } = registration;
  const encoded = await vapidKey(client, signal);
  if (!encoded) throw new StarlingError("unsupported", `app ${JSON.stringify(client.app)} has not turned on Web Push: see edge-node push --help`);
  const key = Uint8Array.from(atob(encoded.replaceAll("-", "+").replaceAll("_", "/")), (c) => c.charCodeAt(0));
  const before = await readOwner(scope);
  if (!owns(client, before)) await forget(registration);
  const existing = await pushManager.getSubscription();
  if (existing && String(new Uint8Array(existing.options.applicationServerKey ?? new ArrayBuffer(0))) !== String(key)) await existing.unsubscribe();
  const { endpoint = "", keys = {} } = (await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: key })).toJSON();
  const device = options?.device ?? (owns(client, before) ? before.device : `web-${crypto.randomUUID()}`);
  const owner = { app: client.app, user: client.user, device };
  await writeOwner(scope, { ...owns(client, before) && before, ...owner });
  try {
    await registerDevice(client, { ...options, device, provider: "webpush", address: endpoint, p256dh: keys.p256dh, auth: keys.auth }, signal);
  } catch (e) {
    if (!owns(client, before)) await forget(registration);
    throw e;
  }
  const registered = { endpoint, auth: keys.auth ?? "", key: [...key], origins: client.origins ?? [] };
  if (owns(client, await readOwner(scope))) await writeOwner(scope, { ...owner, registered });
}
async function forget(registration) {
  await writeOwner(registration.scope, void 0);
  await closeNotifications(registration, () => true);
  await navigator.clearAppBadge?.().catch(() => {
  });
  await (await registration.pushManager.getSubscription())?.unsubscribe();
}

// src/push/preferences.ts
function getPreferences(client, signal) {
  return client.query("push.preferences", [], signal);
}
function setPreferences(client, change, signal) {
  return client.query("push.preferences.set", [JSON.stringify(change.quiet_hours === null ? { ...change, quiet_hours: {} } : change)], signal);
}
export {
  closeNotifications,
  getPreferences,
  listDevices,
  onNotificationClick,
  pushSupported,
  registerDevice,
  resumeBrowser,
  setPreferences,
  subscribeBrowser,
  unregisterDevice,
  unsubscribeBrowser,
  vapidKey
};
