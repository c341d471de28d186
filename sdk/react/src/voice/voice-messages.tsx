// This module and its imports load when the first voice message is recorded or shown.
import { type ReactNode, useEffect, useMemo } from 'react'
import { connected, useClient } from '../hooks/provider.js'
import type { AttachmentProps } from '../message/attachments.js'
import { Player } from './controls.js'
import { Playback } from './playback.js'

export { Recorder, startRecording } from './recorder.js'

/** `children` are shown if the browser cannot play it. */
export function VoiceMessage({ message, file: { id, durationMs = 0 }, children }: AttachmentProps & { children: ReactNode }) {
  const { room, event } = message
  const client = useClient()
  const playback = useMemo(
    () => new Playback(async () => connected(client).room(room).file(id), durationMs),
    [client, room, id, durationMs],
  )
  useEffect(() => client?.on('node', () => playback.renew()), [client, playback])
  return (
    <div className="starling-player">
      <Player playback={playback} fallback={children} disabled={event.early} />
    </div>
  )
}
