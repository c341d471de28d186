import { type ComponentType, type ReactNode, useEffect, useState } from 'react'
import { useLabels } from '../components/labels.js'
import { useStable } from './effects.js'
import { useOverlays } from './overlays.js'

/** Returns a component whose code is loaded when it is first shown. If that fails, it shows a toast and calls any prop `onClose`. */
export function onDemand<Props extends object>(load: () => Promise<ComponentType<Props>>): (props: Props) => ReactNode {
  let loaded: ComponentType<Props> | undefined
  return function OnDemand(props) {
    const { notLoaded } = useLabels()
    const { toast } = useOverlays()
    const [View, setView] = useState(() => loaded)
    const fail = useStable(() => {
      toast(notLoaded)
      const { onClose } = props as { onClose?(): void }
      onClose?.()
    })
    useEffect(() => {
      const show = (view: ComponentType<Props>) => {
        loaded = view
        setView(() => view)
      }
      if (!View) load().then(show, fail)
    }, [View, fail])
    return View ? <View {...props} /> : null
  }
}
