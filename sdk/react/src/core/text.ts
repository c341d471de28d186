/** Replaces control characters and direction overrides with visible symbols. */
export function printable(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: finding them is the purpose
  const hidden = /[\0-\x08\v\f\x0e-\x1f\x7f-\x9f\u202d\u202e]/g
  return text.replace(hidden, (c) => (c < ' ' ? String.fromCharCode(0x2400 + c.charCodeAt(0)) : '\ufffd'))
}

/** Whether a text has a character of a right-to-left script. */
export const hasRightToLeft = (text: string): boolean => /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc]/.test(text)

/** Keeps each `@word` and `#word` from deciding the direction of a text that is shown with `unicode-bidi: plaintext`. */
export const isolateTokens = (text: string): string =>
  text.replace(/(?<![\w/])[@＠#][\p{L}\p{M}\p{N}_.:|@+-]{0,128}[\p{L}\p{M}\p{N}_]/gu, '\u2068$&\u2069')

/** Returns a hue from 0 to 359 that depends only on an ID, for avatars without an image. */
export function hueOf(id: string): number {
  let hue = 7
  for (const character of id) hue = (hue * 31 + (character.codePointAt(0) ?? 0)) % 360
  return hue
}

/** Returns the first letter of a name. */
export const initialOf = (name: string): string => [...name.replace(/^[@#]/, '')][0]?.toUpperCase() ?? '?'

/** Whether a key belongs to an input method. Safari ends the composition before the Enter that confirms it, with the code 229. */
export const isComposing = (event: Pick<KeyboardEvent, 'isComposing' | 'keyCode'>): boolean => event.isComposing || event.keyCode === 229

/** Removes the marks of code and bold text from a short excerpt. */
export const withoutMarkup = (text: string): string => text.replace(/```\w*\n|`+|(?<!\w)\*\*(?=\S)(.+?)\*\*/g, '$1')

/** Returns `label` if a preview is only the name that the recorder gives its files. */
export const withVoiceLabel = (preview: string, label: string): string =>
  /^(📎 )?Voice message\.(webm|ogg|m4a)$/.test(preview) ? label : preview
