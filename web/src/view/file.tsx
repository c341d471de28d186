import { useSignal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import type { Attachment, FileLinks, Room, Upload } from '../chat'
import { say, sizeOf } from '../words'
import { Icon, IconButton } from './icon'

/** The longest side of an image, alone and among several files, in CSS pixels. A thumbnail has three times `fullSide`. */
const fullSide = 320
const sharedSide = 200

/** The files of a message. */
export function Files({ files, room }: { files: Attachment[]; room: Room }) {
  return (
    <div class="files">
      {files.map((file, i) => (
        <File key={`${i} ${file.id}`} file={file} room={room} side={files.length > 1 ? sharedSide : fullSide} />
      ))}
    </div>
  )
}

/** A file that somebody has sent: an image as it is, all else by its name. */
function File({ file, room, side }: { file: Attachment; room: Room; side: number }) {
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
  const tooLarge = links.value && !links.value.thumbnail
  const image = file.w && file.h && !tooLarge ? { w: file.w, h: file.h } : undefined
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

/** The files of a draft, with their progress or their error. */
export function Uploads({ all }: { all: Upload[] }) {
  if (!all.length) return null
  return (
    <ul class="uploads">
      {all.map((u) => (
        <li key={u.id} class={u.done ? 'done' : ''}>
          <Icon of="file" />
          <span class="name">{u.name}</span>
          {u.problem ? (
            <span role="alert">{u.problem}</span>
          ) : u.done ? (
            <small>{sizeOf(u.size)}</small>
          ) : (
            <progress max={u.size || 1} value={u.sent} aria-label={u.name}>
              {sizeOf(u.sent)}
            </progress>
          )}
          <IconButton of="close" label={say('Remove {}', u.name)} onClick={u.end} />
        </li>
      ))}
    </ul>
  )
}

/** Lets an element take dropped files. Returns its event handlers, and the hint to show inside it. */
export function useDrop(take?: (files: globalThis.File[]) => void) {
  const over = useSignal(false)
  const drag = (e: DragEvent) => {
    if (!take || !e.dataTransfer?.types.includes('Files')) return
    e.preventDefault()
    over.value = e.type === 'dragover'
    if (e.type === 'drop') take([...e.dataTransfer.files])
  }
  return { handlers: { onDragOver: drag, onDragLeave: drag, onDrop: drag }, hint: over.value && <p class="drop">{say('Drop files to attach them')}</p> }
}

/** Chooses files to send. */
export function Attach({ add }: { add: (files: Iterable<globalThis.File>) => void }) {
  const input = useRef<HTMLInputElement>(null)
  return (
    <>
      <input
        ref={input}
        type="file"
        multiple
        hidden
        onChange={(e) => {
          add([...(e.currentTarget.files ?? [])])
          e.currentTarget.value = '' // so that the same one can be chosen again
        }}
      />
      <IconButton of="attach" label={say('Attach files')} onClick={() => input.current!.click()} />
    </>
  )
}
