import { signal } from '@preact/signals'
import type { Client } from '@starling-im/client'
import { closeNotifications, onNotificationClick, pushSupported, resumeBrowser, subscribeBrowser, unsubscribeBrowser, vapidKey } from '@starling-im/client/push'
import { type ConversationItem, useConversations } from '@starling-im/react'
import { useEffect } from 'react'
import { remember, savedAccount, staying } from './account'
import { signInId } from './secret'

/** `unavailable`: the browser has no Web Push, or the app has not configured it. `blocked`: the user denied the permission. */
export type NotificationState = 'unavailable' | 'blocked' | 'off' | 'changing' | 'on'

export const notificationState = signal<NotificationState>('unavailable')
/** Why the last change failed. */
export const notificationProblem = signal('')

/** How long a request to a node may take, in milliseconds. */
const requestTimeout = 10_000

/** Restores the user's notification setting, opens the room of a clicked notification, and closes those that have been read. */
export function useNotifications(client: Client | undefined, open: (room: string) => void): void {
  const { conversations, unread } = useConversations()
  const on = notificationState.value === 'on'
  useEffect(() => {
    if (!client || !pushSupported()) return
    void resume(client)
    return onNotificationClick(({ room }) => open(room))
  }, [client, open])
  useEffect(() => {
    if (on) clearRead(conversations, unread).catch(() => {})
  }, [on, conversations, unread])
}

/** Nodes remove the push device with this name when the sign-in ends. */
function pushOptions(): { device?: string } {
  const id = signInId(savedAccount()?.secret)
  return { device: id && `sign-in-${id}` }
}

async function resume(client: Client): Promise<void> {
  try {
    const registration = await ownRegistration()
    const on = !!registration && (await resumeBrowser(client, registration, undefined, pushOptions()))
    settle(on, on || (await vapidKey(client).then(Boolean, () => false)))
  } catch (e) {
    if (client.state === 'closed') return
    // The earlier subscription may still work, so the user must be able to end it.
    notificationState.value = 'on'
    notificationProblem.value = (e as Error).message
  }
}

/** Turns notifications on or off. Call it from a click, because the browser may ask for permission. */
export async function setNotifications(client: Client, on: boolean): Promise<void> {
  if (!pushSupported() || notificationState.peek() === 'changing') return
  notificationState.value = 'changing'
  notificationProblem.value = ''
  try {
    if (on) {
      // Ask before the worker is installed: that can outlast the user's gesture.
      if ((await Notification.requestPermission()) !== 'granted') return settle(false)
      await subscribeBrowser(client, await install(), AbortSignal.timeout(requestTimeout), pushOptions())
    } else {
      await unsubscribe(client)
    }
    settle(on)
  } catch (e) {
    settle(false)
    notificationProblem.value = (e as Error).message
  }
}

/** Ends this browser's notifications. It does that even if it rejects because no node answers. */
export async function unsubscribe(client: Client): Promise<void> {
  const registration = pushSupported() && (await ownRegistration())
  if (registration) await unsubscribeBrowser(client, registration, AbortSignal.timeout(requestTimeout))
}

function settle(on: boolean, available = true) {
  remember(staying.peek(), on)
  notificationState.value = on ? 'on' : !available ? 'unavailable' : Notification.permission === 'denied' ? 'blocked' : 'off'
}

/** Returns this chat's registration, and not that of another worker on the origin whose scope includes the chat. */
async function ownRegistration(): Promise<ServiceWorkerRegistration | undefined> {
  const registration = await navigator.serviceWorker.getRegistration().catch(() => undefined)
  return registration?.scope === new URL('.', location.href).href ? registration : undefined
}

/** Registers the service worker, and waits until it is active. */
async function install(): Promise<ServiceWorkerRegistration> {
  const registration = await navigator.serviceWorker.register('sw.js')
  const worker = registration.active ?? registration.waiting ?? registration.installing
  while (worker && !registration.active && worker.state !== 'redundant') {
    await new Promise((resolve) => worker.addEventListener('statechange', resolve, { once: true }))
  }
  return registration
}

/** Closes the notifications of messages that the user has read on any device, and corrects the badge. */
async function clearRead(conversations: readonly ConversationItem[], unread: number): Promise<void> {
  const registration = await ownRegistration()
  if (registration) await closeNotifications(registration, ({ room, seq }) => conversations.some((c) => c.room === room && c.read >= seq))
  await navigator.setAppBadge?.(unread)
}
