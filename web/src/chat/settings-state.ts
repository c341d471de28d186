// The part of the settings that the first load needs. The dialog itself, settings.tsx, loads on demand.
import { signal } from '@preact/signals'
import { useLayoutEffect } from 'react'
import { notifying, remember } from './account'

/** The number of open dialogs that belong to the settings. */
export const settingsOpen = signal(0)

export function useCountedAsOpen(): void {
  useLayoutEffect(() => {
    settingsOpen.value++
    return () => void settingsOpen.value--
  }, [])
}

export const setStaying = (stay: boolean) => remember(stay, notifying.peek())

// An installed app starts without the storage of the tab that installed it.
addEventListener('appinstalled', () => setStaying(true))
