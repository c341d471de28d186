/** A chunk of a streamed chat completion, as the `openai` package yields it. */
export interface OpenAIChunk {
    choices: readonly {
        index?: number;
        delta?: {
            content?: string | null;
            refusal?: string | null;
            reasoning?: string | null;
            reasoning_content?: string | null;
        };
    }[];
    usage?: {
        prompt_tokens?: number;
        completion_tokens?: number;
    } | null;
}
/** A part of the `ai` package's full stream. Text, reasoning, usage and errors are used, and other parts are ignored. */
export interface StreamPart {
    type: string;
    text?: unknown;
    error?: unknown;
    totalUsage?: {
        inputTokens?: number;
        outputTokens?: number;
    };
}
/** A piece of text, of UTF-8, or of a model's output. */
export type Chunk = string | Uint8Array | OpenAIChunk | StreamPart;
/** What a stream can be written from. */
export type ChunkSource = string | Iterable<Chunk> | AsyncIterable<Chunk> | ReadableStream<Chunk>;
