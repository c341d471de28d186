import type { Line, Room } from '../chat'
import { say } from '../words'
import { useDeed } from './deed'
import { Dialog, type MenuItem, Submit } from './dialog'
import { type Page, usePage } from './page'
import { Quote } from './quote'

/** The reason that is stored, and its label. */
const reasons = { spam: 'Spam', harassment: 'Harassment', inappropriate: 'Inappropriate content', other: 'Something else' }

/** Reports a message to the app's moderators. */
export function Report({ room, line }: { room: Room; line: Line }) {
  const { show, toast } = usePage()
  const { problem, busy, run } = useDeed()
  return (
    <Dialog title={say('Report message')}>
      <form
        onSubmit={(e) => {
          e.preventDefault()
          const form = new FormData(e.currentTarget)
          void run(async () => {
            await room.report(line, String(form.get('reason')), String(form.get('note')).trim())
            show()
            toast(say('Reported to the moderators'))
          })
        }}
      >
        <Quote line={line} />
        <fieldset>
          <legend>{say('Reason')}</legend>
          {Object.entries(reasons).map(([reason, label]) => (
            <label key={reason} class="choice">
              <input type="radio" name="reason" value={reason} required />
              {say(label)}
            </label>
          ))}
        </fieldset>
        <label>
          {say('Details (optional)')}
          <textarea name="note" rows={2} maxLength={600} />
        </label>
        <Submit label={say('Send report')} disabled={busy} problem={problem} />
      </form>
    </Dialog>
  )
}

/** Returns the menu item that blocks or unblocks a user. */
export function blockItem({ chat, show, toast }: Page, user: string): MenuItem {
  const { name } = chat.users.get(user)
  if (!chat.users.blocked.peek().has(user)) return { icon: 'block', label: say('Block {}', name), danger: true, run: () => show(<Block user={user} />) }
  return { icon: 'block', label: say('Unblock {}', name), run: () => void chat.users.setBlocked(user, false).catch((e: Error) => toast(e.message)) }
}

function Block({ user }: { user: string }) {
  const { chat, show } = usePage()
  const { problem, busy, run } = useDeed()
  return (
    <Dialog title={say('Block {}', chat.users.get(user).name)}>
      <form
        onSubmit={(e) => {
          e.preventDefault()
          void run(() => chat.users.setBlocked(user, true).then(() => show()))
        }}
      >
        <p>{say('They can no longer message you directly, invite you or see when you are online. Their messages in shared rooms are hidden for you.')}</p>
        <Submit label={say('Block')} disabled={busy} problem={problem} />
      </form>
    </Dialog>
  )
}
