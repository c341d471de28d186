import type { FileLinks } from '@starling-im/client'
import { type ReactNode, type SyntheticEvent, useRef, useState } from 'react'
import { Icon, IconButton } from '../components/icon.js'
import { useLabels } from '../components/labels.js'
import type { Attachment, ChatMessage } from '../core/message.js'
import { formatSize } from '../core/size.js'
import { useSingleMessage } from '../hooks/messages.js'
import { replaceable } from '../ui/components.js'
import { Modal } from '../ui/dialog.js'
import { useAppeared } from '../ui/effects.js'
import { useOverlays } from '../ui/overlays.js'
import { VoiceMessage } from '../voice/index.js'
import { useFile } from './files.js'

/** The longest side of an image, alone and among several, and its shortest side, in CSS pixels. */
const fullSide = 320
const sharedSide = 200
const minSide = 48
/** A larger GIF moves only in the lightbox, because every reader would download it. */
const maxAnimatedBytes = 5_000_000
/** An encrypted file has no thumbnail and cannot be streamed, so a larger one loads only on a click. */
const maxDecryptedBytes = 10_000_000
/** A player gets a new URL at most this often, in milliseconds. */
const renewInterval = 30_000

/** The props of `AttachmentView` and `Lightbox`, and of replacements for them. */
export interface AttachmentProps {
  /** The message that has the file. Its room provides the download URL. */
  message: ChatMessage
  /** One of the message's `attachments`. */
  file: Attachment
}

const isMedia = ({ mime }: Attachment) => /^(audio|video)\//.test(mime)
const isImage = (file: Attachment) => !!file.w && !isMedia(file)

/** Nodes serve the files of an early copy only after its commit. Until then they keep their place, but do not load or open. */
export function Attachments({ message }: { message: ChatMessage }): ReactNode {
  return (
    <div className="starling-files">
      {message.attachments.map((file, i) => (
        <AttachmentView key={i} message={message} file={file} />
      ))}
    </div>
  )
}

/** One file of a message: an image, a player, or a button that opens it. */
export const AttachmentView = replaceable('AttachmentView', (props) => {
  const button = <FileButton {...props} />
  if (props.message.event.encrypted && props.file.size > maxDecryptedBytes) return button
  if (props.file.durationMs) return <VoiceMessage {...props}>{button}</VoiceMessage>
  return isMedia(props.file) ? <Player {...props} /> : isImage(props.file) ? <Thumbnail {...props} /> : button
})

function FileButton({ message, file }: AttachmentProps): ReactNode {
  const labels = useLabels()
  const { failed, open } = useFile(message.room, file, false)
  return (
    <button type="button" className="starling-file" disabled={message.event.early} onClick={open}>
      <Icon name="file" />
      <bdi>{file.name}</bdi>{' '}
      {failed ? <small role="alert">{labels.fileUnavailable}</small> : <small dir="auto">{formatSize(file.size, labels.locale)}</small>}
    </button>
  )
}

/** Whether a GIF may move in the list. It takes the node's type and size, because a message can claim any. */
function mayAnimate({ mime, size }: FileLinks): boolean {
  const { connection } = navigator as { connection?: { saveData?: boolean } }
  return mime === 'image/gif' && size <= maxAnimatedBytes && !connection?.saveData && !matchMedia('(prefers-reduced-motion)').matches
}

/** Its size is known before it loads, so that the list does not move. */
function Thumbnail({ message, file }: AttachmentProps): ReactNode {
  const { show } = useOverlays()
  const [ref, appeared] = useAppeared()
  const [broken, setBroken] = useState<FileLinks>()
  const { links, failed, setLoaded } = useFile(message.room, file, appeared && !message.event.early)
  const unusable = links && (links === broken || !links.thumbnail)
  if (failed || unusable) return <FileButton message={message} file={file} />
  const { w = 1, h = 1 } = file
  const scale = Math.min(1, (message.attachments.length > 1 ? sharedSide : fullSide) / Math.max(w, h))
  const [width, height] = [w, h].map((side) => Math.max(minSide, Math.round(side * scale) || 0))
  return (
    <button
      ref={ref}
      type="button"
      className="starling-picture"
      style={{ width: `${width}px`, aspectRatio: `${width} / ${height}` }}
      aria-label={file.name}
      disabled={message.event.early}
      onClick={() => show(<Lightbox message={message} file={file} />)}
    >
      {links && (
        <img
          src={mayAnimate(links) ? links.url : links.thumbnail}
          alt={file.name}
          onLoad={() => setLoaded(true)}
          onError={() => setBroken(links)}
        />
      )}
      {links?.mime === 'image/gif' && <small aria-hidden="true">GIF</small>}
    </button>
  )
}

function Player({ message, file }: AttachmentProps): ReactNode {
  const [ref, appeared] = useAppeared()
  const [broken, setBroken] = useState(false)
  const { links, failed, renew, setLoaded } = useFile(message.room, file, appeared && !message.event.early)
  const resume = useRef({ renewedAt: 0, position: 0, playing: false })
  // The URL can expire during playback. If a new one fails too, the browser cannot play the format.
  const onError = ({ currentTarget: player }: SyntheticEvent<HTMLMediaElement>) => {
    if (Date.now() - resume.current.renewedAt < renewInterval) return setBroken(true)
    resume.current = { renewedAt: Date.now(), position: player.currentTime, playing: !player.paused }
    void renew().then((renewed) => setBroken(renewed?.url === links?.url))
  }
  const onWaiting = ({ currentTarget: player }: SyntheticEvent<HTMLMediaElement>) => {
    resume.current = { ...resume.current, position: player.currentTime, playing: !player.paused }
    setLoaded(false)
  }
  const onCanPlay = () => setLoaded(true)
  const onLoadedMetadata = ({ currentTarget: player }: SyntheticEvent<HTMLMediaElement>) => {
    if (resume.current.position) player.currentTime = resume.current.position
    if (resume.current.playing) player.play().catch(() => {}) // the user can press play
  }
  const Media = file.mime.startsWith('video/') ? 'video' : 'audio'
  return (
    <div ref={ref} className="starling-player">
      {!broken && !failed && (
        <Media
          controls
          playsInline
          preload="metadata"
          src={links?.url}
          aria-label={file.name}
          {...{ onError, onWaiting, onCanPlay, onLoadedMetadata }}
        />
      )}
      <FileButton message={message} file={file} />
    </div>
  )
}

/** Shows the images of a message at full size, starting with `file`. */
export const Lightbox = replaceable('Lightbox', function Lightbox({ message, file: first }): ReactNode {
  const labels = useLabels()
  const { show } = useOverlays()
  const [file, setFile] = useState(first)
  const { links, failed, open, setLoaded } = useFile(message.room, file, true)
  const deleted = useSingleMessage(message.room, message.seq)?.deleted
  const images = message.attachments.filter(isImage)
  const step = (by: number) => setFile(images.at((images.indexOf(file) + by) % images.length) ?? file)
  return (
    <Modal
      className="starling-lightbox"
      data-starling-theme="dark"
      aria-label={file.name}
      dismissible
      onKeyDown={({ key, currentTarget }) => {
        if (key === 'ArrowLeft' || key === 'ArrowRight')
          step((key === 'ArrowLeft') === (getComputedStyle(currentTarget).direction === 'rtl') ? 1 : -1)
      }}
    >
      <div>
        <bdi>{file.name}</bdi>
        {images.length > 1 && <IconButton icon="back" label={labels.previousImage} onClick={() => step(-1)} />}
        {images.length > 1 && <IconButton icon="next" label={labels.nextImage} onClick={() => step(1)} />}
        <IconButton icon="download" label={labels.openOriginal} disabled={deleted} onClick={open} />
        <IconButton icon="close" label={labels.close} data-autofocus onClick={() => show()} />
      </div>
      {links && !deleted ? (
        <img src={links.url} alt={file.name} onLoad={() => setLoaded(true)} />
      ) : (
        <p role="status">{deleted ? labels.deleted : failed ? labels.fileUnavailable : labels.loading}</p>
      )}
    </Modal>
  )
})
