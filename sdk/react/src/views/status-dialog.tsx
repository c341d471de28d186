import { profilesOf } from '@starling-im/client/profiles'
import { type ReactNode, useState } from 'react'
import { useLabels } from '../components/labels.js'
import { EmojiPicker } from '../content/emoji-picker.js'
import { usePermissions } from '../hooks/permissions.js'
import { useStatus } from '../hooks/profiles.js'
import { connected, useClient } from '../hooks/provider.js'
import { FormDialog } from '../ui/dialog.js'
import { useOverlays } from '../ui/overlays.js'

const hour = 3_600_000
const durations = [
  ['forAnHour', hour],
  ['forADay', 24 * hour],
  ['forAWeek', 7 * 24 * hour],
] as const
const presets = [
  ['📅', 'statusMeeting'],
  ['🏠', 'statusRemote'],
  ['🤒', 'statusSick'],
  ['🌴', 'statusVacation'],
] as const
const maxText = 100

export function StatusDialog(): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const { show, attempt } = useOverlays()
  const { clockAhead } = usePermissions()
  const current = useStatus(client?.user ?? '')
  const [{ emoji, text }, setDraft] = useState({ emoji: current?.emoji ?? '', text: current?.text ?? '' })
  const [picking, setPicking] = useState(false)
  const store = (_status: string, _status_emoji: string, _status_until: string) =>
    profilesOf(connected(client)).set({ fields: { _status, _status_emoji, _status_until } })
  const save = (form: FormData) => {
    const choice = form.get('duration')
    const end = choice === 'keep' ? current?.until?.getTime() : choice && Date.now() - clockAhead + Number(choice)
    return store(text.trim(), emoji, String(end ?? ''))
  }
  const clear = () => {
    show()
    void attempt(() => store('', '', ''))
  }
  const pick = (emoji: string) => {
    setDraft({ emoji, text })
    setPicking(false)
  }
  return (
    <FormDialog title={labels.setStatus} submit={labels.save} disabled={!emoji && !text.trim()} onSubmit={save}>
      <div className="starling-inline">
        <button
          type="button"
          className="starling-tool"
          aria-label={labels.emoji}
          aria-expanded={picking}
          onClick={() => setPicking(!picking)}
        >
          {emoji || '💬'}
        </button>
        <input
          className="starling-input"
          dir="auto"
          data-autofocus
          maxLength={maxText}
          placeholder={labels.status}
          aria-label={labels.status}
          value={text}
          onChange={(event) => setDraft({ emoji, text: event.target.value })}
        />
      </div>
      {picking ? <EmojiPicker onSelect={pick} /> : <Presets onSelect={setDraft} />}
      <Duration until={current?.until} />
      {current && (
        <button type="button" className="starling-link" onClick={clear}>
          {labels.clearStatus}
        </button>
      )}
    </FormDialog>
  )
}

function Presets({ onSelect }: { onSelect(status: { emoji: string; text: string }): void }): ReactNode {
  const labels = useLabels()
  return (
    <div>
      {presets.map(([emoji, label]) => (
        <button key={label} type="button" className="starling-option" onClick={() => onSelect({ emoji, text: labels[label] })}>
          {emoji} {labels[label]}
        </button>
      ))}
    </div>
  )
}

function Duration({ until }: { until?: Date }): ReactNode {
  const labels = useLabels()
  return (
    <label className="starling-labelled">
      {labels.statusDuration}
      <select className="starling-input" name="duration">
        {until && (
          <option value="keep">{labels.until(until.toLocaleString(labels.locale, { dateStyle: 'medium', timeStyle: 'short' }))}</option>
        )}
        <option value="">{labels.untilCleared}</option>
        {durations.map(([label, duration]) => (
          <option key={label} value={duration}>
            {labels[label]}
          </option>
        ))}
      </select>
    </label>
  )
}
