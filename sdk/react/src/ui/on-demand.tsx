import { type ComponentType, type ReactNode, useEffect, useState } from 'react'
import { useLabels } from '../components/labels.js'
import { useOverlays } from './overlays.js'

/** Returns a component whose code is loaded when it is first shown. If that fails, a toast says so. */
export function onDemand<Props extends object>(load: () => Promise<ComponentType<Props>>): (props: Props) => ReactNode {
  let loaded: ComponentType<Props> | undefined
  return function OnDemand(props) {
    const { notLoaded } = useLabels()
    const { toast } = useOverlays()
    const [View, setView] = useState(() => loaded)
    useEffect(() => {
      const show = (view: ComponentType<Props>) => {
        loaded = view
        setView(() => view)
      }
      if (!View) load().then(show, () => toast(notLoaded))
    }, [View, toast, notLoaded])
    return View ? <View {...props} /> : null
  }
}
