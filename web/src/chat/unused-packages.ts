// The bundle uses this module in place of large packages that markdown-it imports, and that the chat does not need.

/** From `entities`. Chat shows `&lt;` as it was typed, so there is nothing to decode. */
export const decodeHTMLStrict = (text: string): string => text
