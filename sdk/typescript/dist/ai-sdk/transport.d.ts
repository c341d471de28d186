import type { ChatTransport, UIMessage, UIMessageChunk } from 'ai';
import { type Client } from '../starling.js';
import { type StarlingUIMessage } from './messages.js';
/** Options for {@link StarlingChatTransport}. */
export interface TransportOptions {
    client: Client;
    /** The user ID of the bot. */
    bot: string;
    /** The room, or a function that returns the room of a chat ID. Default: the direct conversation with the bot. */
    room?: string | ((chatId: string) => string);
    /** How long the bot may take to open its answer, in milliseconds. Default: 60,000. */
    timeoutMs?: number;
    /** Receives the error if a stop could not cancel the answer. Default: `console.error`. */
    onCancelError?: (error: unknown) => void;
}
type Send = Parameters<ChatTransport<UIMessage>['sendMessages']>[0];
/**
 * Connects the AI SDK's `useChat` or `Chat` to a bot in a room. The room holds the history, so only the new message is
 * sent. `stop()` cancels the answer for everyone; a lost connection or a closed page does not.
 */
export declare class StarlingChatTransport implements ChatTransport<UIMessage> {
    #private;
    /** A resumed answer starts from its beginning. */
    readonly resumeStreamIsReplay = true;
    constructor(options: TransportOptions);
    /** Returns the room's latest messages, as the chat's initial `messages`. Resume afterwards to complete an open answer. */
    loadMessages(chatId?: string, { limit, signal }?: {
        limit?: number;
        signal?: AbortSignal;
    }): Promise<StarlingUIMessage[]>;
    sendMessages({ chatId, trigger, messages, abortSignal }: Send): Promise<ReadableStream<UIMessageChunk>>;
    reconnectToStream({ chatId, abortSignal }: {
        chatId: string;
        abortSignal?: AbortSignal;
    }): Promise<ReadableStream<UIMessageChunk> | null>;
}
export {};
