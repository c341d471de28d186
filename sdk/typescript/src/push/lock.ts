/** Names the Web Lock that a page holds once it has alerted for a message. `handlePush` then shows that message's push silently. */
export const alertLock = ({ app, user, room, seq }: { app: string; user: string; room: string; seq: number }): string =>
  `starling.alert.${JSON.stringify([app, user, room, seq])}`
