import { speaker } from '../language'
import { notificationProblem, notificationState, setNotifications } from '../notifications'
import './notifications.css'

const say = speaker({
  'Notify me on this device': '在此设备上通知我',
  'You stay signed in on this browser while notifications are on.': '通知开启期间，你会在此浏览器中保持登录。',
  'Notifications are blocked in the settings of your browser.': '浏览器设置已阻止通知。',
})

/** A labelled checkbox for a settings panel. It renders nothing where notifications are unavailable. */
export function NotificationToggle() {
  const state = notificationState.value
  if (state === 'unavailable') return null
  const hint =
    state === 'blocked' ? 'Notifications are blocked in the settings of your browser.' : 'You stay signed in on this browser while notifications are on.'
  return (
    <div class="notification-toggle">
      <label>
        <input
          type="checkbox"
          checked={state === 'on'}
          indeterminate={state === 'changing'}
          aria-describedby="notification-hint"
          onChange={(e) => void setNotifications(e.currentTarget.checked)}
        />
        {say('Notify me on this device')}
      </label>
      <small id="notification-hint">{say(hint)}</small>
      {notificationProblem.value && <p role="alert">{notificationProblem}</p>}
    </div>
  )
}
