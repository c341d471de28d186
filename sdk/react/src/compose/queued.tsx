import { FileUpload, type QueuedMessage } from '@starling-im/client/uploads'
import { type ReactNode, useEffect, useMemo, useState, useSyncExternalStore } from 'react'
import { useLabels } from '../components/labels.js'
import { printable } from '../core/text.js'
import { unsentOf } from '../core/unsent.js'
import { useClient } from '../hooks/provider.js'
import { LocalThumbnail } from './thumbnail.js'

/** A message that is sent sooner needs no warning. In milliseconds. */
const warningDelay = 1000

/** The files of a message that waits for its uploads. */
export function QueuedFiles({ files, failed }: { files: QueuedMessage['files']; failed: boolean }): ReactNode {
  return (
    <ul className="starling-queued">
      {files.map((item, i) => {
        const file = item instanceof FileUpload ? item.file : item
        return (
          <li key={i}>
            <LocalThumbnail file={'file_id' in file ? undefined : file} />
            <bdi>{printable(file.name)}</bdi>
            {item instanceof FileUpload && !failed && <Progress upload={item} />}
          </li>
        )
      })}
    </ul>
  )
}

function Progress({ upload }: { upload: FileUpload }): ReactNode {
  const subscribe = useMemo(() => upload.subscribe.bind(upload), [upload])
  const sent = useSyncExternalStore(subscribe, () => upload.sent)
  return <progress max={upload.file.size || 1} value={sent} aria-label={printable(upload.file.name)} />
}

/** Warns while closing the page would lose a message of any room. */
export function StorageWarning(): ReactNode {
  const labels = useLabels()
  const client = useClient()
  const store = client && unsentOf(client).unstored
  const subscribe = useMemo(() => (notify: () => void) => store?.subscribe(notify) ?? (() => {}), [store])
  const atRisk = useSyncExternalStore(
    subscribe,
    () => !!store?.state.messages.length,
    () => false,
  )
  const [shown, setShown] = useState(false)
  useEffect(() => {
    const timer = setTimeout(() => setShown(atRisk), atRisk ? warningDelay : 0)
    return () => clearTimeout(timer)
  }, [atRisk])
  return (
    shown && (
      <p className="starling-problem" role="alert">
        {labels.notStored}
      </p>
    )
  )
}
