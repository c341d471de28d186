import { type ReactNode, useState } from 'react'
import { Icon } from '../components/icon.js'
import { useBeforePaint } from '../ui/effects.js'

/** A larger picture is not decoded for a thumbnail. */
const maxPictureBytes = 32 << 20

/** A picture from the user's device, or the icon of a file. */
export function LocalThumbnail({ file }: { file?: File }): ReactNode {
  const [url, setUrl] = useState<string>()
  useBeforePaint(() => {
    // Not SVG: opened in a tab, its scripts would run in the origin of the page.
    if (!file || !/^image\/(png|jpeg|gif|webp|avif|heic|bmp)$/.test(file.type) || file.size > maxPictureBytes) return setUrl(undefined)
    const created = URL.createObjectURL(file)
    setUrl(created)
    return () => URL.revokeObjectURL(created)
  }, [file])
  return url ? <img src={url} alt="" decoding="async" onError={() => setUrl(undefined)} /> : <Icon name="file" />
}
