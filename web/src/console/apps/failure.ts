import { t } from '../words'

interface Check {
  failOpen?: boolean
  failOpenAtSites?: boolean
}

/** Says what becomes of a message if a pre-send hook or a function's beforeSend fails. */
export const onFailure = ({ failOpen, failOpenAtSites }: Check) =>
  t(failOpen ? 'Accept the message' : failOpenAtSites ? 'Accept the message only at sites' : 'Reject the message')
