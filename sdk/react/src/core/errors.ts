import type { StarlingError } from '@starling-im/client'
import { isOpaque, shortId } from './names.js'

type ErrorLabels = Partial<
  Record<'suspended' | 'youAreBanned' | 'slowMode' | 'youAreMuted' | 'notAMember' | 'roomDeleted' | 'storageCleared', string> &
    Record<'roomArchived' | 'nameUnavailable' | 'nameUnchecked', string>
>

/**
 * Returns what to tell the user `me` about an error: the label for its reason or code, or else its message.
 * Generated IDs in a message mean nothing to the reader, so they are shortened.
 */
export function errorText(error: Error | undefined, labels: ErrorLabels, me?: string): string {
  const { code = '', reason = '', message = '' } = (error ?? {}) as Partial<StarlingError>
  const known: Record<string, string | undefined> = {
    suspended: labels.suspended,
    banned: labels.youAreBanned,
    slow_mode: labels.slowMode,
    archived: labels.roomArchived,
    name_taken: labels.nameUnavailable,
    name_unchecked: labels.nameUnchecked,
    muted: labels.youAreMuted,
    not_member: labels.notAMember,
    deleted: labels.roomDeleted,
    storage_cleared: labels.storageCleared,
    rejected: message, // the app's own words
  }
  const shorten = (id: string) => (id === me ? 'your account' : shortId(id))
  return known[reason] ?? known[code] ?? message.replace(/[\w~/:|-]{8,}[\w-]/g, (word) => (isOpaque(word) ? shorten(word) : word))
}
