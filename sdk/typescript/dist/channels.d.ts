import type { Client } from './starling.js';
/** A room that every user of the app may read and join. */
export interface Channel {
    room: string;
    title?: string;
    /** The start of its topic, or else of its description. */
    topic?: string;
    members: number;
    joined?: boolean;
    /** It is archived for everyone: users can read it, but not write or join. */
    archived?: boolean;
}
/** Selects the channels that {@link listChannels} returns. */
export interface ChannelQuery {
    /** Each of its words must be somewhere in the name. Default: all channels. */
    query?: string;
    /** The query is a whole name or ID. */
    exact?: boolean;
    /** The `cursor` of the previous page. */
    cursor?: string;
    /** The page size, at most 100. Default: 50. */
    limit?: number;
    signal?: AbortSignal;
}
/** One page of channels, sorted by name. */
export interface ChannelPage {
    channels: Channel[];
    /** Continues the list. The last page has none. */
    cursor?: string;
    /** A part of the cluster did not answer, so channels may be missing. */
    incomplete?: boolean;
}
/** Lists or finds public channels. It needs feature level 5, and counts as a search. */
export declare function listChannels(client: Client, { query, exact, cursor, limit, signal }?: ChannelQuery): Promise<ChannelPage>;
/** Returns those of at most 50 users whom a mention in a room does not notify. With `nobody`, no mention there does. */
export declare function checkMentions(client: Client, room: string, users: readonly string[], signal?: AbortSignal): Promise<{
    unreached: string[];
    nobody?: boolean;
}>;
