import { useSignal } from '@preact/signals'
import { say } from '../words'
import { useDeed } from './deed'
import { Dialog, Submit } from './dialog'
import { usePage } from './page'
import { Chosen, PeoplePicker } from './picker'

/** Starts a direct conversation, a group or a public room. */
export function NewRoom() {
  const { chat, go, show } = usePage()
  const title = useSignal('')
  const members = useSignal<string[]>([])
  const typed = useSignal('')
  const { problem, busy, run } = useDeed()
  const direct = members.value.length === 1 && !title.value.trim()
  const create = async () => {
    // Without this check, a mistyped member would turn a private group into a public room.
    if (typed.value) throw new Error(say('Choose “{}” from the list, or clear the field.', typed.value))
    go(direct ? chat.directRoom(members.value[0]!) : await chat.create({ title: title.value.trim(), members: members.value }))
    show()
  }
  return (
    <Dialog title={say('New room')}>
      <form
        onSubmit={(e) => {
          e.preventDefault()
          void run(create)
        }}
      >
        <label>
          {say('Room name')}
          <input required={!direct} pattern=".*\S.*" autofocus maxLength={100} value={title} onInput={(e) => (title.value = e.currentTarget.value)} />
        </label>
        <Chosen users={members.value} remove={(user) => (members.value = members.value.filter((other) => other !== user))} />
        <PeoplePicker
          label={say('Add people')}
          suggest
          except={members.value}
          choose={(user) => (members.value = [...members.value, user])}
          onText={(text) => (typed.value = text)}
        />
        <small>
          {say(
            direct
              ? 'Without a name, this is a direct conversation.'
              : members.value.length
                ? 'Only invited people can join.'
                : 'Without members, the room is open to everyone.',
          )}
        </small>
        <Submit label={say('Create')} disabled={busy} problem={problem} />
      </form>
    </Dialog>
  )
}
