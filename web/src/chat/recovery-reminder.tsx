import { onDemand } from '@starling-im/react'
import { type ReactNode, useState } from 'react'
import { localStore } from '../storage'
import { savedAccount } from './account'
import { signInId } from './secret'

const Offer = onDemand(() => import('./settings').then((module) => module.RecoveryOffer))

/** Its value is the ID of a sign-in, and the time at which that next asks whether its user has a recovery code. */
export const reminderKey = `recovery ${location.pathname}`

function isDue(): boolean {
  const own = signInId(savedAccount()?.secret)
  const [id, due] = (localStore.getItem(reminderKey) ?? '').split(' ')
  return !!own && (id !== own || Number(due) < Date.now())
}

/** Offers a recovery code after a sign-in, and later if the code has ended. Most page loads make no request for it. */
export const RecoveryReminder = (): ReactNode => useState(isDue)[0] && <Offer />
