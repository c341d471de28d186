import { onDemand, useOverlays, usePermissions } from '@starling-im/react'
import type { ReactNode } from 'react'
import { Icon } from '../../../sdk/react/src/components/icon'
import { say } from './words'

export const Administration = onDemand(() => import('./admin').then((module) => module.Administration))

/** It is empty unless the user is one of the app's administrators. */
export function AdminButton(): ReactNode {
  const { show } = useOverlays()
  if (!(usePermissions() as { administer?: boolean }).administer) return null
  return (
    <button className="starling-option starling-browse" aria-haspopup="dialog" onClick={() => show(<Administration />)}>
      <Icon name="flag" />
      {say('Administration')}
    </button>
  )
}
