import type { Line } from '../chat'
import { printable } from '../core'
import { plainText } from '../lines'
import { useNames } from './page'

/** The message that a dialog is about. */
export function Quote({ line }: { line: Line }) {
  const nameOf = useNames()
  return (
    <p class="answers">
      <bdi>{nameOf(line.user)}</bdi>: {printable(plainText(line, nameOf))}
    </p>
  )
}
