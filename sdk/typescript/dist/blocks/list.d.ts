import type { Client } from '../starling.js';
/** A live list of blocked users. Get one with {@link watchBlocks}. */
export interface BlockList {
    /** The blocked users. Each change replaces the set. */
    readonly users: ReadonlySet<string>;
    /** Whether a user is blocked. */
    has(user: string): boolean;
    /** Calls `listener` after each change. It returns a function that removes the listener. */
    onChange(listener: (users: ReadonlySet<string>) => void): () => void;
    /** Stops the updates. */
    close(): void;
}
/** Loads the user's block list, and keeps it current with changes from all devices. It uses one subscription. */
export declare function watchBlocks(client: Client, signal?: AbortSignal): Promise<BlockList>;
