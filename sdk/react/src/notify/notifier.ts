// This module and its imports load when `useTabNotifications` mounts.

import type { Client, Conversation } from '@starling-im/client'
import { alertLock } from '@starling-im/client/conversations'
import { getPreferences, type PushPreferences } from '@starling-im/client/push'
import { type Alert, type Inbox, isListed, isSilenced, otherUser } from '../core/inbox.js'
import { isQuiet } from '../core/quiet-hours.js'
import { defaultNotifyLevel } from '../core/rights.js'
import { combined } from '../core/store.js'
import { chime } from './chime.js'
import { Claims } from './claims.js'
import { type Description, describeAlert } from './describe.js'
import type { NotifierSettings } from './use-notifications.js'
import { optional, sleep } from './wait.js'

/** The head start of the tab that shows the room, and then of those that may play a sound, in milliseconds. */
const claimDelay = 250
/** How long the user's preferences are reused, in milliseconds. */
const preferencesLifetime = 10_000
/** The most notifications of one tab. The oldest are closed. */
const maxShown = 50

const hasFocus = (): boolean => !document.hidden && document.hasFocus()

/** Whether the user has read an alert's message, has lost its room, or the message was deleted. Threads have their own read positions. */
function isSettled({ seq, thread }: Alert, entry: Conversation | undefined): boolean {
  if (!entry || entry.role === 'invited') return false
  if (!isListed(entry)) return true
  if (thread || entry.mentions.includes(seq)) return false
  if (entry.last?.seq === 0) return false // it waits on the node
  return entry.read >= seq || entry.unread === 0 || (entry.last?.seq ?? 0) < seq
}

/** Turns an inbox's alerts into sounds and notifications, one for each room and thread. */
export class Notifier {
  readonly #claims = new Claims()
  readonly #shown = new Map<string, { alert: Alert; close(): void }>()
  #preferences?: PushPreferences
  #refresh?: { at: number; done: Promise<unknown> }
  #showing: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly client: Client,
    private readonly inbox: Inbox,
    private readonly settings: () => NotifierSettings,
    private readonly signal: AbortSignal,
  ) {
    if (signal.aborted) return
    const stop = combined(
      inbox.subscribe(() => this.#close((alert) => isSettled(alert, this.#entryOf(alert)))),
      inbox.onThread(({ room, thread, unread }) => unread === 0 && this.#close((alert) => alert.room === room && alert.thread === thread)),
      () => this.#close(() => true),
      () => this.#claims.release(),
    )
    signal.addEventListener('abort', stop)
    void this.#loadPreferences() // a site can go offline before the first alert
  }

  async notify(alert: Alert): Promise<void> {
    const { app, user } = this.client
    const entry = this.#entryOf(alert)
    if (entry && isSilenced(entry)) return
    const watched = () => hasFocus() && this.settings().room === alert.room
    if (!watched()) await sleep(navigator.userActivation?.hasBeenActive ? claimDelay : 2 * claimDelay)
    const lock = alertLock({ app, user, room: alert.room, seq: alert.seq || Number(entry?.last?.time) })
    if (this.signal.aborted || !(await this.#claims.claim(lock)) || watched()) return
    const [wanted, description] = await Promise.all([
      this.#isWanted(alert, entry),
      describeAlert(this.client, alert, entry, this.settings().labels),
    ])
    const { sender, thread } = description
    if (!wanted || sender === user || this.settings().blocked.has(sender)) return
    // One at a time, because each is compared with the notification before it.
    const shown = this.#showing.then(() => this.#show({ ...alert, thread }, description))
    this.#showing = shown.catch(() => {})
    await shown
  }

  #entryOf({ room }: Alert): Conversation | undefined {
    return this.inbox.state.byRoom.get(room)
  }

  async #loadPreferences(): Promise<void> {
    this.#preferences = (await optional(getPreferences(this.client, this.signal))) ?? this.#preferences
  }

  async #isWanted({ room, seq, unfiltered }: Alert, entry: Conversation | undefined): Promise<boolean> {
    if (!this.#refresh || Date.now() - this.#refresh.at > preferencesLifetime)
      this.#refresh = { at: Date.now(), done: this.#loadPreferences() }
    await this.#refresh.done
    const { level = 'all', quiet_hours: hours } = this.#preferences ?? {}
    if (hours && isQuiet(hours, new Date())) return false
    if (!unfiltered) return true
    // The rules of room/notify.go, for an alert that no inbox has seen.
    if ((entry?.notify ?? level) === 'none') return false
    if (entry?.mentions.includes(seq)) return true
    if (entry?.notify) return entry.notify === 'all'
    if (otherUser(this.client.user, room)) return true
    const info = level === 'all' && (await optional(this.client.room(room).info('', this.signal)))
    return !!info && defaultNotifyLevel(info) === 'all'
  }

  async #show(alert: Alert, { title, body, icon, sender, isCall }: Description): Promise<void> {
    const { room, seq, thread } = alert
    const { app, user } = this.client
    const { enabled, sound, registration } = this.settings()
    const permitted = enabled && globalThis.Notification?.permission === 'granted'
    const worker = permitted ? await optional(registration?.()) : undefined
    const inWorker = async () =>
      ((await optional(worker?.getNotifications?.())) ?? []).filter(({ data }) => {
        const old = data?.starling
        return old?.user === user && old.room === room && (old.thread ?? 0) === (thread ?? 0)
      })
    const tag = JSON.stringify([app, user, room, thread])
    const earlier = await inWorker()
    const newest = Math.max(this.#shown.get(tag)?.alert.seq ?? 0, ...earlier.map(({ data }) => data.starling.seq))
    const obsolete = () => this.signal.aborted || isSettled(alert, this.#entryOf(alert))
    if ((seq > 0 && newest >= seq) || obsolete()) return
    const silent = !sound || isCall || (await chime()) // if the page may not play a sound, the system does
    if (!permitted || obsolete()) return
    const options = { body, icon, tag, silent, renotify: true, requireInteraction: isCall }
    if (!worker?.active) return this.#showInPage(alert, title, options)
    // Chromium, which has `renotify`, replaces a notification by its tag. Closing that first could remove the new one.
    for (const old of earlier) if (old.tag !== tag || !('renotify' in old)) old.close()
    const starling = { app, user, room, seq, thread, title, body, sender, tag }
    await worker.showNotification(title, { ...options, data: { starling, fromPage: true } })
    this.#remember(tag, alert, async () => {
      for (const shown of await inWorker()) if (shown.data.starling.seq === seq) shown.close()
    })
  }

  #showInPage(alert: Alert, title: string, options: NotificationOptions & { tag: string }): void {
    const notification = new Notification(title, options)
    notification.onclick = () => {
      focus()
      notification.close()
      this.settings().onOpen?.({ room: alert.room, seq: alert.seq || undefined, thread: alert.thread })
    }
    this.#remember(options.tag, alert, () => notification.close())
  }

  #remember(tag: string, alert: Alert, close: () => void): void {
    this.#shown.delete(tag)
    this.#shown.set(tag, { alert, close })
    this.#close(() => this.signal.aborted || this.#shown.size > maxShown)
  }

  #close(selected: (alert: Alert) => boolean): void {
    for (const [tag, { alert, close }] of this.#shown) {
      if (!selected(alert)) continue
      this.#shown.delete(tag)
      close()
    }
  }
}
