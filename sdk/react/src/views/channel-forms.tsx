import type { Client, StarlingError } from '@starling-im/client'
import { listChannels } from '@starling-im/client/channels'
import { type ReactNode, useState } from 'react'
import { useLabels } from '../components/labels.js'
import { channelName, hasName } from '../core/names.js'
import { settingOf } from '../core/rights.js'
import { EncryptionHint } from '../e2ee/index.js'
import { useIsPlain } from '../hooks/plain.js'
import { connected, useClient } from '../hooks/provider.js'
import { useRoom } from '../hooks/room.js'
import type { Parts } from '../ui/components.js'
import { FormDialog } from '../ui/dialog.js'
import { useOverlays } from '../ui/overlays.js'

/** In characters. A name is also the start of the room's ID, so it must fit that limit in any script. */
const maxName = 40
const maxTopic = 250

/** Creates a channel's room, and returns its ID. That is the name, unless a deleted, renamed or private room has it. */
async function createRoom(client: Client, name: string): Promise<string> {
  try {
    await client.room(name).create('members').committed
    return name
  } catch (error) {
    if (!['exists', 'deleted'].includes((error as StarlingError).code)) throw error
  }
  const id = `${name}-${Math.random().toString().slice(2, 8)}`
  const room = client.room(id)
  await room.create('members').committed
  try {
    await room.set('title', name).committed
  } catch (error) {
    await room.publish({ kind: 'delete' }).committed.catch(() => {}) // someone else was faster, so nobody wants this channel
    throw error
  }
  return id
}

export function NewChannel({ name: suggested = '', onCreated }: Parts['NewChannel']): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const { attempt } = useOverlays()
  const [typed, setTyped] = useState(suggested.slice(0, maxName))
  const name = channelName(typed)
  const create = async (form: FormData) => {
    // Only in a team's app does the node refuse a name that is in use.
    const { channels } = await listChannels(connected(client), { query: name, exact: true })
    if (channels.some((channel) => hasName(channel, name))) throw new Error(labels.nameUnavailable)
    const id = await createRoom(connected(client), name)
    const room = connected(client).room(id)
    const settings = Object.entries({ 'needs.everyone': 'member', title: id === name && name, topic: String(form.get('topic')).trim() })
    // The channel exists now, so the user gets there even if a setting is refused.
    await attempt(() => Promise.all(settings.map(([key, value]) => value && room.set(key, value).committed)))
    onCreated(id)
  }
  return (
    <FormDialog title={labels.createChannel} submit={labels.create} disabled={!name} onSubmit={create}>
      <label className="starling-labelled">
        {labels.channelName}
        <input
          className="starling-input"
          name="name"
          dir="auto"
          autoComplete="off"
          data-autofocus
          maxLength={maxName}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
        />
      </label>
      <TopicField />
      <p className="starling-hint">{labels.channelHint(name || '…')}</p>
    </FormDialog>
  )
}

export function TopicDialog({ room }: Parts['TopicDialog']): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const topic = settingOf(useRoom(room).info, 'topic') ?? ''
  const plain = useIsPlain(room)
  const save = (form: FormData) => {
    const typed = String(form.get('topic')).trim()
    return typed !== topic && connected(client).room(room).set('topic', typed).committed
  }
  return (
    <FormDialog title={labels.editTopic} submit={labels.save} onSubmit={save}>
      <TopicField topic={topic} />
      {plain === false && <EncryptionHint text="visibleToServers" />}
    </FormDialog>
  )
}

function TopicField({ topic = '' }: { topic?: string }): ReactNode {
  const [typed, setTyped] = useState<string>()
  return (
    <label className="starling-labelled">
      {useLabels().topic}
      <input
        className="starling-input"
        name="topic"
        dir="auto"
        autoComplete="off"
        maxLength={maxTopic}
        value={typed ?? topic}
        onChange={(event) => setTyped(event.target.value)}
      />
    </label>
  )
}
