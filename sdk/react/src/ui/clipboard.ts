import { useLabels } from '../components/labels.js'
import { useOverlays } from './overlays.js'

/** Copies a text, and reports whether that worked. */
export async function copyText(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text)
    return true
  } catch {
    // A page served over plain HTTP has no clipboard API.
    const fill = (e: ClipboardEvent) => {
      e.clipboardData?.setData('text/plain', text)
      e.preventDefault()
    }
    document.addEventListener('copy', fill)
    const copied = document.execCommand('copy')
    document.removeEventListener('copy', fill)
    return copied
  }
}

/** Returns a function that copies a text, and shows the result as a toast. */
export function useCopy(): (text: string) => Promise<void> {
  const labels = useLabels()
  const { toast } = useOverlays()
  return async (text) => toast((await copyText(text)) ? labels.copied : labels.notCopied)
}
