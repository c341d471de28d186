import { onDemand, useOverlays, usePermissions } from '@starling-im/react'
import type { ReactNode } from 'react'
import { Icon } from '../../../sdk/react/src/components/icon'
import { savedAccount } from './account'
import { useCountedAsOpen } from './settings-state'
import { say } from './words'

const AddDevice = onDemand(() => import('./invite').then((module) => module.AddDevice))
const InviteColleague = onDemand(() => import('./invite').then((module) => module.InviteColleague))

/** It replaces the settings, so it counts as open already while it loads. */
function AddDeviceDialog(): ReactNode {
  useCountedAsOpen()
  return <AddDevice />
}

export function AddDeviceButton(): ReactNode {
  const { show } = useOverlays()
  return (
    <button className="starling-button" data-variant="quiet" onClick={() => show(<AddDeviceDialog />)}>
      {say('Add a device')}
    </button>
  )
}

/** It is empty unless the app lets users invite, and this device has a secret. */
export function InviteButton(): ReactNode {
  const { show } = useOverlays()
  if (!usePermissions().invite || !savedAccount()?.secret) return null
  return (
    <button className="starling-option starling-browse invite" aria-haspopup="dialog" onClick={() => show(<InviteColleague />)}>
      <Icon name="people" />
      {say('Invite a colleague')}
    </button>
  )
}
