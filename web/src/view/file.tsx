import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import type { Attachment, FileLinks, Room, Upload } from '../chat'
import { say, sizeOf } from '../words'
import { Icon } from './icon'

/** The longest side of an image in a conversation, in pixels. */
const side = 320

/** A file that somebody has sent: an image as it is, all else by its name. */
export function File({ file, room }: { file: Attachment; room: Room }) {
  const links = useSignal<FileLinks | undefined>(undefined)
  const missing = useSignal(false)
  const at = useRef<HTMLAnchorElement>(null)
  const find = async () => {
    try {
      links.value = await room.file(file.id)
      missing.value = false
    } catch {
      missing.value = true
    }
  }
  const image = file.w && file.h ? { w: file.w, h: file.h } : undefined
  useEffect(() => {
    if (!image) return
    const near = new IntersectionObserver(([e]) => e?.isIntersecting && (near.disconnect(), void find()), { rootMargin: '400px' })
    near.observe(at.current!)
    return () => near.disconnect()
  }, [file.id])
  const open = async (e: Event) => {
    if (links.value && links.value.until > Date.now()) return
    e.preventDefault() // links are good for minutes
    await find()
    if (links.value) at.current!.click()
  }
  const scale = image && Math.min(1, side / Math.max(image.w, image.h))
  return (
    <a
      ref={at}
      class={image ? 'picture' : 'file'}
      href={links.value?.url ?? '#'}
      target="_blank"
      rel="noopener noreferrer"
      onClick={open}
      aria-label={`${file.name}, ${sizeOf(file.size)}`}
    >
      {image ? (
        <img width={Math.round(image.w * scale!)} height={Math.round(image.h * scale!)} src={links.value?.thumbnail} alt={file.name} />
      ) : (
        <>
          <Icon of="file" />
          <span>{file.name}</span> <small>{sizeOf(file.size)}</small>
        </>
      )}
      {missing.value && <small role="alert">{say('The file is temporarily unavailable')}</small>}
    </a>
  )
}

/** Files on their way, and why some came to nothing. */
export function Uploads({ all }: { all: Upload[] }) {
  if (!all.length) return null
  return (
    <ul class="uploads">
      {all.map((u) => (
        <li key={u.id}>
          <Icon of="file" />
          <span class="name">{u.name}</span>
          {u.problem ? (
            <span role="alert">{u.problem}</span>
          ) : (
            <progress max={u.size || 1} value={u.sent} aria-label={u.name}>
              {sizeOf(u.sent)}
            </progress>
          )}
          <button type="button" class="icon" aria-label={say(u.problem ? 'Close' : 'Cancel')} onClick={u.end}>
            <Icon of="close" />
          </button>
        </li>
      ))}
    </ul>
  )
}

/** Chooses files to send. */
export function Attach({ send }: { send: (files: Iterable<globalThis.File>) => void }) {
  const input = useRef<HTMLInputElement>(null)
  return (
    <>
      <input
        ref={input}
        type="file"
        multiple
        hidden
        onChange={(e) => {
          send([...(e.currentTarget.files ?? [])])
          e.currentTarget.value = '' // so that the same one can be chosen again
        }}
      />
      <button type="button" class="icon" title={say('Send files')} aria-label={say('Send files')} onClick={() => input.current!.click()}>
        <Icon of="attach" />
      </button>
    </>
  )
}
