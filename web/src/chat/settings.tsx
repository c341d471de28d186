import type { ReactNode } from 'react'
// Through the kit's index, the dialog would be part of the first load.
import { Settings } from '../../../sdk/react/src/shell/settings'
import { DeviceSettings } from './device'
import { OtherDevices } from './devices'
import { RecoverySettings } from './recovery'

export { Offer } from './notification-views'
export { RecoveryOffer } from './recovery'

/** The kit's settings with those of the page. */
export function PageSettings(): ReactNode {
  return (
    <Settings>
      <DeviceSettings />
      <OtherDevices />
      <RecoverySettings />
    </Settings>
  )
}
