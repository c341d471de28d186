import {
  type CreatedWebhook,
  createWebhook,
  type IncomingWebhook,
  listWebhooks,
  revokeWebhook,
  takeOverWebhook,
} from '@starling-im/client/incoming-webhooks'
import { type ReactNode, useEffect, useRef, useState } from 'react'
import { Avatar } from '../components/avatar.js'
import { useLabels } from '../components/labels.js'
import { Problem, useAction } from '../components/problem.js'
import { Time } from '../components/time.js'
import { printable } from '../core/text.js'
import { useProfile } from '../hooks/profiles.js'
import { connected, useClient, useSession } from '../hooks/provider.js'
import { copyText } from '../ui/clipboard.js'
import type { Parts } from '../ui/components.js'
import { Dialog, FormDialog } from '../ui/dialog.js'
import { useOverlays } from '../ui/overlays.js'

export function IncomingWebhooks({ room }: Parts['IncomingWebhooks']): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const [webhooks, setWebhooks] = useState<IncomingWebhook[]>([])
  const [created, setCreated] = useState<CreatedWebhook>()
  const [run, error, busy] = useAction()
  useEffect(() => {
    if (client) void run(async () => setWebhooks(await listWebhooks(client, room)))
  }, [client, room, run])
  const create = async (form: FormData) => {
    const picture = form.get('picture') as File
    const webhook = await createWebhook(connected(client), room, {
      name: String(form.get('name')).trim(),
      avatar: picture.size ? picture : '',
      format: form.has('mattermost') ? 'mattermost' : undefined,
    })
    setCreated(webhook)
    setWebhooks((old) => [...old, webhook])
  }
  const takeOver = async (id: string) => {
    const webhook = await takeOverWebhook(connected(client), room, id)
    setCreated(webhook)
    setWebhooks((old) => old.map((other) => (other.id === id ? webhook : other)))
  }
  return (
    <Dialog title={labels.webhooks}>
      <p className="starling-hint">{labels.webhooksHint}</p>
      {webhooks.length > 0 && (
        <ul className="starling-options">
          {webhooks.map((webhook) => (
            <Row key={webhook.id} room={room} webhook={webhook} busy={busy} onTakeOver={() => void run(() => takeOver(webhook.id))} />
          ))}
        </ul>
      )}
      {created ? (
        <Address webhook={created} />
      ) : (
        <form
          onSubmit={(event) => {
            event.preventDefault()
            void run(() => create(new FormData(event.currentTarget)))
          }}
        >
          <label className="starling-labelled">
            {labels.webhookName}
            <input className="starling-input" name="name" dir="auto" autoComplete="off" required pattern=".*\S.*" maxLength={64} />
          </label>
          <label className="starling-labelled">
            {labels.webhookPicture}
            <input className="starling-input" name="picture" type="file" accept="image/*" />
          </label>
          <label className="starling-inline">
            <input name="mattermost" type="checkbox" />
            {labels.webhookForMattermost}
          </label>
          <button type="submit" className="starling-button" disabled={busy}>
            {labels.createWebhook}
          </button>
        </form>
      )}
      <Problem error={error} />
    </Dialog>
  )
}

interface RowProps {
  room: string
  webhook: IncomingWebhook
  busy: boolean
  onTakeOver: () => void
}

function Row({ room, webhook, busy, onTakeOver }: RowProps): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const { show } = useOverlays()
  const creator = useProfile(webhook.creator ?? '').name
  const name = printable(webhook.name)
  const confirmation = (
    <FormDialog
      title={labels.revokeWebhook(name)}
      submit={labels.revoke}
      danger
      onSubmit={() => revokeWebhook(connected(client), room, webhook.id)}
    >
      <p>{labels.revokeWarning}</p>
    </FormDialog>
  )
  return (
    <li className="starling-inline">
      <span className="starling-option">
        <Avatar user={webhook.user} />
        <span className="starling-lines">
          <bdi className="starling-title">{name}</bdi>
          <span className="starling-preview">
            <Time of={new Date(webhook.created_ms)} as="year" />
            {creator && ` · ${creator}`}
            {webhook.stopped && <b>{` · ${labels.webhookStopped}`}</b>}
          </span>
        </span>
      </span>
      {webhook.stopped && (
        <button type="button" className="starling-button" disabled={busy} onClick={onTakeOver}>
          {labels.takeOverWebhook}
        </button>
      )}
      <button
        type="button"
        className="starling-button"
        data-variant="quiet"
        aria-label={labels.revokeWebhook(name)}
        onClick={() => show(confirmation)}
      >
        {labels.revoke}
      </button>
    </li>
  )
}

function Address({ webhook }: { webhook: CreatedWebhook }): ReactNode {
  const labels = useLabels()
  const { server = '' } = useSession()
  const [result, setResult] = useState('')
  const field = useRef<HTMLInputElement>(null)
  useEffect(() => field.current?.focus(), [])
  // The configured address can outlive the node that the client has chosen.
  const url = /^https?:\/\//.test(server) ? server.replace(/\/$/, '') + webhook.path : webhook.url
  return (
    <>
      <div className="starling-inline">
        <label className="starling-labelled">
          {labels.webhookUrl}
          <input
            ref={field}
            className="starling-input"
            name="url"
            dir="ltr"
            readOnly
            value={url}
            onFocus={({ target }) => target.select()}
          />
        </label>
        <button
          type="button"
          className="starling-button"
          onClick={async () => setResult((await copyText(url)) ? labels.copied : labels.notCopied)}
        >
          {labels.copy}
        </button>
      </div>
      <p className="starling-hint">
        {labels.webhookSecret} <b role="status">{result}</b>
      </p>
    </>
  )
}
