/** A matching part of a text, as string indexes (UTF-16): `text.slice(start, end)`. */
export interface Highlight {
    start: number;
    end: number;
}
/** A text with its matches, in order. */
export interface Highlighted {
    text: string;
    highlights: Highlight[];
}
/** A part of a text. See {@link splitHighlights}. */
export interface TextPart {
    text: string;
    match: boolean;
}
/** Splits a hit's text into matching and other parts, for rendering. Together, the parts are the whole text. */
export declare function splitHighlights({ text, highlights }: Highlighted): TextPart[];
