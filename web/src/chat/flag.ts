import { type ReadonlySignal, signal } from '@preact/signals'
import { localStore } from '../storage'

/** Returns a setting of this browser that is off at first, and the function that changes it in all tabs. */
export function storedFlag(key: string): [ReadonlySignal<boolean>, (on: boolean) => void] {
  const flag = signal(!!localStore.getItem(key))
  addEventListener('storage', () => (flag.value = !!localStore.getItem(key)))
  const set = (on: boolean) => {
    localStore.setItem(key, on ? 'true' : '')
    flag.value = on
  }
  return [flag, set]
}
