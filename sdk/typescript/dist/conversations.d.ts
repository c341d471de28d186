import { type Client, type Conversation, type Page, type RoomEvent, type StarlingError } from './starling.js';
export { alertLock } from './push/lock.js';
/** The owner of a conversation list. See {@link watchConversations}. */
export interface ConversationWatcher {
    /** Returns the entries that you have now. After each connection, the node sends only what differs from them. */
    known(): Iterable<Conversation>;
    /** Each entry replaces that of its room, and the latest change is first. A room that the user has left has the role `outsider`. */
    onChange(changed: Conversation[]): void;
    /** A new message or an invitation alerts the user, by their mutes, levels and blocks. Quiet hours are not applied. It precedes `onChange`. */
    onAlert?(entry: Conversation): void;
    /** Receives the inbox's events, for example for their `threadState`. Their `conversation` may be outdated. */
    onEvent?(event: RoomEvent): void;
    /** The updates ended with an error. After `too_far` or `epoch_changed`, load the list again. */
    onEnd?(error: StarlingError): void;
    /** Stops the updates. */
    signal?: AbortSignal;
}
/**
 * Keeps a conversation list current across reconnects, starting from its first page. It resolves when a node confirms.
 * From feature level 4 it covers rooms of any size and, unlike a subscription to the inbox, costs no write per message.
 */
export declare function watchConversations(client: Client, { head, epoch }: Pick<Page, 'head' | 'epoch'>, watcher: ConversationWatcher): Promise<void>;
