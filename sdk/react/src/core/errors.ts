import { isOpaque, uuidPattern } from './names.js'

/** A long ID, with the words around it that say whether it is that of a room or of a user. */
const idInText = /(?:\b(?:the )?(room|user) |\b(in|from|to|member of|settings of) )?"?([\w~/:|-]{8,}[\w-])"?(?=( is in slow mode)|)/g

/** Returns an error's message for the user `me`. Nodes name rooms and users by ID, and a generated one means nothing to the reader. */
export const errorText = (error: Error | undefined, me?: string): string =>
  (error?.message ?? '').replace(idInText, (all, noun?: string, preposition?: string, id = '', slow?: string) => {
    const isUserOrRoom = !!(noun ?? preposition ?? slow) || id === me || uuidPattern.test(id)
    if (!isOpaque(id) || !isUserOrRoom) return all
    const name = id === me ? 'your account' : `this ${noun ?? (preposition || slow || id.startsWith('dm/') ? 'room' : 'user')}`
    return preposition ? `${preposition} ${name}` : name
  })
