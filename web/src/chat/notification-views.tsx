import type { Client } from '@starling-im/client'
import { type ReactNode, useState } from 'react'
import { notifying, staying } from './account'
import { declined, setDeclined } from './notification-offer'
import { type Obstacle, type PushState, disableNotifications, enableNotifications, obstacle, pushState, setSilent, silent } from './notifications'
import { say } from './words'

const explanations: Record<Obstacle | PushState, string> = {
  insecure: 'Browsers show notifications only for HTTPS addresses.',
  'not-installed': 'To get notifications, choose Share, then Add to Home Screen, and open the chat from there.',
  unsupported: 'This browser cannot show notifications.',
  blocked: 'Notifications are blocked in the settings of your browser.',
  unanswered: 'Turn notifications on, and allow them when your browser asks.',
  connecting: 'You are notified while the chat is open in a tab.',
  on: 'You are notified even when the chat is closed.',
  'not-in-browser': 'Keep the chat open in a tab to be notified: this browser has no push service.',
  'not-in-app': 'Keep the chat open in a tab to be notified: your administrator has not set up push.',
  unreachable: 'Keep the chat open in a tab to be notified: the push service is not reachable.',
}

const staysSignedIn = 'You stay signed in on this browser while notifications are on.'

const hasOutcome = () => notifying.value || !!obstacle.value
const explanation = () => say(explanations[obstacle.value ?? pushState.value])

/** Asks whether to turn notifications on, and explains the outcome. */
export function Offer(): ReactNode {
  const [step, setStep] = useState<'offered' | 'accepted' | 'closed'>('offered')
  const close = () => {
    setDeclined(!notifying.value)
    setStep('closed')
  }
  const asking = step === 'offered' && !declined.value && !notifying.value
  const complete = notifying.value && pushState.value === 'on'
  const explaining = step === 'accepted' && !complete && hasOutcome()
  const mayTurnOn = asking || obstacle.value === 'unanswered'
  if (!asking && !explaining) return null
  return (
    <aside className="offer" aria-label={say('Notify me on this device')}>
      <p role="status">{asking ? say('Get notified of new messages?') : explanation()}</p>
      {asking && !staying.value && <p className="starling-hint">{say(staysSignedIn)}</p>}
      <div className="starling-buttons">
        <button className="starling-button" data-variant="quiet" onClick={close}>
          {say(asking ? 'No, thanks' : 'OK')}
        </button>
        {mayTurnOn && (
          <button className="starling-button" onClick={() => enableNotifications().then(() => setStep('accepted'))}>
            {say('Turn on')}
          </button>
        )}
      </div>
    </aside>
  )
}

export function NotificationSwitches({ client }: { client: Client }): ReactNode {
  const [changing, setChanging] = useState(false)
  const wouldStaySignedIn = !obstacle.value && !staying.value
  const change = async (on: boolean) => {
    if (changing) return
    setChanging(true)
    setDeclined(!on)
    await (on ? enableNotifications() : disableNotifications(client)).finally(() => setChanging(false))
  }
  return (
    <>
      <label className="starling-choice">
        <input
          type="checkbox"
          name="notifications"
          checked={notifying.value}
          ref={(box) => void (box && (box.indeterminate = changing))}
          aria-describedby="notification-hint"
          onChange={(event) => change(event.target.checked)}
        />
        {say('Notify me on this device')}
      </label>
      <p id="notification-hint" className="starling-hint" role="status">
        {hasOutcome() && explanation()} {wouldStaySignedIn && say(staysSignedIn)}
      </p>
      <label className="starling-choice">
        <input type="checkbox" name="sound" checked={!silent.value} onChange={(event) => setSilent(!event.target.checked)} />
        {say('Play a sound for new messages')}
      </label>
    </>
  )
}
