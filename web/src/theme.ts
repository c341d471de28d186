import { effect, signal } from '@preact/signals'
import { localStore } from './storage'

const themes = ['system', 'light', 'dark'] as const

/** The colours of the page: those of the system, until the user chooses others. */
export const theme = signal(themes.find((name) => name === localStore.getItem('theme')) ?? 'system')

effect(() => {
  document.documentElement.style.colorScheme = theme.value === 'system' ? '' : theme.value
  localStore.setItem('theme', theme.value)
})

export function nextTheme() {
  theme.value = themes[(themes.indexOf(theme.peek()) + 1) % themes.length]!
}
