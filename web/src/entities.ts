/**
 * The bundle uses this in place of the package `entities`, whose table of HTML entities would be a fifth of the page.
 * Chat shows `&lt;` as it was typed, so markdown-it has nothing to decode.
 */
export const decodeHTMLStrict = (text: string): string => text
