import { type Signal, useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import type { Line, Room } from '../chat'
import { say } from '../words'
import { Attach, Uploads } from './file'
import { Icon } from './icon'

/** What the next text is: an answer, the new text of a line, or neither. */
export interface Draft {
  replyTo?: Line
  edits?: Line
}

export function Composer({ room, draft, me, thread }: { room: Room; draft: Signal<Draft>; me: string; thread?: number }) {
  const text = useSignal('')
  const field = useRef<HTMLTextAreaElement>(null)
  const { replyTo, edits } = draft.value
  useLayoutEffect(() => {
    if (edits) text.value = edits.text
    if (edits || replyTo) field.current?.focus()
  }, [edits, replyTo])
  useEffect(() => {
    if (!matchMedia('(pointer: coarse)').matches) field.current!.focus() // on phones the keyboard would cover the room
  }, [room, thread])
  const done = () => {
    text.value = ''
    draft.value = {}
  }
  const send = () => {
    const is = text.value.trim()
    if (!is) return
    const mentions = room.mentionsIn(is)
    if (edits) void room.edit(edits, is, mentions)
    else room.send(is, { mentions, ...(replyTo && { replyTo: replyTo.seq }), ...(thread && { thread }) })
    done()
  }
  const complete = (name: string) => {
    text.value = text.value.replace(/@[^\s@]*$/u, `@${name} `)
    field.current?.focus()
  }
  const begun = /(?:^|\s)@([^\s@]*)$/u.exec(text.value)?.[1]
  const names = begun === undefined ? [] : room.people.value.filter((p) => p.id !== me && p.id.toLowerCase().startsWith(begun.toLowerCase())).slice(0, 6)
  return (
    <form
      class="composer"
      onSubmit={(e) => {
        e.preventDefault()
        send()
      }}
    >
      {names.length > 0 && (
        <ul class="names" role="listbox" aria-label={say('Members')}>
          {names.map((p) => (
            <li key={p.id}>
              <button type="button" role="option" onClick={() => complete(p.id)}>
                @{p.id}
              </button>
            </li>
          ))}
        </ul>
      )}
      {(edits || replyTo) && (
        <p class="about">
          {say(edits ? 'Edit' : 'Reply')}: {(edits ?? replyTo)!.text.slice(0, 80)}
          <button type="button" class="icon" aria-label={say('Cancel')} onClick={done}>
            <Icon of="close" />
          </button>
        </p>
      )}
      {!thread && <Uploads all={room.uploads.value} />}
      {!edits && <Attach send={(files) => room.sendFiles(files, thread)} />}
      <textarea
        ref={field}
        rows={1}
        placeholder={say('Write a message')}
        aria-label={say('Write a message')}
        value={text}
        onInput={(e) => {
          text.value = e.currentTarget.value
          room.type()
        }}
        onPaste={(e) => {
          const files = [...(e.clipboardData?.files ?? [])]
          if (!files.length) return
          e.preventDefault()
          room.sendFiles(files, thread)
        }}
        onKeyDown={(e) => {
          if (e.isComposing) return // the word is not written yet
          if (e.key === 'Tab' && names[0]) {
            e.preventDefault()
            complete(names[0].id)
          } else if (e.key === 'Enter' && !e.shiftKey) {
            e.preventDefault()
            send()
          } else if (e.key === 'Escape') {
            done()
          } else if (e.key === 'ArrowUp' && !text.value.trim() && !thread) {
            const last = room.lines.value.findLast((l) => l.user === me && l.seq > 0 && !l.gone && !l.notice && !l.file)
            if (last) draft.value = { edits: last }
          }
        }}
      />
      <button class="send" disabled={!text.value.trim()}>
        {say(edits ? 'Save' : 'Send')}
      </button>
    </form>
  )
}
