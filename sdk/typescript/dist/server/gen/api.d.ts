import type { CallOptions, Input, JsonObject } from '../types.js';
/** Access is the room type. It determines the room's default permissions. */
export type Access = 'unspecified' | 'open' | 'members' | 'group' | 'direct' | 'channel' | 'live';
/** Role is a user's role in a room. A higher role has all permissions of the lower roles. */
export type Role = 'unspecified' | 'banned' | 'outsider' | 'invited' | 'member' | 'moderator' | 'admin' | 'owner';
/** Kind is the type of a room event. */
export type Kind = 'unspecified' | 'message' | 'action' | 'join' | 'leave' | 'create' | 'edit' | 'recall' | 'react' | 'pin' | 'invite' | 'kick' | 'ban' | 'mute' | 'appoint' | 'set' | 'describe' | 'follow_thread' | 'commit';
/** StreamState says whether a streamed message is still being written, and why it ended. */
export type StreamState = 'unspecified' | 'open' | 'done' | 'cancelled' | 'failed' | 'too_long';
/** HookKind is the type of a hook. */
export type HookKind = 'unspecified' | 'webhook' | 'before_send' | 'filter';
/** How urgent a finding is. */
export type Severity = 'unspecified' | 'info' | 'warning' | 'critical';
/** Ack confirms that an event is committed: a quorum of replicas has it on disk. */
export interface Ack {
    /** The event's sequence number in the room, starting at 1. */
    seq: number;
    /** Unique in the app. Sorts by time. */
    messageId: string;
    /** When the room stored the event. */
    time?: Date;
    /** UpdateConversation only: the user's inbox is unreachable. The node has stored the change and applies it later, so there is no seq. */
    queued: boolean;
}
/** Error describes why a call failed. It is included in the error details. */
export interface Error {
    /** A stable code, listed in docs/reference/errors.md. */
    code: string;
    /** A human-readable description. */
    message: string;
    /** A retry with the same client_msg_id may succeed. */
    retryable: boolean;
    /** The time to wait before a retry, in milliseconds. */
    retryAfterMs: number;
    /** The limit that was exceeded. */
    limit: number;
    /** The node's site, if the request failed because that site is offline. */
    offlineSite: string;
}
/** CreateRoomRequest describes a new room. */
export interface CreateRoomRequest {
    /** Up to 128 bytes. ~REGION/NAME creates the room in that region. */
    room: string;
    /** Required. The room type, which determines who can read and send. */
    access: Access;
    /** The creator. Defaults to the token's user. */
    actAs: string;
    /** The idempotency key: a repeated call takes effect once and returns the first response. The Idempotency-Key header is an alternative. */
    clientMsgId: string;
    /** For imports: the room's creation time in the other system. Imported messages must not be older. */
    time?: Date;
    /** The initial members, up to 200. Requires act_as. */
    members: string[];
    /** The initial settings, such as title. If a setting is rejected, the call fails but the room exists. Correct the setting and call again with the same client_msg_id. */
    settings: {
        [key: string]: string;
    };
    /** Makes a group end-to-end encrypted, for good. Requires the app setting e2ee. */
    encrypted: boolean;
}
/** GetRoomRequest identifies a room. */
export interface GetRoomRequest {
    /** The room's ID. */
    room: string;
}
/** Room is the current state of a room. */
export interface Room {
    /** The room's ID. */
    room: string;
    /** Access is the room type. It determines the room's default permissions. */
    access: Access;
    /** The seq of the last event. */
    seq: number;
    /** The number of messages that count toward unread counts. */
    messages: number;
    /** The number of users who have joined. */
    members: number;
    /** The settings that have a value, such as title. */
    settings: {
        [key: string]: string;
    };
    /** The seqs of the pinned messages. */
    pinned: number[];
    /** New members cannot read earlier messages: history_visibility = joined is in force. */
    hidesHistory: boolean;
    /** The room is end-to-end encrypted. */
    encrypted: boolean;
}
/** ListRoomsRequest requests a page of up to 500 rooms. */
export interface ListRoomsRequest {
    /** The next_page_token of the previous page. Empty for the first page. */
    pageToken: string;
    /** Lists only rooms whose title contains each of these words, and no direct conversations. A page may then be empty without being the last. Requires act_as and feature level 4. */
    query: string;
}
/** ListRoomsResponse is a page of rooms. */
export interface ListRoomsResponse {
    /** Only room and seq are set. */
    rooms: Room[];
    /** Empty on the last page. */
    nextPageToken: string;
    /** Some rooms are missing because their nodes are unreachable. */
    incomplete: boolean;
}
/** SetSettingRequest changes one room setting. */
export interface SetSettingRequest {
    /** The room's ID. */
    room: string;
    /** Any name, such as title. slow_s and names that start with "needs." are room rules. */
    name: string;
    /** Up to 4 KiB. An empty value removes the setting. */
    value: string;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** DeleteRoomRequest identifies the room to delete. */
export interface DeleteRoomRequest {
    /** The room's ID. */
    room: string;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** ListMembersRequest requests a page of up to 200 users. */
export interface ListMembersRequest {
    /** The room's ID. */
    room: string;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListMembersResponse is a page of users. */
export interface ListMembersResponse {
    /** Member is a room member, or an invited, banned or muted user. */
    members: Member[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
}
/** Member is a room member, or an invited, banned or muted user. */
export interface Member {
    /** The user's ID. */
    user: string;
    /** Role is a user's role in a room. A higher role has all permissions of the lower roles. */
    role: Role;
    /** The member cannot send until this time, which may have passed. */
    mutedUntil?: Date;
    /** Your own data about the member. SetMemberMetadata sets it. */
    metadata?: JsonObject;
    /** The member cannot read the messages before this seq. */
    floorSeq: number;
}
/** AddMemberRequest identifies the user to add. */
export interface AddMemberRequest {
    /** The room's ID. */
    room: string;
    /** The user's ID. */
    user: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** Overrides a group's setting history_visibility for this member: all, or joined to hide the earlier messages. */
    historyVisibility: string;
}
/** AddMembersRequest identifies the users to add. */
export interface AddMembersRequest {
    /** The room's ID. */
    room: string;
    /** Up to 200. */
    users: string[];
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** Overrides a group's setting history_visibility for these members: all, or joined to hide the earlier messages. */
    historyVisibility: string;
}
/** AddMembersResponse has one result per user, in request order. */
export interface AddMembersResponse {
    /** MemberResult is the result for one user. */
    results: MemberResult[];
}
/** MemberResult is the result for one user. */
export interface MemberResult {
    /** The user's ID. */
    user: string;
    /** Not set on error. */
    ack?: Ack;
    /** Error describes why a call failed. It is included in the error details. */
    error?: Error;
}
/** InviteMemberRequest identifies the user to invite. */
export interface InviteMemberRequest {
    /** The room's ID. */
    room: string;
    /** The user's ID. */
    user: string;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** RemoveMemberRequest identifies the user to remove. */
export interface RemoveMemberRequest {
    /** The room's ID. */
    room: string;
    /** The user's ID. */
    user: string;
    /** Equal to user if the user leaves voluntarily. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** SetRoleRequest assigns a role to a user. */
export interface SetRoleRequest {
    /** The room's ID. */
    room: string;
    /** The user's ID. */
    user: string;
    /** ROLE_MEMBER or higher. */
    role: Role;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** MuteMemberRequest identifies the user to mute. */
export interface MuteMemberRequest {
    /** The room's ID. */
    room: string;
    /** The user's ID. */
    user: string;
    /** The end of the mute. Omit to unmute. */
    until?: Date;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** BanMemberRequest identifies the user to ban. */
export interface BanMemberRequest {
    /** The room's ID. */
    room: string;
    /** The user's ID. */
    user: string;
    /** Lifts the ban. */
    undo: boolean;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** ListReadersRequest identifies a room. */
export interface ListReadersRequest {
    /** The room's ID. */
    room: string;
}
/** ListReadersResponse lists all members. Rooms with the setting receipts = off do not reveal read positions. */
export interface ListReadersResponse {
    /** Reader is a member's read position. */
    readers: Reader[];
}
/** Reader is a member's read position. */
export interface Reader {
    /** The user's ID. */
    user: string;
    /** The seq of the last event that the user has read. */
    readSeq: number;
    /** The last seq delivered to any of the user's devices. */
    deliveredSeq: number;
    /** The user cannot see the messages before this seq, so neither position covers them. */
    floorSeq: number;
}
/** Mentions lists the users that a message mentions. The server never parses mentions from the text. */
export interface Mentions {
    /** Up to 50. */
    users: string[];
    /** Mentions all users with this role or higher. For a role below ROLE_MODERATOR, the sender needs the role in the setting needs.everyone (moderator by default in rooms that anyone can join). */
    everyone: Role;
    /** Mentions the users who are present. It counts as a mention for all members, because rooms do not store presence. */
    here: boolean;
}
/** SendMessageRequest is a message to send. */
export interface SendMessageRequest {
    /** The room's ID. */
    room: string;
    /** The sender, such as a bot. Defaults to the token's user. Requires act_as. */
    actAs: string;
    /** Up to 32 KiB. */
    content: string;
    /** A content type that your app defines. */
    type: string;
    /** The seq of the message that this one replies to. */
    replyTo: number;
    /** The seq of the thread's root message. */
    thread: number;
    /** Mentions lists the users that a message mentions. The server never parses mentions from the text. */
    mentions?: Mentions;
    /** Suppresses notifications. */
    silent: boolean;
    /** The text is deleted after this many seconds. */
    ttlS: number;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** KIND_ACTION for an action message. Defaults to KIND_MESSAGE. */
    kind: Kind;
    /** A trace ID of 32 hex digits. Nodes record the message's path under it, for GetTrace. */
    trace: string;
    /** Your own data, up to 4 KiB as JSON. Numbers are 64-bit floats, so write large IDs as strings. */
    metadata?: JsonObject;
    /** Up to 10 files that were uploaded to the room, or that the sender can download from another room. */
    attachments: Attachment[];
    /** Forwards the message with this room and seq. Leave content, type and attachments empty: they are copied. */
    forward?: Forward;
    /** With thread: the reply is also a message of the room's timeline. */
    alsoInRoom: boolean;
}
/** Attachment is a file in a message. */
export interface Attachment {
    /** The SHA-256 of the file, in hex. */
    fileId: string;
    /** The file name that the uploader gave. */
    name: string;
    /** In bytes. */
    size: number;
    /** The media type. */
    mime: string;
    /** The width of an image, in pixels. */
    w: number;
    /** The height of an image, in pixels. */
    h: number;
}
/** Forward is the source of a forwarded message. */
export interface Forward {
    /** Results omit room and seq unless every user may read that room. */
    room: string;
    /** The original's seq in its room. */
    seq: number;
    /** The original author. The server sets user and time. A backend that sets them, as in an import, also supplies the content. */
    user: string;
    /** When the original was sent. */
    time?: Date;
}
/** BroadcastMessageRequest is a message to send to several rooms. */
export interface BroadcastMessageRequest {
    /** Up to 100. */
    rooms: string[];
    /** Leave its room empty. */
    message?: SendMessageRequest;
}
/** BroadcastMessageResponse has one result per room, in request order. */
export interface BroadcastMessageResponse {
    /** BroadcastResult is the result for one room. */
    results: BroadcastResult[];
}
/** BroadcastResult is the result for one room. */
export interface BroadcastResult {
    /** The room's ID. */
    room: string;
    /** Not set on error. */
    ack?: Ack;
    /** Error describes why a call failed. It is included in the error details. */
    error?: Error;
}
/** ImportMessagesRequest is a batch of room history from another system. */
export interface ImportMessagesRequest {
    /** The room's ID. */
    room: string;
    /** Up to 200. Each requires user, time and client_msg_id. kind defaults to KIND_MESSAGE and cannot be KIND_CREATE. References to other messages are seqs in this room. */
    messages: Message[];
}
/** ImportMessagesResponse has one result per message, in request order. */
export interface ImportMessagesResponse {
    /** ImportResult is the result for one message. */
    results: ImportResult[];
}
/** ImportResult is the result for one message. */
export interface ImportResult {
    /** Not set on error. */
    ack?: Ack;
    /** Error describes why a call failed. It is included in the error details. */
    error?: Error;
}
/** ListMessagesRequest requests a page of a room's messages. */
export interface ListMessagesRequest {
    /** The room's ID. */
    room: string;
    /** Lists the thread under the message with this seq. */
    thread: number;
    /** Up to 200. Defaults to 50. */
    pageSize: number;
    /** The older_page_token or newer_page_token of another page. Empty for the newest page. */
    pageToken: string;
    /** Reads from the nearest replica. The result may be slightly stale, but is available while the room has no leader. */
    nearest: boolean;
    /** Centers the page on this seq, or on around_time. Use instead of page_token. */
    aroundSeq: number;
    /** Centers the page on this time. Use instead of page_token. */
    aroundTime?: Date;
    /** Reads with this user's permissions and omits the messages that the user has hidden. */
    actAs: string;
}
/** ListMessagesResponse is a page of messages, oldest first. */
export interface ListMessagesResponse {
    /** Message is the current state of a message, or a membership or role change. */
    messages: Message[];
    /** Empty if there are no older messages. */
    olderPageToken: string;
    /** Always set. Use it to fetch later messages. */
    newerPageToken: string;
    /** The page is from an offline site's copy, although nearest was not set. It lacks the changes since the site went offline. */
    stale: boolean;
}
/** Message is the current state of a message, or a membership or role change. */
export interface Message {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** The ID that the server assigned. Unique in the app. Sorts by time. */
    messageId: string;
    /** When the room stored the message. */
    time?: Date;
    /** The ID of the user who sent the message or made the change. */
    user: string;
    /** Kind is the type of a room event. */
    kind: Kind;
    /** The content type, which the app defines. Empty for plain text. */
    type: string;
    /** The text, up to 32 KiB. Users write it, so never treat it as HTML. */
    content: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** The seq of the message that this one answers, or 0. */
    replyTo: number;
    /** The seq of the thread's root message, or 0. */
    thread: number;
    /** Mentions lists the users that a message mentions. The server never parses mentions from the text. */
    mentions?: Mentions;
    /** The message causes no notification. */
    silent: boolean;
    /** The seconds after which the text expires. 0 means never. */
    ttlS: number;
    /** The user that the event is about. role is the role assigned to that user. */
    subject: string;
    /** Role is a user's role in a room. A higher role has all permissions of the lower roles. */
    role: Role;
    /** The time of the last edit. */
    edited?: Date;
    /** The message is pinned in its room. */
    pinned: boolean;
    /** The text was deleted or has expired. */
    gone: boolean;
    /** Reaction is the number of users who added the same reaction. */
    reactions: Reaction[];
    /** The number of replies in the message's thread. */
    replies: number;
    /** The message that was edited, reacted to, pinned or deleted. Exports and imports only. */
    targetSeq: number;
    /** The name of the setting. content holds its value. */
    setting: string;
    /** The end of the subject's mute. */
    until?: Date;
    /** Reverses the action: unban, unpin or remove a reaction. */
    undo: boolean;
    /** The end of a deleted range that starts at target_seq. Exports and imports only. */
    uptoSeq: number;
    /** The user's reaction. Exports and imports only. */
    reaction: string;
    /** Set in a streamed message, and in the edits that restart or end it. Imports ignore it. */
    stream?: StreamInfo;
    /** The sender's own data. */
    metadata?: JsonObject;
    /** Attachment is a file in a message. */
    attachments: Attachment[];
    /** Set in a forwarded message. */
    forward?: Forward;
    /** The message is in a thread whose root is hidden from the reader. */
    rootUnavailable: boolean;
    /** With thread: the reply is also a message of the room's timeline. */
    alsoInRoom: boolean;
    /** In a join: all users whom one call has added, if the room has stored them as one event. The first is user. Erased users are left out. */
    users: string[];
}
/** StreamInfo is the stored state of a streamed message. */
export interface StreamInfo {
    /** StreamState says whether a streamed message is still being written, and why it ended. */
    state: StreamState;
    /** Counts restarts from 0. */
    attempt: number;
    /** A model's reasoning. */
    reasoning: string;
    /** A JSON object with a bot's sources, tool calls and error. */
    data: string;
    /** The tokens of the model's prompt. */
    inputTokens: number;
    /** The tokens that the model generated. */
    outputTokens: number;
}
/** OpenStreamRequest is a message whose text follows later. */
export interface OpenStreamRequest {
    /** The room's ID. */
    room: string;
    /** The sender, such as a bot. Defaults to the token's user. Requires act_as. */
    actAs: string;
    /** A content type that your app defines. */
    type: string;
    /** The seq of the message that this one replies to. */
    replyTo: number;
    /** The seq of the thread's root message. */
    thread: number;
    /** Mentions lists the users that a message mentions. The server never parses mentions from the text. */
    mentions?: Mentions;
    /** Suppresses notifications. */
    silent: boolean;
    /** The text is deleted after this many seconds. */
    ttlS: number;
    /** Repeating the call returns the same message with its current state. */
    clientMsgId: string;
    /** The user that the message answers, who may cancel it. Erasing that user erases the message. Requires act_as. */
    subject: string;
    /** If the message exists and is open, starts its next attempt. Readers discard the text so far, and the earlier writer is stopped. */
    restart: boolean;
    /** Your own data, up to 4 KiB as JSON. */
    metadata?: JsonObject;
    /** With thread: the reply is also a message of the room's timeline. */
    alsoInRoom: boolean;
}
/** OpenStreamResponse identifies a streamed message. */
export interface OpenStreamResponse {
    /** The message's sequence number in the room. */
    seq: number;
    /** The ID that the server assigned. Unique in the app. Sorts by time. */
    messageId: string;
    /** When the room stored the message. */
    time?: Date;
    /** Pass it to AppendStream and EndStream. */
    attempt: number;
    /** Not open if the client_msg_id belongs to a message that has ended. */
    state: StreamState;
}
/** AppendStreamRequest is more text for an open message. */
export interface AppendStreamRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** The message's sender. Defaults to the token's user. Requires act_as. */
    actAs: string;
    /** The attempt from OpenStream. A restart makes earlier ones fail. */
    attempt: number;
    /** Up to 32 KiB in total. */
    text: string;
    /** Where text starts in the whole text, in bytes of UTF-8. With it, the call is safe to repeat. Defaults to the end of the text that the cluster holds. */
    offset?: number;
    /** A model's reasoning. Only the first 8 KiB are kept. */
    reasoning: string;
    /** Like offset, for the reasoning. */
    reasoningOffset?: number;
}
/** AppendStreamResponse says how much text the cluster holds. */
export interface AppendStreamResponse {
    /** Continue at this offset. After a leader change it is less than you have sent: send the text again from here. */
    offset: number;
    /** Like offset, for the reasoning. */
    reasoningOffset: number;
    /** If not open, the message has ended: stop writing. */
    state: StreamState;
}
/** EndStreamRequest is the final version of a streamed message. */
export interface EndStreamRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** The message's sender. Defaults to the token's user. Requires act_as. */
    actAs: string;
    /** The attempt from OpenStream. A restart makes earlier ones fail. */
    attempt: number;
    /** The whole text, up to 32 KiB. Required if the state is done. */
    content: string;
    /** Defaults to STREAM_STATE_DONE. */
    state: StreamState;
    /** The whole reasoning, up to 8 KiB. */
    reasoning: string;
    /** A JSON object of up to 8 KiB. Requires act_as. */
    data: string;
    /** The tokens of the model's prompt. */
    inputTokens: number;
    /** The tokens that the model generated. */
    outputTokens: number;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** CancelStreamRequest identifies a streamed message. */
export interface CancelStreamRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** The user who cancels. Defaults to the token's user. Requires act_as. */
    actAs: string;
}
/** CancelStreamResponse has the message's final state. */
export interface CancelStreamResponse {
    /** Not cancelled if the message had already ended in another way. */
    state: StreamState;
}
/** ReadStreamRequest identifies a message, and the text that the reader has. */
export interface ReadStreamRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** To resume, on any node: the attempt and the bytes of UTF-8 received. */
    attempt: number;
    /** The bytes of UTF-8 of the text that the reader has. */
    offset: number;
    /** Like offset, for the reasoning. */
    reasoningOffset: number;
}
/** ReadStreamResponse is more text, or the stored message. */
export interface ReadStreamResponse {
    /** If it is higher than before, discard the text so far. */
    attempt: number;
    /** The text from offset on. */
    text: string;
    /** Where text starts, in bytes of UTF-8. */
    offset: number;
    /** The model's reasoning from reasoning_offset on. */
    reasoning: string;
    /** Like offset, for the reasoning. */
    reasoningOffset: number;
    /** Only in the last response. Its content replaces the text so far. */
    message?: Message;
}
/** Reaction is the number of users who added the same reaction. */
export interface Reaction {
    /** An emoji or any word of up to 64 bytes. */
    reaction: string;
    /** The number of users who added it. */
    count: number;
}
/** GetMessageRequest identifies a message. */
export interface GetMessageRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
}
/** ListVersionsRequest identifies a message. */
export interface ListVersionsRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
}
/** ListVersionsResponse has the original text of a message and its last 50 edits. Deleted versions are not available. */
export interface ListVersionsResponse {
    /** Message is the current state of a message, or a membership or role change. */
    versions: Message[];
}
/** ListReactionsRequest requests a page of up to 200 reactions. */
export interface ListReactionsRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListReactionsResponse is a page of reactions. */
export interface ListReactionsResponse {
    /** UserReaction is one reaction by one user. A user can add several different reactions. */
    reactions: UserReaction[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
}
/** UserReaction is one reaction by one user. A user can add several different reactions. */
export interface UserReaction {
    /** The user's ID. */
    user: string;
    /** An emoji or any word of up to 64 bytes. */
    reaction: string;
}
/** EditMessageRequest replaces a message's text. Only the sender can edit a message. */
export interface EditMessageRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** The whole new text, up to 32 KiB. */
    content: string;
    /** Replaces the message's mentions. If omitted, they are kept; {} clears them. */
    mentions?: Mentions;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** Replaces the message's metadata. If omitted, it is kept; {} clears it. */
    metadata?: JsonObject;
}
/** RecallMessageRequest identifies the messages to delete. */
export interface RecallMessageRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** Deletes the range from seq to upto_seq, up to 1,000 events. If 0, deletes only seq. */
    uptoSeq: number;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** ReactToMessageRequest adds or removes a reaction. */
export interface ReactToMessageRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** An emoji or any word of up to 64 bytes. */
    reaction: string;
    /** Removes the reaction. */
    undo: boolean;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** PinMessageRequest identifies the message to pin. */
export interface PinMessageRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** Unpins the message. */
    undo: boolean;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** ScheduleMessageRequest is a message to send later. */
export interface ScheduleMessageRequest {
    /** Its act_as is required. The message is stored in that user's schedule. */
    message?: SendMessageRequest;
    /** The send time, at most a year ahead. */
    time?: Date;
}
/** ListScheduledMessagesRequest requests a page of a user's scheduled messages. */
export interface ListScheduledMessagesRequest {
    /** The user's ID. */
    user: string;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListScheduledMessagesResponse is a page of scheduled messages, most recently scheduled first. */
export interface ListScheduledMessagesResponse {
    /** ScheduledMessage is a message that has not been sent yet. */
    messages: ScheduledMessage[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
}
/** ScheduledMessage is a message that has not been sent yet. */
export interface ScheduledMessage {
    /** The seq that ScheduleMessage returned. A refused message has a new one. */
    seq: number;
    /** When the message is due. */
    time?: Date;
    /** SendMessageRequest is a message to send. */
    message?: SendMessageRequest;
    /** Set if the message was refused when it was due: the error's reason, such as archived, or else its code. The message is never sent. It stays for 30 days, or until it is cancelled. */
    refusal: string;
    /** With refusal: the seq that ScheduleMessage returned. */
    scheduledSeq: number;
}
/** CancelScheduledMessageRequest identifies a scheduled message. */
export interface CancelScheduledMessageRequest {
    /** The user's ID. */
    user: string;
    /** The seq that ScheduleMessage returned. */
    seq: number;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** BeginUploadRequest describes a file. */
export interface BeginUploadRequest {
    /** The room's ID. */
    room: string;
    /** Up to 255 bytes. */
    name: string;
    /** In bytes. Limited to 5 GiB, or by the app's quota. */
    size: number;
    /** The SHA-256 of the whole file, in hex. */
    sha256: string;
    /** The media type, such as audio/mpeg. Used only if it fits the format of the content. */
    mime: string;
}
/** Upload is the destination for a file. */
export interface Upload {
    /** The SHA-256 of the file, in hex. */
    fileId: string;
    /** Relative to the address of any node. Accepts a PUT of the whole file, or the tus 1.0 protocol. */
    url: string;
    /** The expiry time of the URL. */
    until?: Date;
}
/** GetFileRequest identifies a file in a room. */
export interface GetFileRequest {
    /** The room's ID. */
    room: string;
    /** The SHA-256 of the file, in hex. */
    fileId: string;
}
/** File is the metadata of an attachment. */
export interface File {
    /** The SHA-256, in hex. */
    fileId: string;
    /** The file name that the uploader gave. */
    name: string;
    /** In bytes. */
    size: number;
    /** The declared media type if it fits the content, or else the detected type. */
    mime: string;
    /** For images, in pixels. */
    width: number;
    /** For images, in pixels. */
    height: number;
    /** url and thumbnail are relative to the address of any node. Not every file has a thumbnail. */
    url: string;
    /** The link to a smaller image, or empty. */
    thumbnail: string;
    /** The expiry time of the links. */
    until?: Date;
}
/** ReportMessageRequest reports a message. */
export interface ReportMessageRequest {
    /** The room's ID. */
    room: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** A reason that your app defines, such as spam. Up to 64 bytes. */
    reason: string;
    /** Free text, up to 2 KiB. */
    note: string;
    /** The reporter. Defaults to the token's user. */
    actAs: string;
    /** For an end-to-end encrypted message: its text, as the reporter has read it. */
    text: string;
}
/** Report is a user's report about a message. */
export interface Report {
    /** Identifies the report in its app. */
    reportId: number;
    /** When the report was made. */
    time?: Date;
    /** The reporter. */
    user: string;
    /** A reason that your app defines, such as spam. */
    reason: string;
    /** The reporter's own words, up to 2 KiB. */
    note: string;
    /** The message at the time of the report, even if it was deleted later. */
    message?: Message;
    /** The action taken. outcome and closed_by are empty while the report is open. */
    outcome: string;
    /** The user who closed the report. */
    closedBy: string;
    /** The text of an end-to-end encrypted message according to the reporter, who may have made it up. */
    unverifiedText: string;
}
/** ListReportsRequest requests a page of up to 20 reports. */
export interface ListReportsRequest {
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
    /** Includes closed reports. */
    closed: boolean;
}
/** ListReportsResponse is a page of reports. An empty page is not always the last. */
export interface ListReportsResponse {
    /** Report is a user's report about a message. */
    reports: Report[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
}
/** CloseReportRequest closes a report. */
export interface CloseReportRequest {
    /** Identifies the report in its app. */
    reportId: number;
    /** The action taken, up to 2 KiB. */
    outcome: string;
    /** The user who closes the report. Defaults to the token's user. */
    actAs: string;
}
/** ListConversationsRequest requests a page of up to 200 conversations. */
export interface ListConversationsRequest {
    /** The user's ID. */
    user: string;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
    /** Lists only pinned conversations. */
    pinned: boolean;
}
/** ListConversationsResponse is a page of conversations. Pages are ordered by last change. Within a page, the conversation with the newest message is first. */
export interface ListConversationsResponse {
    /** Conversation is a user's view of a room. */
    conversations: Conversation[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
    /** First page only: the total unread count of all conversations that are not muted or archived, for an app badge. */
    unread: number;
    /** First page only: the same total of unread replies in followed threads. Add it to the badge if the app can mark threads as read. */
    unreadReplies: number;
    /** The user's inbox is unreachable, so the list is not current. It was built from the reachable rooms and the last known read positions. */
    stale: boolean;
}
/** Conversation is a user's view of a room. */
export interface Conversation {
    /** The room's ID. */
    room: string;
    /** The user's role. Not set in rooms that need no membership. */
    role: Role;
    /** The number of unread messages from other users, without deleted ones. */
    unread: number;
    /** The number of unread messages that mention the user, up to 100. */
    mentions: number;
    /** The seq of the last event that the user has read. */
    readSeq: number;
    /** A preview of the last message that was not deleted: seq, user, type, time and the start of the content. */
    last?: Message;
    /** The user pinned the conversation. */
    pinned: boolean;
    /** The user archived the conversation. */
    archived: boolean;
    /** Until when the user gets no notifications from the room. */
    mutedUntil?: Date;
    /** The user marked the conversation as unread, regardless of read_seq. */
    markedUnread: boolean;
    /** The room type. title and picture are the room's settings. */
    access: Access;
    /** The room's setting title, or empty. */
    title: string;
    /** The room's setting picture, or empty. */
    picture: string;
    /** Readable text for the last message. Unlike last.content it is never raw JSON: it names files, for example. */
    preview: string;
    /** The notification level: all, mentions or none. Empty means the user's default. */
    notify: string;
    /** The unread replies in the room's followed threads, without those that count in unread. unread_threads counts the threads with any unread reply. */
    unreadReplies: number;
    /** The number of followed threads with any unread reply. */
    unreadThreads: number;
    /** The room is unreachable, so this is its last known state. */
    stale: boolean;
    /** The seq of the message of the room's open group call. 0 if it has none. */
    groupCall: number;
}
/** UpdateConversationRequest changes a user's view of a room. Omitted fields are unchanged. */
export interface UpdateConversationRequest {
    /** The user's ID. */
    user: string;
    /** The room's ID. */
    room: string;
    /** The last event that the user has read. delivered_seq is the last event that a device received. Neither value can decrease. */
    readSeq: number;
    /** The last event that one of the user's devices received. */
    deliveredSeq: number;
    /** Shows the conversation as unread, without moving read_seq. */
    markedUnread?: boolean;
    /** Pins the conversation in the user's own list. */
    pinned?: boolean;
    /** Archives the conversation for this user only. */
    archived?: boolean;
    /** Suppresses notifications until this time. A past time unmutes. */
    mutedUntil?: Date;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** Hides this message for this user only. With hide_upto_seq, hides the range; hide_upto_seq alone hides everything up to that seq. Hidden messages count as read. */
    hideSeq: number;
    /** The end of the range of messages to hide. */
    hideUptoSeq: number;
    /** Marks the whole room as read, including mentions in threads. Replaces read_seq. Followed threads keep their own read markers. */
    readAll: boolean;
    /** The notification level: all, mentions or none. An empty string returns to the user's default. */
    notify?: string;
}
/** GetPresenceRequest identifies a user. */
export interface GetPresenceRequest {
    /** The user's ID. */
    user: string;
}
/** Presence is a user's online status. */
export interface Presence {
    /** The user's connections across all devices. 0 means offline. */
    connections: number;
    /** When the user's client last reported presence. Accurate to a minute, or to an hour while the user is online. Not set if hidden or never seen. */
    lastSeen?: Date;
    /** Presence is hidden from other users, and last_seen is not recorded. */
    hidden: boolean;
    /** Only users who share a room with the user see the presence. */
    roomsOnly: boolean;
}
/** HidePresenceRequest identifies a user. */
export interface HidePresenceRequest {
    /** The user's ID. */
    user: string;
    /** Shows presence again and resumes recording the last-seen time. */
    undo: boolean;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** Hides presence only from users who share no room with the user. It cannot be combined with undo. */
    roomsOnly: boolean;
}
/** DisconnectUserRequest identifies a user. */
export interface DisconnectUserRequest {
    /** The user's ID. */
    user: string;
}
/** DisconnectUserResponse is the result of a disconnect. */
export interface DisconnectUserResponse {
    /** The number of sessions ended. */
    sessions: number;
    /** True if older tokens are revoked permanently, including on offline nodes. False if the directory has no leader: the reachable nodes reject the tokens, and retry the revocation while any of them runs. To be certain, call again later, which also ends any newer sessions. */
    done: boolean;
}
/** EraseUserRequest identifies a user. */
export interface EraseUserRequest {
    /** The user's ID. */
    user: string;
}
/** EraseUserResponse is the progress of an erasure. */
export interface EraseUserResponse {
    /** True if the user's data is removed from rooms and inboxes. Disks are purged within two hours. Also true with continues. If false, ignore the other fields and call again. */
    done: boolean;
    /** Rooms that keep the user's messages because they have the setting hold. */
    heldRooms: string[];
    /** Deleted rooms that keep the user's messages on disk until webhooks have received them, for up to a week. Empty from feature level 3. */
    deletedRooms: string[];
    /** Some data remains, as at an offline site, and the cluster erases it later. Another call would also erase a new user with the same ID. */
    continues: boolean;
}
/** ExportUserRequest requests a page of a user's data. */
export interface ExportUserRequest {
    /** The user's ID. */
    user: string;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ExportUserResponse is a page of raw events. Edits and reactions are separate events. */
export interface ExportUserResponse {
    /** Message is the current state of a message, or a membership or role change. */
    messages: Message[];
    /** Empty on the last page. */
    nextPageToken: string;
}
/** Hook is a webhook, a pre-send hook or a filter. Fields of other kinds are not set. */
export interface Hook {
    /** Unique in the app. */
    name: string;
    /** HookKind is the type of a hook. */
    kind: HookKind;
    /** The endpoint of a webhook or pre-send hook. */
    url: string;
    /** Webhooks: the event types to deliver, such as message, edit or offline. Empty means all. */
    events: string[];
    /** Webhooks: delivers arrays of up to this many events, at most 100. If 0, delivers single events without an array. */
    batch: number;
    /** Pre-send hooks: the timeout. The default and maximum is 5,000 ms. */
    withinMs: number;
    /** Pre-send hooks: a message waits while the hook fails, also at sites. A new hook of an app with sites needs this, fail_open or fail_open_at_sites. */
    closed: boolean;
    /** Filters: the blocked words. If mask is set, matches of words and domains are replaced with * and the message is accepted. */
    words: string[];
    /** Filters: the blocked domains of links. */
    domains: string[];
    /** Filters: replaces matches with * instead of rejecting the message. */
    mask: boolean;
    /** The signing secret in Standard Webhooks format: whsec_ followed by 24 to 64 bytes in base64. Returned only when new. If a request for a new hook omits it, the node generates one. */
    secret: string;
    /** Output only. The number of rooms with undelivered events. */
    waitingRooms: number;
    /** Output only. The last delivery error, or empty. */
    failure: string;
    /** Pre-send hooks: accepts a message unchecked if the hook fails. By default the message waits. */
    failOpen: boolean;
    /** Pre-send hooks: like fail_open, but only at sites. */
    failOpenAtSites: boolean;
}
/** Bot is a user whose messages a language model writes. A number that is 0 selects its default. */
export interface Bot {
    /** The bot's user ID. */
    name: string;
    /** The base URL of an OpenAI-compatible API, such as https://api.openai.com/v1. */
    url: string;
    /** The provider's name for the model. */
    model: string;
    /** The system prompt. */
    system: string;
    /** The provider's API key. It is never returned. */
    key: string;
    /** Output only. A key is stored. */
    hasKey: boolean;
    /** The knowledge bases that are searched for each question. */
    knowledge: string[];
    /** Variants by name. A user selects one by starting a message with /NAME. */
    presets: {
        [key: string]: BotPreset;
    };
    /** BotFallback is the model to ask if the first one fails before it answers. */
    fallback?: BotFallback;
    /** The token budget of the prompt, without the tool definitions. Defaults to 3072. */
    contextTokens: number;
    /** The limit of one answer. Defaults to 2048. */
    maxOutputTokens: number;
    /** From 0 to 2. Defaults to the provider's value. */
    temperature?: number;
    /** The wait for the first token. Defaults to 2 minutes. */
    firstTokenTimeoutMs: number;
    /** The wait for each later token. Defaults to 30 seconds. */
    silenceTimeoutMs: number;
    /** The longest chain of bot answers. With 1, the bot never answers another bot. Defaults to 3. */
    maxHops: number;
    /** Leaves the messages of other users out of the prompt. */
    askerContextOnly: boolean;
    /** The regions whose nodes may call the provider. Defaults to all. */
    regions: string[];
    /** BotTool is an HTTP endpoint, MCP server or function that a bot's model may call. */
    tools: BotTool[];
    /** Output of SetBot only: nodes that cannot call a URL, and removed keys. */
    warnings: string[];
    /** Derives the prompt's budget from the model's context window. context_tokens applies if the server reports none. */
    autoContext: boolean;
    /** A JSON object, as text, whose fields are set in each request to the model. A null value removes a field. */
    requestFields: string;
    /** HTTP headers for the model server. The values are stored like the key, and are returned empty. */
    requestHeaders: {
        [key: string]: string;
    };
    /** Output of GetBot with with_budget only. */
    budget?: BotBudget;
}
/** BotPreset overrides some settings of a bot. */
export interface BotPreset {
    /** Replaces the bot's model. */
    model: string;
    /** Replaces the bot's system prompt. */
    system: string;
    /** Replaces the bot's temperature. From 0 to 2. */
    temperature?: number;
}
/** BotFallback is the model to ask if the first one fails before it answers. */
export interface BotFallback {
    /** Defaults to the bot's URL. */
    url: string;
    /** Defaults to the bot's model. */
    model: string;
    /** Never returned. Defaults to the bot's key if both URLs have the same scheme, host and port. */
    key: string;
    /** Output only. */
    hasKey: boolean;
    /** As in Bot. The bot's own fields do not apply to this model. */
    requestFields: string;
    /** As in Bot. Where the bot's key applies, its headers do too. */
    requestHeaders: {
        [key: string]: string;
    };
}
/** BotTool is an HTTP endpoint, MCP server or function that a bot's model may call. */
export interface BotTool {
    /** The name by which the model calls the tool. It prefixes the tools of an MCP server. */
    name: string;
    /** Tells the model what the tool does. */
    description: string;
    /** The address of the HTTP endpoint or MCP server. */
    url: string;
    /** http (the default), mcp or function. */
    type: string;
    /** The JSON Schema of an HTTP tool's arguments, as JSON text. */
    parameters: string;
    /** Authenticates the calls. For an HTTP tool without one, SetBot generates a secret and returns it once. Otherwise it is never returned. */
    secret: string;
    /** Output only. */
    hasSecret: boolean;
    /** The tool changes nothing, so it runs without the asker's approval. */
    readOnly: boolean;
    /** The tool honors the idempotency key, so a call may be repeated. */
    idempotent: boolean;
    /** The tools of an MCP server that the bot may use, by the server's names. Defaults to all. */
    allow: string[];
}
/** ListBotsRequest requests a page of bots. */
export interface ListBotsRequest {
    /** Operators only. Defaults to the token's app, as in the other bot calls. */
    app: string;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListBotsResponse is a page of bots, sorted by name. */
export interface ListBotsResponse {
    /** Bot is a user whose messages a language model writes. A number that is 0 selects its default. */
    bots: Bot[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
}
/** GetBotRequest identifies a bot. */
export interface GetBotRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The bot's user ID. */
    name: string;
    /** Adds the budget. The node asks the bot's servers for their window and tools. */
    withBudget: boolean;
}
/** SetBotRequest creates or replaces a bot. */
export interface SetBotRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** An empty or omitted key, header or tool secret keeps the stored one, unless the scheme, host or port of its URL changes. */
    bot?: Bot;
    /** Keeps no stored key, header or tool secret. */
    clearKeys: boolean;
    /** Gives a new bot the ID and the conversations of an existing user, such as a bot that was deleted below feature level 8. */
    takeOver: boolean;
}
/** DeleteBotRequest identifies a bot. */
export interface DeleteBotRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The bot's user ID. */
    name: string;
}
/** TestBotRequest starts a test of a bot, or waits for one. */
export interface TestBotRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The bot's user ID. */
    name: string;
    /** Defaults to a request for a short greeting. */
    prompt: string;
    /** Tests the fallback model. */
    fallback: boolean;
    /** From an earlier response. Another node than the one that responded starts a new test. */
    testId: string;
}
/** TestBotResponse is the result of a test. */
export interface TestBotResponse {
    /** Set while the model is still answering. Repeat the request with it. */
    testId: string;
    /** The node that called the model. */
    node: string;
    /** The model that was called. */
    model: string;
    /** The text that the model wrote. */
    answer: string;
    /** The wait for the first token, in milliseconds. */
    firstTokenMs: number;
    /** The time until the answer was complete, in milliseconds. */
    tookMs: number;
    /** The tokens of the model's prompt. */
    inputTokens: number;
    /** The tokens that the model generated. */
    outputTokens: number;
    /** The provider reported no token counts. */
    estimated: boolean;
    /** Why the test failed. Empty on success. */
    failure: string;
    /** The outcome of one step of a bot's test. */
    checks: BotCheck[];
}
/** The outcome of one step of a bot's test. */
export interface BotCheck {
    /** Such as "tool crm" or "knowledge manual". */
    name: string;
    /** ok, warning or failed. */
    status: string;
    /** What the step found, or why it failed. */
    detail: string;
}
/** How a bot divides its model's context window. Sizes are estimated tokens. */
export interface BotBudget {
    /** The model's context window, or 0 if it is unknown. */
    window: number;
    /** The size of the tool definitions. */
    tools: number;
    /** The number of tools that the model is offered. */
    toolCount: number;
    /** Reserved for the answer. */
    output: number;
    /** The prompt's budget, which the next three fields divide. */
    context: number;
    /** The size of the system prompt. */
    system: number;
    /** The most that passages from knowledge bases take. */
    passages: number;
    /** For the question, documents, tool results and history. */
    conversation: number;
    /** Tools that do not fit or are not available. */
    warnings: string[];
}
/** Document is a text in a knowledge base. */
export interface Document {
    /** Its name, which answers cite, such as a path or a URL. Up to 512 bytes. */
    source: string;
    /** Input only. Markdown or plain text. */
    text: string;
    /** Output only. The size of the text. */
    bytes: number;
    /** Output only. The number of passages into which the text is divided. */
    passages: number;
    /** Output only. The SHA-256 of the text, in hex. */
    sha256: string;
    /** Output only. When the text was added. */
    time?: Date;
}
/** AddDocumentsRequest adds or replaces documents. */
export interface AddDocumentsRequest {
    /** Operators only. Defaults to the token's app, as in the other knowledge calls. */
    app: string;
    /** The name of the knowledge base, of up to 64 bytes. */
    knowledgeBase: string;
    /** Up to 500, within the request limit of 256 KiB. */
    documents: Document[];
}
/** AddDocumentsResponse counts the documents by outcome. */
export interface AddDocumentsResponse {
    /** The documents whose source was new. */
    added: number;
    /** The documents that replaced another with the same source. */
    replaced: number;
    /** The documents that were already stored as they are. */
    unchanged: number;
}
/** ListDocumentsRequest asks for a page of documents. */
export interface ListDocumentsRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name of the knowledge base, of up to 64 bytes. */
    knowledgeBase: string;
    /** The next_page_token of the previous page. Empty for the first page. */
    pageToken: string;
}
/** ListDocumentsResponse is a page of documents. */
export interface ListDocumentsResponse {
    /** Document is a text in a knowledge base. */
    documents: Document[];
    /** Empty on the last page. */
    nextPageToken: string;
}
/** RemoveDocumentsRequest names the documents to remove. */
export interface RemoveDocumentsRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name of the knowledge base, of up to 64 bytes. */
    knowledgeBase: string;
    /** Up to 500. A source that names no document is a folder: docs removes all documents whose source starts with docs/. */
    sources: string[];
}
/** RemoveDocumentsResponse reports what was removed. */
export interface RemoveDocumentsResponse {
    /** The number of documents that were removed. */
    removed: number;
    /** The sources that matched no document. */
    missing: string[];
}
/** KnowledgeBase is a named set of documents. */
export interface KnowledgeBase {
    /** The name by which a bot's setting knowledge refers to it. */
    name: string;
    /** The number of its documents. */
    documents: number;
    /** The size of their texts. */
    bytes: number;
}
/** ListKnowledgeBasesRequest asks for an app's knowledge bases. */
export interface ListKnowledgeBasesRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
}
/** ListKnowledgeBasesResponse lists an app's knowledge bases. */
export interface ListKnowledgeBasesResponse {
    /** KnowledgeBase is a named set of documents. */
    knowledgeBases: KnowledgeBase[];
}
/** DeleteKnowledgeBaseRequest names the knowledge base to delete. */
export interface DeleteKnowledgeBaseRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name of the knowledge base, of up to 64 bytes. */
    knowledgeBase: string;
}
/** SearchKnowledgeRequest searches one knowledge base. */
export interface SearchKnowledgeRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name of the knowledge base, of up to 64 bytes. */
    knowledgeBase: string;
    /** Only the first 2 KiB count. */
    query: string;
    /** Up to 100. Defaults to 10. Hits beyond 60 KiB are left out. */
    limit: number;
}
/** KnowledgeHit is a passage that matches a query. */
export interface KnowledgeHit {
    /** The name or URL of the passage's document. */
    source: string;
    /** Orders the hits of one search. Higher is better. */
    score: number;
    /** The passage, preceded by its headings. */
    text: string;
}
/** SearchKnowledgeResponse has the hits, best first. */
export interface SearchKnowledgeResponse {
    /** KnowledgeHit is a passage that matches a query. */
    hits: KnowledgeHit[];
    /** Why the hits may be outdated, or were ranked without embeddings. */
    warning: string;
}
/** EmbeddingModel describes an app's embedding model. It is empty if there is none. */
export interface EmbeddingModel {
    /** The base URL of its OpenAI-compatible API. */
    url: string;
    /** The provider's name for the model. */
    model: string;
    /** A key is stored. It is never returned. */
    hasKey: boolean;
    /** The length of the model's vectors. */
    dimensions: number;
    /** The number of passages that have a vector. */
    embeddedPassages: number;
    /** The number of passages that still lack a vector. */
    pendingPassages: number;
    /** Why the last attempt of the responding node to embed them failed. */
    failure: string;
    /** The text that precedes each query. */
    queryPrefix: string;
    /** The text that precedes each passage. */
    passagePrefix: string;
}
/** GetEmbeddingModelRequest asks for an app's embedding model. */
export interface GetEmbeddingModelRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
}
/** SetEmbeddingModelRequest replaces the embedding model and its key. Without url, model and key, it deletes them and the vectors. */
export interface SetEmbeddingModelRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The base URL of an OpenAI-compatible API, such as https://api.openai.com/v1. */
    url: string;
    /** The provider's name for the model. */
    model: string;
    /** The provider's API key. */
    key: string;
    /** Precedes each query, for models such as e5. Prefixes need feature level 4. */
    queryPrefix: string;
    /** Precedes each passage. Changing it embeds all documents again. */
    passagePrefix: string;
}
/** ListHooksRequest requests all hooks of an app. */
export interface ListHooksRequest {
    /** Operators only. Defaults to the token's app, as in the other hook calls. */
    app: string;
}
/** ListHooksResponse lists an app's hooks. */
export interface ListHooksResponse {
    /** Hook is a webhook, a pre-send hook or a filter. Fields of other kinds are not set. */
    hooks: Hook[];
}
/** SetHookRequest creates or replaces a hook. */
export interface SetHookRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Hook is a webhook, a pre-send hook or a filter. Fields of other kinds are not set. */
    hook?: Hook;
}
/** DeleteHookRequest identifies a hook. */
export interface DeleteHookRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name that the hook was given in SetHook. */
    name: string;
}
/** RotateHookSecretRequest identifies a webhook. */
export interface RotateHookSecretRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name that the hook was given in SetHook. */
    name: string;
    /** Ends the rotation: creates no secret, and signs with the newest secret only. */
    end: boolean;
    /** The new secret, in the format of Hook.secret. If empty, the node generates one. */
    secret: string;
}
/** TestHookRequest identifies a webhook. */
export interface TestHookRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name that the hook was given in SetHook. */
    name: string;
}
/** TestHookResponse is the result of a test delivery. */
export interface TestHookResponse {
    /** The node that sent the request. */
    node: string;
    /** The duration of the request, in milliseconds. */
    tookMs: number;
    /** Empty if the webhook accepted the event. */
    failure: string;
}
/** ReplayHookRequest selects the events to redeliver. */
export interface ReplayHookRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name that the hook was given in SetHook. */
    name: string;
    /** If empty, replays all rooms, one page per call. */
    room: string;
    /** The first event to redeliver. from_time is an alternative. */
    fromSeq: number;
    /** Redelivers the events from this time on. Use instead of from_seq. */
    fromTime?: Date;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ReplayHookResponse is the progress of a replay. */
export interface ReplayHookResponse {
    /** The number of rooms replayed in this page. */
    rooms: number;
    /** Empty on the last page. */
    nextPageToken: string;
}
/** CreateAppRequest describes a new app. */
export interface CreateAppRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The home regions of the app's rooms. Empty means all regions, including those that are added later. If a home may borrow voters from outside them, the app gets a last rule "*" that allows only its homes. */
    homes: string[];
    /** Creates rooms automatically on the first message. */
    open: boolean;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** CreateAppResponse has the new app and its key. The secret is returned only here. */
export interface CreateAppResponse {
    /** App is a tenant of the cluster. */
    app?: App;
    /** The kid header of tokens. */
    keyId: string;
    /** The HS256 signing secret. Use it as a raw string, not base64-decoded. */
    secret: string;
    /** What homes means for the copies of the app's rooms, for the operator to read: for example, that only one copy will exist. */
    notes: string[];
}
/** App is a tenant of the cluster. */
export interface App {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The home regions of the app's rooms. If CreateApp named none, this lists the regions of that time, and locality may also use later ones. */
    homes: string[];
    /** The first message to a room creates it. */
    open: boolean;
    /** Set only by CreateApp and ListApps. settings and quota are set only by GetApp and UpdateApp. */
    keyIds: string[];
    /** AppSettings are the policies that apply to an app's users. */
    settings?: AppSettings;
    /** Quota limits an app's resource use. 0 means unlimited, or the default in the fields that limit users and guests. */
    quota?: Quota;
}
/** AppSettings are the policies that apply to an app's users. */
export interface AppSettings {
    /** The seconds in which users can edit their messages. 0 means unlimited. */
    editS?: number;
    /** The seconds in which users can delete their own messages. 0 means unlimited. */
    recallS?: number;
    /** The seconds for which messages are retained. 0 means unlimited. */
    keepS?: number;
    /** The number of most recent messages to retain per room, unless the room overrides it. 0 means all. */
    keepMessages?: number;
    /** Allows clients without a token to connect, with the outsider role. */
    guests?: boolean;
    /** The device limit per user: any, kind (one phone, one browser and so on) or one. */
    devices?: string;
    /** Requires encryption at rest: nodes without the app's content key reject its messages. The app's first active key turns it on. Operators only. */
    sealed?: boolean;
    /** The allowed web origins, separated by commas, such as https://app.example.org. Empty means all. */
    origins?: string;
    /** The rooms that only the app's backend may create and delete: room IDs, or prefixes followed by *, separated by commas. Only patterns that start with dm/ cover direct conversations, and they need feature level 8. */
    reservedRooms?: string;
    /** Every node serves the chat page for the app at /chat/APP/. Operators only. */
    chatPage?: boolean;
    /** Readers see a streamed message grow although the app has a pre-send hook, which checks only the final text. */
    streamUnchecked?: boolean;
    /** Who may list and search users, and read their custom fields: users, backend, or auto, which means users in a team chat and backend in any other app. */
    userSearch?: string;
    /** Users cannot change their own profiles. */
    lockProfiles?: boolean;
    /** The name and picture claims of tokens are not copied into profiles, and the home claim of an issuer's token is ignored. */
    ignoreProfileClaims?: boolean;
    /** Nodes fetch the pages that messages link to, so that clients can show previews. Needs feature level 4. */
    linkPreviews?: boolean;
    /** Users can make voice and video calls. Needs feature level 4. */
    calls?: boolean;
    /** The URLs of a TURN server that relays calls instead of the nodes, separated by commas. */
    turnUrls?: string;
    /** Inboxes and rooms move to the regions where their users connect. It is on for new apps, and needs feature level 5. Operators only. */
    locality?: boolean;
    /** The public channels that newcomers join, separated by commas. Needs feature level 5. */
    defaultRooms?: string;
    /** Users of the chat page can invite colleagues. Needs feature level 5. */
    userInvites?: boolean;
    /** Users can create end-to-end encrypted rooms. Experimental. Turning it off leaves existing rooms encrypted. Needs feature level 5. */
    e2ee?: boolean;
    /** Which rooms a guest's search covers: named, which means only the rooms that it names, or all open and live rooms. The default is named, and all needs feature level 7. */
    guestSearch?: string;
    /** Readers see a message only once it is committed, even if they ask for early copies. Needs feature level 8. */
    noEarlyDelivery?: boolean;
}
/** Quota limits an app's resource use. 0 means unlimited, or the default in the fields that limit users and guests. */
export interface Quota {
    /** Clients that are connected at once. */
    connections: number;
    /** Sends per second. */
    sends: number;
    /** Bytes per second sent to clients. */
    egress: number;
    /** Events stored in rooms. */
    stored: number;
    /** The total size of attachments in bytes. file_size limits a single file. */
    files: number;
    /** The size of a single attachment, in bytes. */
    fileSize: number;
    /** Model tokens per UTC day, input and output together. */
    tokens: number;
    /** Runs of functions per UTC day, and their computation steps. */
    functionCalls: number;
    /** Computation steps of functions per UTC day. */
    functionSteps: number;
    /** MiB-seconds of function memory per UTC day. */
    functionMemory: number;
    /** One user's open streamed messages on a node. */
    userStreams: number;
    /** Bytes that one user uploads per UTC day. */
    userUploadBytes: number;
    /** Model tokens for the answers to one user per UTC day. */
    userTokens: number;
    /** Seconds that functions run for one user per UTC day. */
    userFunctionSeconds: number;
    /** Pages of one user's searches per UTC day. */
    userSearches: number;
    /** One user's invitations per UTC day. */
    userInvitations: number;
    /** Bytes of calls that nodes relay per UTC day. Needs feature level 5. */
    callBytes: number;
    /** Bytes that one user sends in calls per UTC day. Needs feature level 5. */
    userCallBytes: number;
    /** The percentage of stored and of files that one user may hold, from 10 to 100. Needs feature level 5. */
    userStoragePercent: number;
    /** Guests are refused once this percentage of the app's connections is in use. Needs feature level 5. */
    guestConnectionsPercent: number;
}
/** GetAppRequest identifies an app. */
export interface GetAppRequest {
    /** Operators only. Defaults to the token's app, as in the other app calls. */
    app: string;
}
/** UpdateAppRequest changes an app. */
export interface UpdateAppRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** AppSettings are the policies that apply to an app's users. */
    settings?: AppSettings;
    /** Replaces the whole quota. Operators only. */
    quota?: Quota;
    /** The shared secret of the server in turn_urls. It cannot be read back. */
    turnSecret?: string;
}
/** GetUsageRequest selects an app and a period. */
export interface GetUsageRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The period starts on the UTC day of this time. Defaults to the first day of the month. */
    since?: Date;
    /** The period ends with the UTC day of this time. Defaults to today. */
    until?: Date;
}
/** Usage is an app's resource use. */
export interface Usage {
    /** Messages that were sent or scheduled. */
    messages: number;
    /** Events delivered to clients. bytes_out counts all bytes sent to clients. */
    deliveries: number;
    /** All bytes sent to clients. */
    bytesOut: number;
    /** The most concurrent connections. connection_s is the total connection time. */
    peakConnections: number;
    /** The time that all clients were connected, in seconds. */
    connectionS: number;
    /** Requests to the server API. */
    apiCalls: number;
    /** Requests that nodes made to the app's hooks. */
    hookCalls: number;
    /** Events currently stored. */
    storedEvents: number;
    /** The estimated size of one copy of the stored events, before compression. */
    storedBytes: number;
    /** The total size of attachments. */
    fileBytes: number;
    /** Tokens sent to models, and output_tokens those received from them. */
    inputTokens: number;
    /** The tokens that the model generated. */
    outputTokens: number;
    /** Runs of functions, and their computation steps. */
    functionCalls: number;
    /** The computation steps of all runs of functions. */
    functionSteps: number;
    /** The memory of functions multiplied by their duration, in MiB-milliseconds. */
    functionMibMs: number;
    /** The audio and video that nodes have relayed. */
    callBytes: number;
    /** The app's nodes that did not answer. If there are any, the stored sizes may be too low. */
    unreachableNodes: number;
    /** Accepted writes that are not messages, such as read marks, reactions, edits, joins and profiles. */
    otherEvents: number;
    /** stored_events and stored_bytes lack a part that no node has measured, as just after a restart or a change of leader. */
    storedUnknown: boolean;
    /** file_bytes lacks a part that a node has yet to measure. */
    filesUnknown: boolean;
}
/** ListAppsRequest requests a page of apps. */
export interface ListAppsRequest {
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListAppsResponse is a page of apps, sorted by name. */
export interface ListAppsResponse {
    /** App is a tenant of the cluster. */
    apps: App[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
}
/** Key signs an app's tokens. */
export interface Key {
    /** The kid header of tokens. */
    keyId: string;
    /** The scopes that its tokens can grant: read, send, manage and act_as. */
    scopes: string[];
    /** The HS256 signing secret. Use it as a raw string, not base64-decoded. Returned only by CreateKey. */
    secret: string;
}
/** CreateKeyRequest describes a new key. */
export interface CreateKeyRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Unique in the app. */
    keyId: string;
    /** Empty means all scopes. */
    scopes: string[];
}
/** ListKeysRequest identifies an app. */
export interface ListKeysRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
}
/** ListKeysResponse lists an app's keys. */
export interface ListKeysResponse {
    /** Key signs an app's tokens. */
    keys: Key[];
}
/** DeleteKeyRequest identifies a key. */
export interface DeleteKeyRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The ID that tokens name in their header kid. */
    keyId: string;
    /** Also drops the scheduled messages and accepted sends of the key's tokens. It covers the deleted keys with this ID, so it can follow a deletion. Below feature level 3, the key is only deleted, and the call fails. */
    leaked: boolean;
}
/** DeleteAppRequest identifies an app. */
export interface DeleteAppRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
}
/** DeleteAppResponse confirms that all groups have removed the app's rooms. */
export interface DeleteAppResponse {
    /** What is still on disks. Absent if unknown, as below feature level 3. */
    deletion?: AppDeletion;
}
/** AppDeletion is the progress of an app's deletion. */
export interface AppDeletion {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Tells the app from others of the same name. Older apps have none. */
    id: string;
    /** All groups have removed the app's rooms, so a new app may take its name. */
    nameFree: boolean;
    /** Every node has confirmed that its disk has none of the app's content. */
    purged: boolean;
    /** Up to 100 entries. */
    remains: AppRemains[];
}
/** AppRemains is data of a deleted app that is not purged yet. */
export interface AppRemains {
    /** "rooms" of a group, a node's "replica" of a group, a node's "files" or "local records", or "unknown" for a node that has not responded. */
    what: string;
    /** The node's ID. */
    node: string;
    /** The number of the Raft group. */
    group: number;
}
/** CreateAppTokenRequest identifies an app. */
export interface CreateAppTokenRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
}
/** AppToken is a token that can manage an app and act as any of its users. */
export interface AppToken {
    /** The bearer token. Keep it secret. */
    token: string;
    /** When the token stops working. */
    expires?: Date;
}
/** Rule sets the placement and fault tolerance of new rooms. */
export interface Rule {
    /** A room ID, or an ID prefix followed by *. Unique in the app. */
    pattern: string;
    /** The regions across which the rooms are distributed. */
    homes: string[];
    /** The failure that the rooms tolerate: node, region or none. Defaults to the cluster's setting. A rule with survive, allow or forbid is rejected unless groups with exactly that policy were added. */
    survive: string;
    /** The regions that may store the rooms. forbid lists the regions that must not. */
    allow: string[];
    /** The regions that must not store the rooms. */
    forbid: string[];
    /** Allows clients to connect through nodes in other regions. */
    transit: boolean;
}
/** ListRulesRequest identifies an app. */
export interface ListRulesRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
}
/** ListRulesResponse lists an app's placement rules. */
export interface ListRulesResponse {
    /** Rule sets the placement and fault tolerance of new rooms. */
    rules: Rule[];
}
/** SetRuleRequest adds or replaces a placement rule. */
export interface SetRuleRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Rule sets the placement and fault tolerance of new rooms. */
    rule?: Rule;
    /** Evaluates a new rule first instead of last. */
    first: boolean;
    /** Accepts that older rooms no longer survive the failure of a node once they have moved. Without it, such a rule is refused. */
    fewerCopies: boolean;
    /** Accepts that a narrower rule lets rooms be stored against the allow or forbid of a broader one. Without it, such a pair of rules is refused. */
    exception: boolean;
}
/** DeleteRuleRequest identifies a placement rule. */
export interface DeleteRuleRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The rule's pattern, exactly as it was set. */
    pattern: string;
    /** Accepts that rooms to which a residency rule then applies no longer survive the failure of a node once they have moved. */
    fewerCopies: boolean;
}
/** GetMeshRequest requests the current state of the cluster. */
export interface GetMeshRequest {
}
/** Mesh is one node's view of the cluster, including what other nodes report. */
export interface Mesh {
    /** Node is a node of the cluster. */
    nodes: Node[];
    /** Group is a Raft group, which replicates a set of rooms. */
    groups: Group[];
    /** The busiest links, each as reported by one of its ends. */
    links: Link[];
    /** The groups or links were truncated to fit the response. */
    cut: boolean;
}
/** Node is a node of the cluster. */
export interface Node {
    /** The node's ID. */
    node: string;
    /** The region's name. */
    region: string;
    /** The region's location. Set only if the region is named after a known airport code. */
    place?: Place;
    /** alive, draining, leaving, left, failed, offline, revoked or unknown. */
    state: string;
    /** The release that the node runs. */
    version: string;
    /** Not set if the node does not respond. */
    load?: Load;
}
/** Place is the location of a region. */
export interface Place {
    /** The city of the airport that the region is named after. */
    city: string;
    /** In degrees. */
    lat: number;
    /** In degrees east. */
    lon: number;
}
/** Load is a node's current activity and its totals since it started. */
export interface Load {
    /** When the node started, and so began to count. */
    started?: Date;
    /** Connected clients. */
    sessions: number;
    /** Client sends forwarded to rooms. */
    sends: number;
    /** Events delivered to clients and subscribing nodes. */
    deliveries: number;
    /** Committed client sends whose room is in the node's region, and in another. */
    localSends: number;
    /** Committed client sends whose room is in another region. */
    remoteSends: number;
}
/** Group is a Raft group, which replicates a set of rooms. */
export interface Group {
    /** The number of the Raft group. */
    group: number;
    /** The home region of its rooms. */
    region: string;
    /** Empty if the group has no leader. */
    leader: string;
    /** The number of rooms in the group. */
    rooms: number;
    /** The nodes that hold a replica. missing lists the assigned nodes that do not respond. */
    replicas: string[];
    /** The assigned nodes that do not respond. */
    missing: string[];
    /** The leader's round trip to a quorum of voters, which each commit waits for. It is 0 for a lone voter, and unset if it is not known. */
    quorumRttMs?: number;
}
/** Link is the connection between two nodes. */
export interface Link {
    /** The node that reports the values. */
    from: string;
    /** The node at the other end. */
    to: string;
    /** The transport: udp, tcp, or relayed through another node. */
    path: string;
    /** The round-trip time. */
    rttMs: number;
    /** Bytes sent since the from node started. */
    sentBytes: number;
}
/** ListTracesRequest filters traced messages. */
export interface ListTracesRequest {
    /** Empty means all rooms. */
    room: string;
    /** The message's seq in the room. 0 means any. */
    messageSeq: number;
}
/** ListTracesResponse has as many messages as fit in one response, newest first. */
export interface ListTracesResponse {
    /** TracedMessage is a message for which nodes hold a trace. */
    messages: TracedMessage[];
}
/** TracedMessage is a message for which nodes hold a trace. */
export interface TracedMessage {
    /** The trace ID: 32 hex digits. */
    trace: string;
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The room's ID. */
    room: string;
    /** 0 if the ingress node has not seen the message committed. */
    seq: number;
    /** The user's ID. */
    user: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** The ingress node, which received the message from its sender at time. */
    node: string;
    /** When the ingress node received the message. */
    time?: Date;
}
/** GetTraceRequest identifies a trace. */
export interface GetTraceRequest {
    /** The trace ID: 32 hex digits. */
    trace: string;
}
/** GetTraceResponse is the path of all messages with the trace ID. */
export interface GetTraceResponse {
    /** Sorted by arrival time. */
    hops: Hop[];
}
/** Hop is one step that a node performed for a message, timed by that node's clock. */
export interface Hop {
    /** The node's ID. */
    node: string;
    /** The region's name. */
    region: string;
    /** edge, keep, propose, apply, relay, write or ack. See Traces in the protocol reference. */
    what: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
    /** The message's sequence number in the room. */
    seq: number;
    /** The previous node, if known. to is the next node. */
    from: string;
    /** The next node, if known. */
    to: string;
    /** The sending or receiving user. */
    user: string;
    /** Unix time in microseconds. left_us is not set until the message leaves. */
    arrivedUs: number;
    /** When the message left, as Unix time in microseconds. */
    leftUs: number;
    /** The time spent in queues between arrival and departure. */
    queuedUs: number;
    /** The node through which the link to the next node, from the previous one or from the leader takes a detour. */
    via: string;
}
/** ListJoinTokensRequest requests all join tokens. */
export interface ListJoinTokensRequest {
}
/** ListJoinTokensResponse lists the join tokens. */
export interface ListJoinTokensResponse {
    /** JoinToken allows a new node to join a region. */
    tokens: JoinToken[];
}
/** CreateJoinTokenRequest describes a new join token. */
export interface CreateJoinTokenRequest {
    /** The region of the new node. */
    region: string;
    /** The lifetime in seconds. Defaults to an hour. At most a week, or five years if many is set. */
    lifeS: number;
    /** Allows any number of nodes to join with the token. */
    many: boolean;
    /** Allows the new node to sign certificates for its region. */
    signer: boolean;
}
/** JoinToken allows a new node to join a region. */
export interface JoinToken {
    /** Identifies the token in lists. It is not the secret. */
    id: string;
    /** The region's name. */
    region: string;
    /** Any number of nodes can join with the token. */
    many: boolean;
    /** A node that joins with it gets the region's certificate authority. */
    signer: boolean;
    /** When the token stops working. */
    expires?: Date;
    /** The last node that joined with the token. */
    node: string;
    /** The secret text, returned only by CreateJoinToken. Append @host:port to name the node to join through. */
    token: string;
}
/** DeleteJoinTokenRequest identifies a join token. */
export interface DeleteJoinTokenRequest {
    /** Identifies the token in lists. It is not the secret. */
    id: string;
}
/** The request of BlockUser. */
export interface BlockUserRequest {
    /** The owner of the block list. */
    user: string;
    /** The user to block, who need not have connected yet. */
    other: string;
}
/** The result of BlockUser. */
export interface BlockUserResponse {
    /** False if the other user was already blocked. */
    changed: boolean;
}
/** The request of UnblockUser. */
export interface UnblockUserRequest {
    /** The owner of the block list. */
    user: string;
    /** The user to unblock. */
    other: string;
}
/** The result of UnblockUser. */
export interface UnblockUserResponse {
    /** False if the other user was not on the block list. */
    changed: boolean;
}
/** The request of ListBlocks. */
export interface ListBlocksRequest {
    /** The owner of the block list. */
    user: string;
    /** The next_page_token of the previous page. */
    pageToken: string;
}
/** An entry of a block list. */
export interface BlockedUser {
    /** The user's ID. */
    user: string;
    /** When the user was blocked. */
    since?: Date;
}
/** A page of a block list. */
export interface ListBlocksResponse {
    /** An entry of a block list. */
    blocks: BlockedUser[];
    /** Empty on the last page. */
    nextPageToken: string;
}
/** ListNodesRequest has no fields. */
export interface ListNodesRequest {
}
/** ListNodesResponse lists all nodes. */
export interface ListNodesResponse {
    /** ClusterNode is a node as the answering node sees it. */
    nodes: ClusterNode[];
}
/** ClusterNode is a node as the answering node sees it. */
export interface ClusterNode {
    /** The node's ID. */
    node: string;
    /** The region's name. */
    region: string;
    /** The node's failure domain within its region. */
    zone: string;
    /** The address at which other nodes reach it. */
    address: string;
    /** As in edge-node members. */
    state: string;
    /** The release that the node runs. */
    version: string;
    /** The round-trip time from the answering node, in milliseconds. */
    rttMs: number;
    /** udp, tcp, or through another node. Empty if there is no link. */
    path: string;
    /** The node accepts no links and dials all others. */
    outbound: boolean;
}
/** GetNodeRequest names a node. */
export interface GetNodeRequest {
    /** The node's ID. */
    node: string;
}
/** NodeDetails describes a registered node. */
export interface NodeDetails {
    /** ClusterNode is a node as the answering node sees it. */
    node?: ClusterNode;
    /** The node signs certificates. */
    signer: boolean;
    /** The node's certificate is revoked. */
    revoked: boolean;
    /** The groups in which the node votes. */
    voterIn: number[];
    /** The groups of which the node has a replica that does not vote. */
    learnerIn: number[];
    /** The groups that have no quorum without this revoked node. */
    stranded: number[];
    /** Unset if the node does not answer. */
    certificateExpires?: Date;
    /** Unset if the node does not answer. */
    drain?: DrainProgress;
    /** The groups whose replica on this node may have lost data, and does not vote until it has caught up. */
    suspectIn: number[];
}
/** DrainNodeRequest starts a drain. */
export interface DrainNodeRequest {
    /** The node's ID. */
    node: string;
    /** Drain even if groups lose their quorum. */
    force: boolean;
    /** The seconds over which clients reconnect elsewhere, at most 60. By default it depends on the number of clients. */
    windowS: number;
}
/** DecommissionNodeRequest starts the removal of a node. */
export interface DecommissionNodeRequest {
    /** The node's ID. */
    node: string;
    /** Do not wait for its replicas to move. */
    force: boolean;
}
/** CancelDecommissionRequest names a node. */
export interface CancelDecommissionRequest {
    /** The node's ID. */
    node: string;
}
/** GetDrainProgressRequest names a node. */
export interface GetDrainProgressRequest {
    /** The node's ID. */
    node: string;
}
/** DrainProgress is the state of a drain or decommissioning. */
export interface DrainProgress {
    /** The node's ID. */
    node: string;
    /** In order: serving, replicas, leads, clients, links, left. */
    stage: string;
    /** The node leaves the cluster for good. */
    decommissioning: boolean;
    /** The number of groups that the node still leads. */
    leaderships: number;
    /** The number of clients that are still connected. */
    clients: number;
    /** The groups that it has yet to give up. */
    replicas: number[];
    /** The number of sends that it has accepted and must commit first. */
    pendingSends: number;
}
/** RevokeNodeRequest names a node. */
export interface RevokeNodeRequest {
    /** The node's ID. */
    node: string;
    /** Revoke even if groups lose their quorum or data its last copy. */
    force: boolean;
}
/** ListNodeChecksRequest has no fields. */
export interface ListNodeChecksRequest {
}
/** ListNodeChecksResponse has one result per node. */
export interface ListNodeChecksResponse {
    /** NodeCheck is the result of one node's check. */
    checks: NodeCheck[];
}
/** NodeCheck is the result of one node's check. */
export interface NodeCheck {
    /** The node's ID. */
    node: string;
    /** The node responded. Otherwise nothing is known about it. */
    answered: boolean;
    /** The node's release cannot check itself. */
    unsupported: boolean;
    /** Inconsistencies in the node's memory. */
    problems: string[];
    /** Settings that cannot work on this node. */
    warnings: string[];
}
/** ListRoundTripsRequest names two nodes or regions. */
export interface ListRoundTripsRequest {
    /** The node or region at one end. */
    from: string;
    /** The node or region at the other end. */
    to: string;
}
/** ListRoundTripsResponse has one entry per pair of nodes. */
export interface ListRoundTripsResponse {
    /** RoundTrip is the round-trip time between two nodes. Zero means unknown. */
    roundTrips: RoundTrip[];
}
/** RoundTrip is the round-trip time between two nodes. Zero means unknown. */
export interface RoundTrip {
    /** The node at one end, or the region if it has no nodes. */
    from: string;
    /** The node at the other end, or the region if it has no nodes. */
    to: string;
    /** The smoothed time that was measured on their link, in milliseconds. */
    measuredMs: number;
    /** The shortest measured time, in milliseconds. */
    minMs: number;
    /** The mean deviation of the measured time, in milliseconds. */
    jitterMs: number;
    /** From the nodes' network coordinates. */
    estimateMs: number;
    /** From the built-in table of regions. */
    tableMs: number;
    /** Per GB. */
    price: number;
}
/** ListLinkEventsRequest has no fields. */
export interface ListLinkEventsRequest {
}
/** ListLinkEventsResponse has one entry per link and class. */
export interface ListLinkEventsResponse {
    /** LinkEvents counts the events that one node has sent to another. */
    links: LinkEvents[];
}
/** LinkEvents counts the events that one node has sent to another. */
export interface LinkEvents {
    /** The sending node. */
    from: string;
    /** The receiving node. */
    to: string;
    /** raft (replication) or relay (subscriptions). */
    class: string;
    /** The number of events that were sent. */
    events: number;
    /** When the counting node started. */
    since?: Date;
    /** udp, tcp, or "through NODE" for a detour. Empty while there is no link. */
    path: string;
}
/** ListPendingSendsRequest has no fields. */
export interface ListPendingSendsRequest {
}
/** ListPendingSendsResponse has one entry per node and room. */
export interface ListPendingSendsResponse {
    /** PendingSends are the sends to one room that wait on one node. */
    rooms: PendingSends[];
}
/** PendingSends are the sends to one room that wait on one node. */
export interface PendingSends {
    /** The node's ID. */
    node: string;
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The room's ID. */
    room: string;
    /** The number of sends that wait. */
    sends: number;
    /** Sends that the room has refused, and whose senders do not know yet. */
    refused: number;
    /** When the node accepted the oldest send. */
    since?: Date;
}
/** GetFeatureLevelRequest has no fields. */
export interface GetFeatureLevelRequest {
}
/** FeatureLevel is the cluster's feature level. */
export interface FeatureLevel {
    /** The level that is in force. Features of higher levels are refused. */
    level: number;
    /** The highest level of the answering node's release. */
    supported: number;
    /** The highest level that each node advertises. */
    nodes: {
        [key: string]: number;
    };
    /** The nodes that keep level below supported. */
    waitingFor: string[];
}
/** GetGossipKeysRequest has no fields. */
export interface GetGossipKeysRequest {
}
/** RotateGossipKeysRequest advances a rotation. */
export interface RotateGossipKeysRequest {
    /** The version of the last response. */
    version: number;
}
/** GossipKeys is the state of gossip key rotation. It holds no key. */
export interface GossipKeys {
    /** Grows by three with each rotation: the new key is distributed, then used, and then the old key is removed. */
    version: number;
    /** A rotation has begun and is not finished. */
    rotating: boolean;
    /** The live nodes that do not have this version yet. */
    waitingFor: string[];
}
/** ListGroupsRequest selects a page of groups. */
export interface ListGroupsRequest {
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListGroupsResponse is a page of groups. */
export interface ListGroupsResponse {
    /** GroupDetails is a group with its replicas. Group 0 holds the directory. */
    groups: GroupDetails[];
    /** Empty on the last page. */
    nextPageToken: string;
}
/** GroupPolicy says where a group's replicas may be. */
export interface GroupPolicy {
    /** The failure that the group tolerates: node, region or none. */
    survive: string;
    /** The only regions that may store the group. */
    allow: string[];
    /** The regions that must not store it. */
    forbid: string[];
}
/** GroupDetails is a group with its replicas. Group 0 holds the directory. */
export interface GroupDetails {
    /** The number of the Raft group. */
    group: number;
    /** The region's name. */
    region: string;
    /** GroupPolicy says where a group's replicas may be. */
    policy?: GroupPolicy;
    /** Empty if there is none. */
    leader: string;
    /** The Raft term, which grows with each election. */
    term: number;
    /** Grows when the group is recovered or restored. */
    epoch: number;
    /** The number of rooms in the group. */
    rooms: number;
    /** Replica is one node's copy of a group. */
    replicas: Replica[];
    /** The nodes that should have a replica and did not answer. */
    missing: string[];
}
/** Replica is one node's copy of a group. */
export interface Replica {
    /** The node's ID. */
    node: string;
    /** The region's name. */
    region: string;
    /** The replica votes. Otherwise it is a learner. */
    voter: boolean;
    /** The index of the last log entry that it has applied. */
    applied: number;
}
/** GetGroupPlanRequest names a group. */
export interface GetGroupPlanRequest {
    /** Required. */
    group?: number;
}
/** GroupPlan is the current and the desired placement of a group. */
export interface GroupPlan {
    /** The number of the Raft group. */
    group: number;
    /** The region's name. */
    region: string;
    /** GroupPolicy says where a group's replicas may be. */
    policy?: GroupPolicy;
    /** The node that leads the group. Empty if there is none. */
    leader: string;
    /** The nodes whose replicas vote now. */
    voters: string[];
    /** The nodes whose replicas do not vote now. */
    learners: string[];
    /** The nodes that should vote under the policy. */
    wantVoters: string[];
    /** The nodes that should have a replica without a vote. */
    wantLearners: string[];
    /** What possible failures would do to the group, as sentences. */
    losses: string[];
    /** Why the policy cannot be met. Empty if it is met. */
    underReplicated: string;
    /** The next step, such as "promote fra-2". */
    next: string;
    /** The reason for the step, or for taking none. */
    why: string;
    /** Reconciliation is paused. */
    paused: boolean;
    /** The error of the last attempt at the step. */
    failure: string;
    /** The old and the new voter of an unfinished ReplaceReplica. */
    replacing: string[];
}
/** MoveLeaderRequest names a group and its next leader. */
export interface MoveLeaderRequest {
    /** Required. */
    group?: number;
    /** The node's ID. */
    node: string;
}
/** ReplaceReplicaRequest names a voter and its successor. */
export interface ReplaceReplicaRequest {
    /** Required. */
    group?: number;
    /** The voter that gives up its replica. */
    oldNode: string;
    /** The node that takes its place. */
    newNode: string;
}
/** CancelReplacementRequest names a group. */
export interface CancelReplacementRequest {
    /** Required. */
    group?: number;
}
/** SetReconciliationRequest pauses or resumes reconciliation. */
export interface SetReconciliationRequest {
    /** True stops automatic changes of replicas, and false resumes them. */
    paused: boolean;
}
/** SetReconciliationResponse has no fields. */
export interface SetReconciliationResponse {
}
/** AddGroupsRequest describes new groups. */
export interface AddGroupsRequest {
    /** The region's name. */
    region: string;
    /** The number of groups to add. */
    count: number;
    /** By default, the cluster's. */
    policy?: GroupPolicy;
}
/** AddGroupsResponse lists the new groups. */
export interface AddGroupsResponse {
    /** GroupPlan is the current and the desired placement of a group. */
    groups: GroupPlan[];
}
/** SettlePlacementRequest has no fields. */
export interface SettlePlacementRequest {
}
/** SettlePlacementResponse reports the progress. */
export interface SettlePlacementResponse {
    /** The change is final. Until then, repeat the call. */
    settled: boolean;
    /** The number of groups that are finished. */
    groupsDone: number;
    /** The number of groups in all. */
    groups: number;
}
/** RecoverGroupRequest inspects or recovers a group. */
export interface RecoverGroupRequest {
    /** Required. */
    group?: number;
    /** Restart the group. Without it, the call changes nothing. */
    acceptLoss: boolean;
    /** With accept_loss: survivor of the previous response. */
    survivor: string;
    /** With accept_loss: epoch of the previous response. */
    epoch: number;
}
/** RecoverGroupResponse says what is left of a group. */
export interface RecoverGroupResponse {
    /** All voters of the group, including the lost ones. */
    voters: string[];
    /** The voters that answer and can vote. */
    available: string[];
    /** The number of voters that the group needs to work. */
    quorum: number;
    /** The node with the newest log. */
    survivor: string;
    /** The group's current epoch. Pass it, with survivor, in the request that accepts the loss. */
    epoch: number;
    /** What can be lost if the group continues from the survivor, as sentences. */
    loss: string[];
    /** The group was restarted from the survivor. */
    recovered: boolean;
}
/** ListRecoveredFilesRequest has no fields. */
export interface ListRecoveredFilesRequest {
}
/** ListRecoveredFilesResponse lists the files of all nodes. */
export interface ListRecoveredFilesResponse {
    /** RecoveredFile holds events that a recovery left out. */
    files: RecoveredFile[];
}
/** RecoveredFile holds events that a recovery left out. */
export interface RecoveredFile {
    /** The node's ID. */
    node: string;
    /** The number of the Raft group. */
    group: number;
    /** The group's epoch that started without these events. */
    epoch: number;
    /** The number of rooms that have events in the file. */
    rooms: number;
    /** The number of events in the file. */
    events: number;
    /** Relative to the node's data folder. */
    file: string;
}
/** PurgeGroupRequest names a group. */
export interface PurgeGroupRequest {
    /** Required. */
    group?: number;
}
/** PurgeGroupResponse identifies the purge. */
export interface PurgeGroupResponse {
    /** The purge is complete once each replica's done has reached this number. */
    purge: number;
}
/** ListPurgesRequest has no fields. */
export interface ListPurgesRequest {
}
/** ListPurgesResponse has one entry per replica that answered. */
export interface ListPurgesResponse {
    /** ReplicaPurge is the progress of one replica. */
    replicas: ReplicaPurge[];
}
/** ReplicaPurge is the progress of one replica. */
export interface ReplicaPurge {
    /** The number of the Raft group. */
    group: number;
    /** The node's ID. */
    node: string;
    /** The number of the last purge that the replica completed. */
    done: number;
    /** The number of the last purge that the replica knows of. */
    wanted: number;
}
/** MoveRoomRequest names a room and its destination. */
export interface MoveRoomRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The room's ID. */
    room: string;
    /** The region's name. */
    region: string;
    /** from_group of the previous response. Unset in the first call. */
    fromGroup?: number;
}
/** RoomMove is the progress of a move. */
export interface RoomMove {
    /** The move is complete. */
    moved: boolean;
    /** The group that the room leaves. */
    fromGroup: number;
    /** The group that receives the room. */
    toGroup: number;
    /** The region's name. */
    region: string;
    /** The number of events that the new group has so far. */
    eventsCopied: number;
    /** The number of all events of the room. */
    events: number;
    /** How long senders had to wait. */
    pausedMs: number;
}
/** GetRoomPlacementRequest names a room. */
export interface GetRoomPlacementRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The room's ID. */
    room: string;
}
/** RoomPlacement says where a room is stored. */
export interface RoomPlacement {
    /** Why the room is in this group. */
    reason: string;
    /** GroupPlan is the current and the desired placement of a group. */
    group?: GroupPlan;
}
/** GetRoomAdviceRequest names a room. */
export interface GetRoomAdviceRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The room's ID. */
    room: string;
}
/** RoomAdvice compares the regions that could store a room. */
export interface RoomAdvice {
    /** The room's current region. */
    region: string;
    /** The recommended region. Empty if the room should stay. */
    moveTo: string;
    /** The reason for the recommendation, in English. */
    why: string;
    /** HomeEstimate is the latency that a room would have in a region. */
    homes: HomeEstimate[];
}
/** HomeEstimate is the latency that a room would have in a region. */
export interface HomeEstimate {
    /** The region's name. */
    region: string;
    /** The median time until a send is acknowledged, in milliseconds. */
    sendP50Ms: number;
    /** The 95th percentile of the time until a send is acknowledged, in milliseconds. */
    sendP95Ms: number;
    /** The median time until a message reaches a reader, in milliseconds. */
    deliveryP50Ms: number;
    /** The 95th percentile of the time until a message reaches a reader, in milliseconds. */
    deliveryP95Ms: number;
    /** Why the room cannot move there. */
    refused: string;
    /** What must be done before it can. */
    first: string;
}
/** GetRoomPathRequest names a room and the region of its subscribers. */
export interface GetRoomPathRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The room's ID. */
    room: string;
    /** The region's name. */
    region: string;
}
/** RoomPath leads from a node of a region to a replica of a room. */
export interface RoomPath {
    /** The number of the Raft group. */
    group: number;
    /** RelayHop is one node's choice of an upstream node. */
    hops: RelayHop[];
    /** The round-trip time of the whole path, in milliseconds. */
    rttMs: number;
    /** Why the last hop is not a replica. */
    incomplete: string;
}
/** RelayHop is one node's choice of an upstream node. */
export interface RelayHop {
    /** The node's ID. */
    node: string;
    /** The region's name. */
    region: string;
    /** The node from which this one gets the room's events. Empty if there is none. */
    upstream: string;
    /** The round-trip time to the upstream node, in milliseconds. */
    rttMs: number;
    /** The node subscribes now. Otherwise the hop shows what it would choose. */
    subscribed: boolean;
    /** The reasons for the choice, in English. */
    why: string[];
}
/** ListCostsRequest has prices, and selects apps and a period. */
export interface ListCostsRequest {
    /** The text of a price file, with lines such as "egress: 0.09 per GB". */
    prices: string;
    /** Defaults to the token's app, or to all apps for an operator. */
    app: string;
    /** The period covers the UTC days from since to until, inclusive. They default to the first day of this month and to today. */
    since?: Date;
    /** A time on the last UTC day of the period. Defaults to today. */
    until?: Date;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListCostsResponse is a page of costs, sorted by app. */
export interface ListCostsResponse {
    /** Cost is what one app's usage costs. Numbers are decimal strings. */
    costs: Cost[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
}
/** Cost is what one app's usage costs. Numbers are decimal strings. */
export interface Cost {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The first and last day, such as 2026-11-01. */
    since: string;
    /** The last day, which is included. */
    until: string;
    /** The currency that the price file names. */
    currency: string;
    /** One line for each item that has a price. */
    lines: CostLine[];
    /** The sum of the lines' amounts. It is empty if one of them is. */
    total: string;
    /** The items that the app used and that have no price. */
    unpriced: string[];
    /** The app's nodes that did not answer. If there are any, the cost of storage may be too low. */
    unreachableNodes: number;
}
/** CostLine is the cost of one item. */
export interface CostLine {
    /** The name in the price file, such as egress. */
    item: string;
    /** The usage in units, such as 1.5 if the unit is GB. It is empty for a stored size that is not known yet. */
    quantity: string;
    /** What the price is for, such as GB. */
    unit: string;
    /** The price of one unit. */
    price: string;
    /** The exact quantity multiplied by the price, and then rounded. It is empty if the quantity is, unless the item is free. */
    amount: string;
}
/** ListAppDeletionsRequest selects deletions. */
export interface ListAppDeletionsRequest {
    /** If set, only apps of this name. */
    app: string;
}
/** ListAppDeletionsResponse lists deletions. */
export interface ListAppDeletionsResponse {
    /** AppDeletion is the progress of an app's deletion. */
    deletions: AppDeletion[];
}
/** The request of ListUnusedFiles. */
export interface ListUnusedFilesRequest {
    /** A backend may omit its own app. */
    app: string;
    /** Lists only the files of this room. */
    room: string;
    /** Lists only the files that this user uploaded last. */
    uploader: string;
    /** The next_page_token of the previous page. */
    pageToken: string;
}
/** A file that no message refers to. */
export interface UnusedFile {
    /** The room's ID. */
    room: string;
    /** The SHA-256 of the content, in hex. */
    fileId: string;
    /** The user who uploaded it last. */
    uploader: string;
    /** In bytes. */
    size: number;
    /** The time of the last upload. */
    uploaded?: Date;
}
/** A page of unused files. Any page may be empty. */
export interface ListUnusedFilesResponse {
    /** A file that no message refers to. */
    files: UnusedFile[];
    /** Empty on the last page. */
    nextPageToken: string;
    /** Why files may be missing from the page, such as an unreachable node. */
    problems: string[];
}
/** The request of DeleteUnusedFile. */
export interface DeleteUnusedFileRequest {
    /** A backend may omit its own app. */
    app: string;
    /** The room's ID. */
    room: string;
    /** The SHA-256 of the content, in hex. */
    fileId: string;
}
/** The result of DeleteUnusedFile. */
export interface DeleteUnusedFileResponse {
    /** False if no reachable node had the file. */
    deleted: boolean;
    /** The nodes that may keep a copy until it expires, each with the reason. */
    problems: string[];
}
/** The request of GetForecast. */
export interface GetForecastRequest {
    /** The default is the region of the node that is asked. */
    region: string;
}
/** The load forecast of one region. */
export interface Forecast {
    /** The region's name. */
    region: string;
    /** All regions that have nodes. Each needs its own call. */
    regions: string[];
    /** The node that computed the forecast. */
    node: string;
    /** When the forecast was computed. */
    time?: Date;
    /** The number of session samples, in days. Gaps do not count. */
    historyDays: number;
    /** How many nodes a region should have. */
    scaling?: ScalingAdvice;
    /** The recent past and the forecast of a total over a region's nodes. */
    series: ForecastSeries[];
    /** The unusual samples of the last 30 minutes, at most one per series. */
    anomalies: LoadAnomaly[];
}
/** The recent past and the forecast of a total over a region's nodes. */
export interface ForecastSeries {
    /** One of sessions, messages (per second) and disk_bytes. */
    name: string;
    /** The last 24 hours, with a sample every 5 minutes. Missing ones are left out. */
    history: LoadSample[];
    /** The next 24 hours, with a point every 30 minutes. It is empty if there are too few recent samples. */
    curve: ForecastPoint[];
    /** One entry for each horizon that has been scored, shortest first. */
    accuracy: ForecastAccuracy[];
}
/** The value of a series at one time. */
export interface LoadSample {
    /** When the sample was taken. */
    time?: Date;
    /** The measured value, in the unit of its series. */
    value: number;
}
/** The forecast for one time, with its 10, 90 and 99 % quantiles. */
export interface ForecastPoint {
    /** The time that is predicted. */
    time?: Date;
    /** The predicted value, in the unit of its series. */
    value: number;
    /** The true value should be below this one in 10 % of cases. */
    q10: number;
    /** The true value should be below this one in 90 % of cases. */
    q90: number;
    /** The true value should be below this one in 99 % of cases. */
    q99: number;
}
/** The mean absolute error of recent forecasts, beside that of two naive rules. */
export interface ForecastAccuracy {
    /** How far ahead the scored forecasts looked. */
    horizonSeconds: number;
    /** The number of forecasts that were scored. */
    samples: number;
    /** The forecasts' mean absolute error, in the unit of the series. */
    mae: number;
    /** The error of predicting the last value. */
    lastValueMae: number;
    /** The error of predicting the value of one week earlier. */
    lastWeekMae: number;
    /** The fraction of values at or below q90. */
    underQ90: number;
}
/** How many nodes a region should have. */
export interface ScalingAdvice {
    /** With advising, wanted_nodes is needed_nodes. With active, it is advised_nodes. */
    mode: string;
    /** The reason for the mode, in English. */
    reason: string;
    /** The region's open sessions. */
    sessions: number;
    /** The region's nodes that are up and not draining. */
    presentNodes: number;
    /** The nodes that carry the present sessions. */
    neededNodes: number;
    /** The nodes that also carry the forecast sessions. */
    advisedNodes: number;
    /** The number that drives autoscalers. */
    wantedNodes: number;
    /** The sessions that one node is assumed to carry. */
    sessionsPerNode: number;
    /** The fewest nodes that the advice ever names. */
    minNodes: number;
    /** How far the advice looks ahead, so that a new node starts in time. */
    leadSeconds: number;
    /** Absent until the advice has been scored for a day. */
    savings?: ScalingSavings;
}
/** The result of replaying the advice against the sessions of up to seven days. Savings are in node-hours, and negative if the advice costs more. */
export interface ScalingSavings {
    /** The hours that were scored. */
    hours: number;
    /** The node-hours when following the advice. */
    nodeHours: number;
    /** The fraction of the time with fewer nodes than needed. */
    shortRatio: number;
    /** Against a fixed number of nodes that carries the period's peak. */
    savedVsPeak: number;
    /** Against a scaler that adds to the present load the smallest margin that, in hindsight, leaves it short 1 % of the time. */
    savedVsReactive: number;
}
/** A sample outside the usual range of its series, low to high. */
export interface LoadAnomaly {
    /** The name of the series, as in ForecastSeries. */
    series: string;
    /** When the sample was taken. */
    time?: Date;
    /** The measured value, in the unit of its series. */
    value: number;
    /** The lower end of the usual range. */
    low: number;
    /** The upper end of the usual range. */
    high: number;
}
/** Function describes the active version of a function. */
export interface Function {
    /** The name under which the function is deployed. */
    name: string;
    /** Counts deployments from 1. A rollback makes an earlier number active again. */
    version: number;
    /** js or wasm. */
    kind: string;
    /** The name of the deployed file. */
    filename: string;
    /** The SHA-256 of the deployed file, in hex. */
    sourceSha256: string;
    /** The size of the built code. */
    bytes: number;
    /** The triggers: beforeSend, onMessage, onEvent, onSchedule, onCall, onTool or fetch. */
    exports: string[];
    /** FunctionSchedule says when, and for which room, onSchedule runs. */
    schedules: FunctionSchedule[];
    /** FunctionTool describes onTool to a bot's model. */
    tool?: FunctionTool;
    /** As in DeployFunctionRequest, sorted. */
    hosts: string[];
    /** The prefixes of the rooms that trigger it. Empty means all rooms. */
    rooms: string[];
    /** A send is refused if beforeSend fails, also at sites. */
    failClosed: boolean;
    /** The names of the secrets. */
    secrets: string[];
    /** When the function was first deployed. */
    createTime?: Date;
    /** When this version last became active. */
    deployTime?: Date;
    /** The retained versions, newest first, including the active one. */
    versions: FunctionVersion[];
    /** A send is allowed if beforeSend fails. */
    failOpen: boolean;
    /** Like fail_open, but only at sites. */
    failOpenAtSites: boolean;
}
/** FunctionSchedule says when, and for which room, onSchedule runs. */
export interface FunctionSchedule {
    /** Minute, hour, day of the month, month and day of the week. */
    cron: string;
    /** An IANA name. Defaults to UTC. */
    timezone: string;
    /** The room's ID. */
    room: string;
}
/** FunctionTool describes onTool to a bot's model. */
export interface FunctionTool {
    /** Tells the model what the tool does. */
    description: string;
    /** The JSON Schema of the arguments. */
    parameters: string;
    /** The tool runs without the asker's approval. */
    readOnly: boolean;
}
/** FunctionVersion is a version that a rollback can activate. */
export interface FunctionVersion {
    /** Counts deployments from 1. RollbackFunction takes it. */
    version: number;
    /** The name of the deployed file. */
    filename: string;
    /** The SHA-256 of the deployed file, in hex. */
    sourceSha256: string;
    /** The size of the built code. */
    bytes: number;
    /** When this version last became active. */
    deployTime?: Date;
    /** A rollback went back from or past this version since it was last active. Recorded from feature level 3. */
    rolledBack: boolean;
}
/** ListFunctionsRequest requests a page of functions. */
export interface ListFunctionsRequest {
    /** Operators only. Defaults to the token's app, as in the other function calls. */
    app: string;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListFunctionsResponse is a page of functions. */
export interface ListFunctionsResponse {
    /** Function describes the active version of a function. */
    functions: Function[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
}
/** GetFunctionRequest identifies a function. */
export interface GetFunctionRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name under which the function is deployed. */
    name: string;
}
/** UploadFunctionRequest is a chunk of a file. Repeating it is safe. */
export interface UploadFunctionRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Empty for the first chunk, and then the ID from its response. */
    uploadId: string;
    /** The size of the whole file, up to 8 MiB. Only the first chunk needs it. */
    size: number;
    /** Where data starts in the file, in bytes. */
    offset: number;
    /** Up to 128 KiB. */
    data: Uint8Array;
}
/** UploadFunctionResponse describes an upload. */
export interface UploadFunctionResponse {
    /** Pass it with the further chunks, and then to DeployFunction. */
    uploadId: string;
    /** The bytes received so far. */
    received: number;
}
/** DeployFunctionRequest has either source or upload_id. It replaces hosts, rooms and the choice of what a failure of beforeSend does. */
export interface DeployFunctionRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Up to 48 ASCII letters, digits, - and _. */
    name: string;
    /** Appears in errors, and its extension tells TypeScript from JavaScript. Defaults to NAME.js. */
    filename: string;
    /** One JavaScript or TypeScript file without imports. */
    source: string;
    /** A complete upload of such a file, or of a WASI module. */
    uploadId: string;
    /** What fetch may call: HOST, HOST:PORT or *.DOMAIN. */
    hosts: string[];
    /** Prefixes of the names of the rooms that trigger the function. Defaults to all rooms. A function with an HTTP endpoint must name its rooms, or "*". */
    rooms: string[];
    /** Refuses a send if beforeSend fails, also at sites. In an app with sites, a new beforeSend with hosts needs this, fail_open or fail_open_at_sites. */
    failClosed: boolean;
    /** Secrets to add or replace together with the code. Other secrets remain. */
    secrets: FunctionSecret[];
    /** Allows a send if beforeSend fails. By default it is refused. */
    failOpen: boolean;
    /** Like fail_open, but only at sites. */
    failOpenAtSites: boolean;
}
/** FunctionSecret is a value that only the function can read. */
export interface FunctionSecret {
    /** The name that the function passes to ctx.secret. */
    name: string;
    /** The secret text. It is never returned. */
    value: string;
}
/** DeployFunctionResponse is the state of a deployment after up to 5 seconds. */
export interface DeployFunctionResponse {
    /** The deployment continues. Repeat the request to wait for it. */
    running: boolean;
    /** This file, these settings and these secrets were already active. */
    unchanged: boolean;
    /** Function describes the active version of a function. */
    function?: Function;
    /** Problems that did not prevent the deployment. */
    warnings: string[];
}
/** RollbackFunctionRequest selects a version. */
export interface RollbackFunctionRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name under which the function is deployed. */
    name: string;
    /** Defaults to the version before the active one. Only a request with a version is safe to repeat. */
    version: number;
    /** Instead of version: selects the newest version before the active one that was not rolled back. */
    lastLive: boolean;
}
/** DeleteFunctionRequest identifies a function. */
export interface DeleteFunctionRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name under which the function is deployed. */
    name: string;
}
/** SetFunctionSecretRequest sets a secret of the function with this name. */
export interface SetFunctionSecretRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name under which the function is deployed. */
    name: string;
    /** The name of the secret. */
    secret: string;
    /** The secret text. It is never returned. */
    value: string;
}
/** DeleteFunctionSecretRequest identifies a secret of the function with this name. */
export interface DeleteFunctionSecretRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name under which the function is deployed. */
    name: string;
    /** The name that the function passes to ctx.secret. */
    secret: string;
}
/** CallFunctionRequest is a call of onCall. */
export interface CallFunctionRequest {
    /** The name under which the function is deployed. */
    name: string;
    /** The room that holds the state of the call and receives its messages. */
    room: string;
    /** JSON, up to 32 KiB. Defaults to null. */
    input: string;
    /** The calling user. Defaults to the token's user. Requires act_as. */
    actAs: string;
    /** A repeated call with this ID has no further effects. */
    clientMsgId: string;
}
/** CallFunctionResponse is what onCall returned. */
export interface CallFunctionResponse {
    /** JSON. */
    output: string;
}
/** ListFunctionLogsRequest requests a page of logs. */
export interface ListFunctionLogsRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Defaults to all functions. */
    name: string;
    /** The cursor of the previous response. */
    cursor: string;
}
/** FunctionLog is a line that a function logged, or an error that ended a run. */
export interface FunctionLog {
    /** When the line was logged. */
    time?: Date;
    /** The node's ID. */
    node: string;
    /** The name under which the function is deployed. */
    function: string;
    /** The version of the function that ran. */
    version: number;
    /** The export that ran. */
    trigger: string;
    /** The room's ID. */
    room: string;
    /** debug, info, warn or error. */
    level: string;
    /** The logged values, or the error's message. */
    text: string;
}
/** ListFunctionLogsResponse is a page of logs. */
export interface ListFunctionLogsResponse {
    /** FunctionLog is a line that a function logged, or an error that ended a run. */
    entries: FunctionLog[];
    /** Continues after this page. It is also set on the last page, for polling. */
    cursor: string;
    /** Further entries exist already. */
    more: boolean;
    /** Why entries may be missing. */
    warning: string;
}
/** ListFunctionFailuresRequest requests a page of failed events. */
export interface ListFunctionFailuresRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Defaults to all functions, and room to all rooms. */
    name: string;
    /** The room's ID. */
    room: string;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** FunctionFailure is an event that was set aside. */
export interface FunctionFailure {
    /** The name under which the function is deployed. */
    function: string;
    /** The version of the function that ran. */
    version: number;
    /** The export that failed. */
    trigger: string;
    /** The room's ID. */
    room: string;
    /** The event's sequence number in the room. */
    seq: number;
    /** How often the function was run for the event. */
    attempts: number;
    /** Why the last attempt failed. */
    error: string;
    /** When the event was set aside. */
    time?: Date;
    /** If set, this stands for the events from seq to last_seq, and has neither their attempts nor their errors. */
    lastSeq: number;
}
/** ListFunctionFailuresResponse is a page of failed events. */
export interface ListFunctionFailuresResponse {
    /** FunctionFailure is an event that was set aside. */
    failures: FunctionFailure[];
    /** Pass it in the next request to continue. Empty on the last page. */
    nextPageToken: string;
    /** Why failures may be missing. */
    warning: string;
}
/** ReplayFunctionFailuresRequest selects failed events of one function. */
export interface ReplayFunctionFailuresRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The name under which the function is deployed. */
    name: string;
    /** Defaults to all rooms. */
    room: string;
    /** The seq of one event in that room. Defaults to all failed events. */
    eventSeq: number;
    /** Forgets the events without running the function. */
    discard: boolean;
}
/** ReplayFunctionFailuresResponse counts the events by outcome. */
export interface ReplayFunctionFailuresResponse {
    /** The function has now succeeded for these. */
    replayed: number;
    /** These failed again and remain set aside. */
    failed: number;
    /** These were dropped without running the function: on request, or because they no longer trigger it. */
    discarded: number;
    /** Time ran out. Repeat the request for the remaining events. */
    more: boolean;
}
/** A problem of the cluster, with its probable cause and the next step. */
export interface Finding {
    /** The kind of problem, such as node_down. */
    code: string;
    /** How urgent a finding is. */
    severity: Severity;
    /** What is affected: nodes, groups, a link, a zone, an app or a setting. */
    subject: string;
    /** The problem, in one sentence. */
    summary: string;
    /** The observations behind the finding. */
    evidence: string[];
    /** The probable cause. */
    cause: string;
    /** A shell command to run next. It changes nothing. */
    command: string;
    /** The URL of the instructions for this kind of problem. */
    runbook: string;
}
/** The request of ListFindings. */
export interface ListFindingsRequest {
}
/** The problems of the cluster. */
export interface ListFindingsResponse {
    /** The most severe first, and a cause before its consequences. Empty if the cluster is healthy. */
    findings: Finding[];
    /** The node that made the diagnosis. */
    node: string;
    /** The number of nodes in the cluster. */
    nodes: number;
    /** The number of nodes that answered. */
    responding: number;
    /** The number of lowest-ranked findings that did not fit into the response. */
    omitted: number;
}
/** The request of GetUserHome. */
export interface GetUserHomeRequest {
    /** The user's ID. */
    user: string;
}
/** The home of a user. */
export interface UserHome {
    /** The user's ID. */
    user: string;
    /** The site or region. Empty if the app's placement rules apply. */
    home: string;
    /** The rooms of all users with this home have arrived there, and it can create their new ones while it is offline. */
    ready: boolean;
}
/** The request of SetUserHomes. */
export interface SetUserHomesRequest {
    /** The IDs of the users who get this home. */
    users: string[];
    /** The site or region. Empty removes the home. */
    home: string;
}
/** The response of SetUserHomes. */
export interface SetUserHomesResponse {
    /** The home of a user. */
    homes: UserHome[];
}
/** SetMemberMetadataRequest is the new metadata of a member. */
export interface SetMemberMetadataRequest {
    /** The room's ID. */
    room: string;
    /** The member. */
    user: string;
    /** Up to 4 KiB as JSON. If omitted or empty, the metadata is removed. */
    metadata?: JsonObject;
    /** The acting user. Defaults to the token's user. */
    actAs: string;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** The request of SuspendUser. */
export interface SuspendUserRequest {
    /** The user's ID. */
    user: string;
    /** Lifts the suspension. */
    undo: boolean;
    /** For the audit log, at most 1,024 bytes. The user does not see it. */
    reason: string;
    /** Also gives a new owner to each private room that has no other active one. Lifting the suspension does not undo that. Public rooms always get one. */
    handOver: boolean;
}
/** Whether a user is suspended. */
export interface Suspension {
    /** The user's ID. */
    user: string;
    /** Not set if the user is not suspended. */
    since?: Date;
    /** What has become of the user's rooms. Only a call that suspends sets it. */
    handover?: RoomHandover;
}
/** What has become of the rooms whose only active owner was suspended. It names up to 150 rooms. */
export interface RoomHandover {
    /** The new owner of each room that got one, by room. */
    newOwners: {
        [key: string]: string;
    };
    /** The number of further rooms that got a new owner. */
    moreNewOwners: number;
    /** The rooms without an active owner: the private ones unless hand_over was set, and those in which no member qualifies. */
    ownerlessRooms: string[];
    /** The number of further rooms without an active owner. */
    moreOwnerlessRooms: number;
    /** Some rooms were unreachable. Repeat the call. */
    incomplete: boolean;
}
/** The request of GetSuspensions. */
export interface GetSuspensionsRequest {
    /** Up to 200 user IDs. */
    users: string[];
}
/** The response of GetSuspensions. */
export interface GetSuspensionsResponse {
    /** Whether a user is suspended. */
    suspensions: Suspension[];
}
/** The request of ListAuditEntries. */
export interface ListAuditEntriesRequest {
    /** The next_page_token of the previous page. Empty for the first page. */
    pageToken: string;
}
/** A page of the audit log. */
export interface ListAuditEntriesResponse {
    /** A successful action. */
    entries: AuditEntry[];
    /** Empty on the last page. */
    nextPageToken: string;
}
/** A successful action. */
export interface AuditEntry {
    /** Identifies the entry in the app's audit log. */
    entryId: number;
    /** When the action was recorded. */
    time?: Date;
    /** The user of the token, or console:NAME. */
    actor: string;
    /** The method, such as BanMember. */
    action: string;
    /** The fields of the request that say what it changed, such as room and user. */
    fields: {
        [key: string]: string;
    };
    /** The reason for a suspension. */
    reason: string;
}
/** What the users of an app see of one user. */
export interface Profile {
    /** The user's ID. */
    user: string;
    /** The display name. If it is empty, show the user ID. */
    name: string;
    /** The URL of an image: an absolute https URL, or a path that every node serves without a token. */
    avatar: string;
    /** The app's custom fields. */
    fields: {
        [key: string]: string;
    };
    /** Changes with the profile. 0 means that the user never had one. */
    version: number;
    /** A residency rule keeps the profile out of this node's region, so only user is set. */
    restricted: boolean;
    /** The user is suspended, and reads no messages. */
    deactivated: boolean;
    /** The profile is this node's copy, with the changes that wait here until the user's inbox is reachable. */
    stale: boolean;
}
/** The request of GetProfile. */
export interface GetProfileRequest {
    /** The user's ID. */
    user: string;
}
/** The request of GetProfiles. */
export interface GetProfilesRequest {
    /** The IDs of the users to look up. */
    users: string[];
    /** Reads from the groups' leaders instead of the nearest replicas, which may lag. */
    fresh: boolean;
}
/** The requested users, each in one of the lists. */
export interface GetProfilesResponse {
    /** The users who have a profile or an inbox, and the app's bots. */
    profiles: Profile[];
    /** The users who do not exist. */
    unknown: string[];
    /** The users whose group did not answer. Ask for them later. */
    unavailable: string[];
}
/** The request of UpdateProfile. A name or avatar that is set here, even an empty one, takes precedence over the claims of the user's tokens. */
export interface UpdateProfileRequest {
    /** The user's ID. */
    user: string;
    /** The display name, at most 256 bytes. */
    name?: string;
    /** An https URL, or empty for no avatar. */
    avatar?: string;
    /** Merged into the existing fields. An empty value removes a field. */
    fields: {
        [key: string]: string;
    };
    /** First removes everything that was set before, so that token claims apply again. */
    clear: boolean;
}
/** The request of SetAvatar. */
export interface SetAvatarRequest {
    /** The user's ID. */
    user: string;
    /** A JPEG, PNG, GIF or WebP file of at most 180 KiB, or 45 KiB with a user's token. */
    image: Uint8Array;
}
/** The request of ListUsers. */
export interface ListUsersRequest {
    /** Empty lists all users. Otherwise each word must begin a word of the user's ID or name. In Chinese, Japanese, Korean and Thai it may be anywhere. */
    query: string;
    /** The most users to return: 50 by default, at most 200. */
    limit: number;
    /** The next_page_token of the previous response, for the same query. */
    pageToken: string;
    /** Lists only suspended users. Requires act_as. Without act_as, no list has them. */
    suspended: boolean;
}
/** A page of users. */
export interface ListUsersResponse {
    /** Sorted by ID, except that users whose ID begins with the query come first. */
    users: Profile[];
    /** Empty on the last page. Other pages may be short or empty, because one call examines a limited number of users. */
    nextPageToken: string;
    /** Some groups did not answer, so users may be missing. */
    incomplete: boolean;
}
/** GetPushConfigRequest names an app. */
export interface GetPushConfigRequest {
    /** Defaults to the token's app. */
    app: string;
}
/** PushConfig describes an app's push settings. A provider that is off is absent. */
export interface PushConfig {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Whether ConfigurePush has been called, so that devices can register. */
    enabled: boolean;
    /** text, sender, none or default. */
    privacy: string;
    /** WebPushConfig describes the settings for Web Push and UnifiedPush. */
    webpush?: WebPushConfig;
    /** ApnsConfig describes the settings for the Apple Push Notification service. */
    apns?: ApnsConfig;
    /** FcmConfig describes the settings for Firebase Cloud Messaging. */
    fcm?: FcmConfig;
    /** Whether registrations are shared by default. */
    sharedDevices: boolean;
}
/** WebPushConfig describes the settings for Web Push and UnifiedPush. */
export interface WebPushConfig {
    /** Whom push services can contact: a mailto: address or an https: URL. */
    subject: string;
    /** The public VAPID key, in base64url. */
    publicKey: string;
}
/** ApnsConfig describes the settings for the Apple Push Notification service. */
export interface ApnsConfig {
    /** The ID of your team in Apple's developer account. */
    teamId: string;
    /** The ID that Apple gave the .p8 key. */
    keyId: string;
    /** The app's bundle ID. */
    topic: string;
    /** The server that replaces Apple's, if one is set. */
    url: string;
    /** Further bundle IDs that a device may name. */
    otherTopics: string[];
}
/** FcmConfig describes the settings for Firebase Cloud Messaging. */
export interface FcmConfig {
    /** The Firebase project of the service account. */
    projectId: string;
    /** The address that identifies the service account. */
    clientEmail: string;
    /** The server that replaces Google's, if one is set. */
    url: string;
}
/** ConfigurePushRequest is a change. What it leaves out stays as it is. */
export interface ConfigurePushRequest {
    /** Defaults to the token's app. */
    app: string;
    /** What notifications reveal: text, sender or none. The value default means none for encrypted apps and for rooms bound to regions, and otherwise text. */
    privacy: string;
    /** Each of these replaces all settings of its provider. */
    webpush?: WebPushSetup;
    /** ApnsSetup turns on APNs. */
    apns?: ApnsSetup;
    /** FcmSetup turns on FCM. */
    fcm?: FcmSetup;
    /** Providers to turn off: webpush, apns or fcm. Their devices stay registered. */
    remove: string[];
    /** Makes registrations shared by default, for an app in which several users can be signed in at once. Requires feature level 8. */
    sharedDevices?: boolean;
}
/** WebPushSetup turns on Web Push and UnifiedPush. */
export interface WebPushSetup {
    /** Whom push services can contact: a mailto: address or an https: URL, at a public domain. */
    subject: string;
    /** Replaces the app's VAPID key, which is otherwise generated once. In base64url or PEM. Subscriptions of another key stop working. */
    privateKey: string;
}
/** ApnsSetup turns on APNs. */
export interface ApnsSetup {
    /** The text of the .p8 file. */
    key: string;
    /** The ID that Apple gave the .p8 key. */
    keyId: string;
    /** The ID of your team in Apple's developer account. */
    teamId: string;
    /** The app's bundle ID. */
    topic: string;
    /** Replaces Apple's servers, in both environments. */
    url: string;
    /** Further bundle IDs of the team that a device may name. Needs feature level 4. */
    otherTopics: string[];
}
/** FcmSetup turns on FCM. */
export interface FcmSetup {
    /** The text of the service account's JSON key file. */
    serviceAccount: string;
    /** Replaces https://fcm.googleapis.com. */
    url: string;
}
/** GetPushKeyRequest is empty: the token names the app. */
export interface GetPushKeyRequest {
}
/** PushKey is what a client needs to subscribe. */
export interface PushKey {
    /** The public VAPID key in base64url, or empty if Web Push is off. */
    key: string;
    /** The providers with which a device can register. */
    providers: string[];
}
/** RegisterPushDeviceRequest says how to reach a device. */
export interface RegisterPushDeviceRequest {
    /** The device's user. A user's token may name only that user. */
    user: string;
    /** A name that the client chooses and keeps. */
    device: string;
    /** webpush, unifiedpush, apns, fcm or other. */
    provider: string;
    /** The endpoint URL (webpush, unifiedpush), the device token in hex (apns), the registration token or installation ID (fcm), or any text (other). */
    address: string;
    /** The keys of a Web Push or UnifiedPush subscription, in base64url. */
    p256dh: string;
    /** The authentication secret of such a subscription, in base64url. */
    auth: string;
    /** For apns: production (the default) or sandbox. */
    environment: string;
    /** For fcm: the address is a Firebase installation ID. */
    fid: boolean;
    /** Removes the devices with this address from the app's other users. From feature level 8, that is the default for a new or changed registration. */
    exclusive: boolean;
    /** Counts unread thread replies in the badge. Set it if the app can mark threads as read. */
    threadBadge: boolean;
    /** For apns: the bundle ID. Defaults to the topic of the app's settings. */
    topic: string;
    /** Leaves the address with other users, for an app in which several can be signed in at once. */
    shared: boolean;
}
/** PushDevice describes a registered device. */
export interface PushDevice {
    /** The name under which the device is registered. */
    device: string;
    /** webpush, unifiedpush, apns, fcm or other. */
    provider: string;
    /** The push server of a webpush or unifiedpush device. */
    host: string;
    /** For apns: production or sandbox. */
    environment: string;
    /** Only for the provider other, to which the app's backend sends. */
    address: string;
    /** When the device was last registered. */
    registered?: Date;
    /** An exclusive registration has not reached all users yet. The node keeps trying until it has. */
    incomplete: boolean;
    /** The badge counts unread thread replies. */
    threadBadge: boolean;
    /** The bundle ID that an apns device has named. */
    topic: string;
}
/** UnregisterPushDeviceRequest names a device. */
export interface UnregisterPushDeviceRequest {
    /** The user's ID. */
    user: string;
    /** The name under which the device is registered. */
    device: string;
}
/** UnregisterPushDeviceResponse says whether the device was registered. */
export interface UnregisterPushDeviceResponse {
    /** False if the user had no device with this name. */
    removed: boolean;
}
/** ListPushDevicesRequest names a user. */
export interface ListPushDevicesRequest {
    /** The user's ID. */
    user: string;
}
/** ListPushDevicesResponse has all of a user's devices, sorted by name. */
export interface ListPushDevicesResponse {
    /** PushDevice describes a registered device. */
    devices: PushDevice[];
}
/** TestPushRequest selects the devices to send to. */
export interface TestPushRequest {
    /** The user's ID. */
    user: string;
    /** Defaults to all devices. */
    device: string;
}
/** TestPushResponse has one result for each device. */
export interface TestPushResponse {
    /** The node that sent. */
    node: string;
    /** PushOutcome is what became of a test notification. */
    results: PushOutcome[];
}
/** PushOutcome is what became of a test notification. */
export interface PushOutcome {
    /** The name under which the device is registered. */
    device: string;
    /** webpush, unifiedpush, apns, fcm or other. */
    provider: string;
    /** sent, gone (the address is no longer valid), rejected (repeating would not help), retry (a temporary failure) or skipped (the provider is other). */
    outcome: string;
    /** The provider's answer, or why there was none. */
    reason: string;
    /** The duration of the request, in milliseconds. */
    tookMs: number;
}
/** ListPushResultsRequest names a user. */
export interface ListPushResultsRequest {
    /** The user's ID. */
    user: string;
}
/** ListPushResultsResponse has a user's recent results, newest first. */
export interface ListPushResultsResponse {
    /** PushResult is the result of one request to a provider. */
    results: PushResult[];
}
/** PushResult is the result of one request to a provider. */
export interface PushResult {
    /** When the request was made. */
    time?: Date;
    /** The name under which the device is registered. */
    device: string;
    /** webpush, unifiedpush, apns, fcm or other. */
    provider: string;
    /** sent, gone, rejected or retry, as in PushOutcome. */
    outcome: string;
    /** The provider's answer, or why there was none. */
    reason: string;
    /** alert, clear (it removes a notification that was read) or test. */
    kind: string;
}
/** GetPushPreferencesRequest names a user. */
export interface GetPushPreferencesRequest {
    /** The user's ID. */
    user: string;
}
/** SetPushPreferencesRequest is a change. What it leaves out stays as it is. */
export interface SetPushPreferencesRequest {
    /** The user's ID. */
    user: string;
    /** all, mentions or none. */
    level: string;
    /** An empty object removes the quiet hours. */
    quietHours?: QuietHours;
}
/** PushPreferences say when a user is notified. */
export interface PushPreferences {
    /** The level of conversations without their own: all, mentions (also direct messages and invitations) or none. */
    level: string;
    /** QuietHours is a daily period without notifications. It may span midnight. */
    quietHours?: QuietHours;
}
/** QuietHours is a daily period without notifications. It may span midnight. */
export interface QuietHours {
    /** A local time such as 22:00. */
    start: string;
    /** The local time at which notifications resume. */
    end: string;
    /** An IANA name such as Europe/Berlin. */
    timeZone: string;
}
/** The request of SearchMessages. The filter fields add to those in the query. */
export interface SearchMessagesRequest {
    /** Words, "phrases", prefix*, -excluded, and filters such as from:alice. */
    query: string;
    /** Searches only this room. */
    room: string;
    /** The most hits to return: 20 by default, at most 100. */
    pageSize: number;
    /** The next_page_token of the previous page of the same search. */
    pageToken: string;
    /** The time zone of dates: an IANA name, or an offset such as +02:00. The default is UTC. */
    timeZone: string;
    /** Searches as this user, in the user's rooms. */
    actAs: string;
    /** Searches the nearest replicas, which may lag, instead of the leaders. */
    nearest: boolean;
    /** Only messages of one of these users, like from:. */
    senders: string[];
    /** Only messages that mention all of these users, like mentions:. */
    mentions: string[];
    /** Only messages with all of these: link, file. */
    has: string[];
    /** Only messages that are all of these: pinned, thread, dm. */
    is: string[];
    /** Only messages after this day, given as YYYY-MM-DD. */
    after: string;
    /** Only messages before this day, given as YYYY-MM-DD. */
    before: string;
}
/** One page of a search. */
export interface SearchMessagesResponse {
    /** The hits, newest first. */
    hits: MessageHit[];
    /** Set if the search is not finished. */
    nextPageToken: string;
    /** The rooms and groups whose hits are missing from this page. */
    unreachable: SearchGap[];
    /** The number of further unreachable rooms and groups. */
    moreUnreachable: number;
    /** The user has more rooms than one search covers. Search the others by name. */
    roomsLimited: boolean;
    /** The words, phrases and filters that the query excludes, without their minus. */
    excluded: string[];
    /** The parts of the query that cannot match. */
    warnings: SearchWarning[];
}
/** A message that matches a query. */
export interface MessageHit {
    /** Message is the current state of a message, or a membership or role change. */
    message?: Message;
    /** A part of a message that matches a query. */
    highlights: Highlight[];
    /** The end of the content was cut off. GetMessage returns all of it. */
    truncated: boolean;
}
/** A part of a message that matches a query. */
export interface Highlight {
    /** One of content, file (the file name of a message of the type file) and attachment (the name of the attachment at index). */
    field: string;
    /** For attachment: its position among the message's attachments, from 0. */
    index: number;
    /** The offset of the first byte in the field's UTF-8 text. */
    start: number;
    /** The offset after the last byte. */
    end: number;
}
/** A room that could not be searched, or a group whose rooms could not be listed. */
export interface SearchGap {
    /** The room's ID. */
    room: string;
    /** The number of the Raft group. */
    group: number;
    /** The error code, such as unavailable or region. */
    code: string;
}
/** The reason why a part of a query finds nothing. */
export interface SearchWarning {
    /** The part as the query has it, such as in:lobyy. */
    filter: string;
    /** One of contradiction, unknown_room, unknown_user and older_node. */
    code: string;
    /** The reason, in English. */
    message: string;
}
/** GetClusterSecretRequest has no fields. */
export interface GetClusterSecretRequest {
}
/** RotateClusterSecretRequest starts a rotation. */
export interface RotateClusterSecretRequest {
    /** How long resume tokens and URLs of the replaced secret stay valid, up to 30 days. */
    graceSeconds: number;
}
/** ClusterSecret is the state of the cluster secret. It holds no secret. */
export interface ClusterSecret {
    /** The ID of the secret in use: "initial" before the first rotation. */
    current: string;
    /** A rotation has work left on the live nodes, other than its grace period. */
    rotating: boolean;
    /** Until when the replaced secret is accepted, if it is. */
    graceEnd?: Date;
    /** The live nodes that have not completed the current step. */
    waitingFor: string[];
    /** The nodes that cannot be asked. They catch up when they reconnect. */
    offline: string[];
}
/** The request of CreateInvitation. */
export interface CreateInvitationRequest {
    /** The user's ID. */
    user: string;
    /** Where the user's browser reaches a node, such as https://chat.example.com. */
    origin: string;
    /** If set, it becomes the user's display name. */
    displayName: string;
    /** If set, this site or region becomes the user's home. */
    home: string;
    /** The default is 7 days, and the limit 30 days. */
    validSeconds: number;
}
/** A link that works once. Keep it secret. */
export interface Invitation {
    /** Identifies the sign-in or the invitation. It is not the secret. */
    id: string;
    /** The link, which signs its user in on one device. */
    url: string;
    /** The link as a PNG image. */
    qrCode: Uint8Array;
    /** When the link stops working if it is not used. */
    expires?: Date;
}
/** The request of ListSignIns. */
export interface ListSignInsRequest {
    /** Anyone but the caller requires act_as. */
    user: string;
}
/** The response of ListSignIns. */
export interface ListSignInsResponse {
    /** A signed-in device, or an open invitation. */
    signIns: SignIn[];
}
/** A signed-in device, or an open invitation. */
export interface SignIn {
    /** Identifies the sign-in or the invitation. It is not the secret. */
    id: string;
    /** The name that the device has given itself. */
    device: string;
    /** When the sign-in or the invitation was created. */
    created?: Date;
    /** Accurate to a day. Not set for an open invitation. */
    lastUsed?: Date;
    /** When it ends unless it is used. */
    expires?: Date;
}
/** The request of EndSignIn. */
export interface EndSignInRequest {
    /** Anyone but the caller requires act_as. */
    user: string;
    /** Identifies the sign-in or the invitation. It is not the secret. */
    id: string;
}
/** The response of EndSignIn. */
export interface EndSignInResponse {
    /** False if the user has no sign-in with this ID. */
    ended: boolean;
}
/** The request of GetSignInStates. */
export interface GetSignInStatesRequest {
    /** The IDs of the users to look up. */
    users: string[];
}
/** The response of GetSignInStates. */
export interface GetSignInStatesResponse {
    /** In the order of the request. */
    states: SignInState[];
}
/** A summary of one user's sign-ins. */
export interface SignInState {
    /** The user's ID. */
    user: string;
    /** The number of signed-in devices. */
    devices: number;
    /** The latest use of any of them, accurate to a day. */
    lastUsed?: Date;
    /** When the last open invitation expires. Not set if there is none. */
    invitedUntil?: Date;
    /** The user's inbox is unreachable, so only user is set. */
    unavailable: boolean;
}
/** An on-premises site. */
export interface Site {
    /** Also the name of its region. */
    name: string;
    /** One of waiting (for its first node), online, offline, removing, removed and stolen. */
    state: string;
    /** The apps whose data the site may hold. */
    apps: string[];
    /** The IDs of the site's nodes. */
    nodes: string[];
    /** The different versions that the nodes ran at their last contact. */
    releases: string[];
    /** A release is too old for the feature level, so the site counts as offline. */
    outdated: boolean;
    /** The site is limited to its own rooms and users. */
    limited: boolean;
    /** The route of the uplink, such as udp or tcp. Empty while offline. */
    link: string;
    /** The round-trip time of the uplink. */
    rttMs: number;
    /** When the site was last known to be connected. */
    lastContact?: Date;
    /** The sends that wait at the site. Absent if the site cannot be asked. */
    queuedAtSite?: number;
    /** The sends that wait elsewhere for the site's rooms. Absent at the site. */
    queuedForSite?: number;
    /** When the site stops working fully without further contact. */
    offlineUntil?: Date;
    /** What expires at offline_until. */
    offlineLimit: string;
    /** The groups that are at home in the site. */
    groups: number[];
    /** The groups without a filled replica outside the site. */
    uncopied: number[];
    /** The groups that wait for RecoverSite. */
    unrecovered: number[];
    /** The region that takes over the groups of a removed site. */
    successor: string;
    /** The site can create its rooms offline, and has the inboxes of its users. */
    ready: boolean;
}
/** The request of ListSites. */
export interface ListSitesRequest {
    /** If set, only this site, which must exist. */
    site: string;
}
/** The sites, ordered by name. */
export interface ListSitesResponse {
    /** An on-premises site. */
    sites: Site[];
}
/** The request of AddSite. */
export interface AddSiteRequest {
    /** The site's name, which is also that of its region. */
    site: string;
    /** All apps of the site, including those that it already has. */
    apps: string[];
    /** The number of nodes: 1, the default, or 3. */
    nodes: number;
    /** The number of groups of a new site. The default is 1. */
    groups: number;
    /** The lifetime of the join tokens, in seconds. The default is one day. */
    lifeS: number;
    /** Turns on the chat page of the apps. */
    chatPage: boolean;
    /** The certificates of the site's signer in PEM, from edge-node sites signer. Required for a new or removed site, and ignored if it lacks no node. */
    signerChain: string;
    /** The private key of the signer, in PEM. */
    signerKey: string;
    /** Limits a new site to its own rooms and users, for good. It needs feature level 4. */
    limited: boolean;
    /** Exempts the site's rooms from the apps' residency rules. Without it, the site cannot get an app whose residency rule covers them. */
    exception: boolean;
}
/** The site and its new join tokens. */
export interface AddSiteResponse {
    /** An on-premises site. */
    site?: Site;
    /** One token for each node that the site lacks. They are shown only once. */
    tokens: string[];
}
/** The request of RemoveSite. */
export interface RemoveSiteRequest {
    /** The site's name, which is also that of its region. */
    site: string;
    /** The region that takes over the rooms. The default is the one with their copy. */
    successor: string;
    /** Locks the site out at once. What it has not delivered is lost. */
    force: boolean;
    /** Like force, and reports what the site knew. */
    stolen: boolean;
}
/** The progress of a removal. */
export interface RemoveSiteResponse {
    /** An on-premises site. */
    site?: Site;
    /** What a stolen site knew, according to the current settings of its apps. */
    exposed: SiteExposure[];
}
/** Data or a secret that a stolen site had. */
export interface SiteExposure {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Names the data or the secret, in English. */
    what: string;
    /** How to replace a secret. Empty for data. */
    action: string;
}
/** The request of RecoverSite. */
export interface RecoverSiteRequest {
    /** The site's name, which is also that of its region. */
    site: string;
}
/** The groups that the call restarted. */
export interface RecoverSiteResponse {
    /** A group that was restarted from its copy. */
    groups: RecoveredSiteGroup[];
}
/** A group that was restarted from its copy. */
export interface RecoveredSiteGroup {
    /** The number of the Raft group. */
    group: number;
    /** The node that had the copy. */
    node: string;
    /** The number of rooms in the group. */
    rooms: number;
    /** The time of the copy's newest change. Later changes are lost. */
    lastChange?: Date;
    /** There was no copy, so all rooms of the group are lost. */
    empty: boolean;
}
/** Issuer is an identity provider whose tokens sign in an app's users. */
export interface Issuer {
    /** The iss claim of its tokens. */
    issuer: string;
    /** The URL of its JSON Web Key Set. */
    jwksUri: string;
    /** Required. A token must name one of these. */
    audiences: string[];
    /** The claim that names the audience. By default aud. */
    audienceClaim: string;
    /** Output only. When the answering node last fetched the key set. */
    fetched?: Date;
    /** Output only. The error of the last fetch. */
    failure: string;
}
/** ListIssuersRequest names an app. */
export interface ListIssuersRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
}
/** ListIssuersResponse lists all identity providers of an app. */
export interface ListIssuersResponse {
    /** Issuer is an identity provider whose tokens sign in an app's users. */
    issuers: Issuer[];
}
/** SetIssuerRequest describes an identity provider. */
export interface SetIssuerRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Issuer is an identity provider whose tokens sign in an app's users. */
    issuer?: Issuer;
}
/** DeleteIssuerRequest names an identity provider. */
export interface DeleteIssuerRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The provider's value of the claim iss. */
    issuer: string;
}
/** ListErasuresRequest selects a page of erasures. */
export interface ListErasuresRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ListErasuresResponse is a page of erasures. */
export interface ListErasuresResponse {
    /** Erasure records an erased user or a deleted room, so that a restore does not bring it back. */
    erasures: Erasure[];
    /** Empty once a page has no erasures. */
    nextPageToken: string;
}
/** Erasure records an erased user or a deleted room, so that a restore does not bring it back. */
export interface Erasure {
    /** The user's ID. */
    user: string;
    /** The room's ID. */
    room: string;
    /** When the user was erased or the room was deleted. */
    time?: Date;
}
/** ReencryptRoomsRequest selects a page of rooms. */
export interface ReencryptRoomsRequest {
    /** The app's ID. In a request about an existing app, only operators set it: other callers use their own app. */
    app: string;
    /** Required. */
    group?: number;
    /** The token that the previous page returned. Empty for the first page. */
    pageToken: string;
}
/** ReencryptRoomsResponse reports one page. */
export interface ReencryptRoomsResponse {
    /** The number of events that this call encrypted again. */
    events: number;
    /** The events that could not be decrypted. */
    unreadable: number;
    /** Names a missing key. */
    failure: string;
    /** Empty when the group is done. */
    nextPageToken: string;
}
/** The request of ListThreads. */
export interface ListThreadsRequest {
    /** The user's ID. */
    user: string;
    /** Lists only the threads of this room. */
    room: string;
    /** Lists only threads with unread replies. */
    unread: boolean;
    /** Up to 100. Defaults to 25. */
    pageSize: number;
    /** The next_page_token of the previous page. */
    pageToken: string;
}
/** A page of followed threads. */
export interface ListThreadsResponse {
    /** A user's view of a thread. */
    threads: Thread[];
    /** Empty on the last page. */
    nextPageToken: string;
    /** The sums over all pages, counted as in Conversation. They include muted and archived conversations. */
    unreadReplies: number;
    /** The number of followed threads with any unread reply. */
    unreadThreads: number;
}
/** A user's view of a thread. */
export interface Thread {
    /** The room's ID. */
    room: string;
    /** The seq of the root message. */
    thread: number;
    /** Later replies count as unread for the user, and notify them. */
    following: boolean;
    /** The number of replies after read_seq, without deleted ones, up to 1,000. */
    unreadReplies: number;
    /** The seq up to which the user has read the thread. */
    readSeq: number;
    /** The newest reply or, if there is none, the root message. */
    lastSeq: number;
    /** When the message last_seq was sent. */
    lastTime?: Date;
    /** Previews with seq, user, type, time and up to 200 bytes of readable text as content. Omitted if the user does not follow the thread or cannot read the message, or if its room is unreachable. */
    root?: Message;
    /** Message is the current state of a message, or a membership or role change. */
    lastReply?: Message;
    /** The number of replies. 0 if root is omitted. */
    replies: number;
}
/** The request of GetThread. */
export interface GetThreadRequest {
    /** The user's ID. */
    user: string;
    /** The room's ID. */
    room: string;
    /** The seq of the root message. */
    thread: number;
}
/** The request of FollowThread. */
export interface FollowThreadRequest {
    /** The user's ID. */
    user: string;
    /** The room's ID. */
    room: string;
    /** The seq of the root message. */
    thread: number;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** The request of UnfollowThread. */
export interface UnfollowThreadRequest {
    /** The user's ID. */
    user: string;
    /** The room's ID. */
    room: string;
    /** The seq of the root message. */
    thread: number;
    /** The sender's idempotency key: a repeated call with it takes effect once. */
    clientMsgId: string;
}
/** The request of MarkThreadRead. */
export interface MarkThreadReadRequest {
    /** The user's ID. */
    user: string;
    /** The room's ID. */
    room: string;
    /** The seq of the root message. */
    thread: number;
    /** The last reply that the user has read. Defaults to the newest. The marker never moves back. */
    readSeq: number;
}
/** Manages rooms and their members. */
export interface RoomService {
    /** Creates a room with members and settings. The creator becomes its owner. */
    createRoom(request?: Input<CreateRoomRequest>, options?: CallOptions): Promise<Ack>;
    /** Returns a room with its settings and pinned messages. */
    getRoom(request?: Input<GetRoomRequest>, options?: CallOptions): Promise<Room>;
    /** Lists the app's rooms that the token may read, sorted by name. */
    listRooms(request?: Input<ListRoomsRequest>, options?: CallOptions): Promise<ListRoomsResponse>;
    /** Yields the items of all pages of `listRooms`. */
    iterRooms(request?: Input<ListRoomsRequest>, options?: CallOptions): AsyncGenerator<Room>;
    /** Sets or removes a room setting. */
    setSetting(request?: Input<SetSettingRequest>, options?: CallOptions): Promise<Ack>;
    /** Deletes a room permanently and notifies member inboxes. The messages are unreadable at once. Nodes purge them from disk within two hours, or after a week if a webhook has not received them. Forwards and reports keep their copies. The room's name cannot be reused. A room with the setting hold cannot be deleted. */
    deleteRoom(request?: Input<DeleteRoomRequest>, options?: CallOptions): Promise<Ack>;
    /** Lists a room's members and its invited, banned and muted users, sorted by name. */
    listMembers(request?: Input<ListMembersRequest>, options?: CallOptions): Promise<ListMembersResponse>;
    /** Yields the items of all pages of `listMembers`. */
    iterMembers(request?: Input<ListMembersRequest>, options?: CallOptions): AsyncGenerator<Member>;
    /** Adds a user to a room. No invitation is needed. */
    addMember(request?: Input<AddMemberRequest>, options?: CallOptions): Promise<Ack>;
    /** Adds several users to a room. Each user has a separate result. More than 10 users share one event, and so one seq. */
    addMembers(request?: Input<AddMembersRequest>, options?: CallOptions): Promise<AddMembersResponse>;
    /** Invites a user to join a room. */
    inviteMember(request?: Input<InviteMemberRequest>, options?: CallOptions): Promise<Ack>;
    /** Removes a user from a room (kick or leave). This is not a ban. */
    removeMember(request?: Input<RemoveMemberRequest>, options?: CallOptions): Promise<Ack>;
    /** Assigns a role to a member. */
    setRole(request?: Input<SetRoleRequest>, options?: CallOptions): Promise<Ack>;
    /** Mutes a user in a room until a given time. */
    muteMember(request?: Input<MuteMemberRequest>, options?: CallOptions): Promise<Ack>;
    /** Bans a user from a room, or lifts the ban. */
    banMember(request?: Input<BanMemberRequest>, options?: CallOptions): Promise<Ack>;
    /** Returns the read position of each member, for rooms with at most 1,000 members. */
    listReaders(request?: Input<ListReadersRequest>, options?: CallOptions): Promise<ListReadersResponse>;
}
/** Sends, reads and moderates messages. */
export interface MessageService {
    /** Sends a message to a room, as a user or as the app. */
    sendMessage(request?: Input<SendMessageRequest>, options?: CallOptions): Promise<Ack>;
    /** Sends the same message to several rooms. Each room has a separate result. */
    broadcastMessage(request?: Input<BroadcastMessageRequest>, options?: CallOptions): Promise<BroadcastMessageResponse>;
    /** Imports messages from another chat system with their original senders and times. They trigger no webhooks and do not count as unread. Send them oldest first, to a room whose last event is older. Unless it is a direct conversation, create it first, with CreateRoom and its time. Each message has a separate result, and repeating an import changes nothing. Requires act_as and the scope manage. */
    importMessages(request?: Input<ImportMessagesRequest>, options?: CallOptions): Promise<ImportMessagesResponse>;
    /** Returns a page of the current messages of a room or thread, with page tokens for both directions. */
    listMessages(request?: Input<ListMessagesRequest>, options?: CallOptions): Promise<ListMessagesResponse>;
    /** Yields the items of all pages of `listMessages`, newest first. */
    iterMessages(request?: Input<ListMessagesRequest>, options?: CallOptions): AsyncGenerator<Message>;
    /** Returns the current state of one message, which may be a thread reply. */
    getMessage(request?: Input<GetMessageRequest>, options?: CallOptions): Promise<Message>;
    /** Lists the edit history of a message, from the original to the current text. */
    listVersions(request?: Input<ListVersionsRequest>, options?: CallOptions): Promise<ListVersionsResponse>;
    /** Lists the reactions to a message, sorted by user. */
    listReactions(request?: Input<ListReactionsRequest>, options?: CallOptions): Promise<ListReactionsResponse>;
    /** Yields the items of all pages of `listReactions`. */
    iterReactions(request?: Input<ListReactionsRequest>, options?: CallOptions): AsyncGenerator<UserReaction>;
    /** Replaces the text of a message. */
    editMessage(request?: Input<EditMessageRequest>, options?: CallOptions): Promise<Ack>;
    /** Deletes messages for everyone. Their text is removed. */
    recallMessage(request?: Input<RecallMessageRequest>, options?: CallOptions): Promise<Ack>;
    /** Adds or removes a reaction. */
    reactToMessage(request?: Input<ReactToMessageRequest>, options?: CallOptions): Promise<Ack>;
    /** Pins or unpins a message. */
    pinMessage(request?: Input<PinMessageRequest>, options?: CallOptions): Promise<Ack>;
    /** Schedules a message. The user's permissions are checked when it is sent. A user can have up to 100 scheduled messages. */
    scheduleMessage(request?: Input<ScheduleMessageRequest>, options?: CallOptions): Promise<Ack>;
    /** Lists a user's scheduled messages, and those that were refused when they were due. An empty page is not always the last. */
    listScheduledMessages(request?: Input<ListScheduledMessagesRequest>, options?: CallOptions): Promise<ListScheduledMessagesResponse>;
    /** Yields the items of all pages of `listScheduledMessages`. */
    iterScheduledMessages(request?: Input<ListScheduledMessagesRequest>, options?: CallOptions): AsyncGenerator<ScheduledMessage>;
    /** Cancels a scheduled message. */
    cancelScheduledMessage(request?: Input<CancelScheduledMessageRequest>, options?: CallOptions): Promise<Ack>;
    /** Reports a message to the app's moderators. The user must be allowed to read the message, and can report it once. */
    reportMessage(request?: Input<ReportMessageRequest>, options?: CallOptions): Promise<Report>;
    /** Lists the app's reports, newest first. Requires act_as. */
    listReports(request?: Input<ListReportsRequest>, options?: CallOptions): Promise<ListReportsResponse>;
    /** Yields the items of all pages of `listReports`. */
    iterReports(request?: Input<ListReportsRequest>, options?: CallOptions): AsyncGenerator<Report>;
    /** Closes a report and records the outcome. The report's copy of the message is removed 30 days later. Requires act_as and the scope manage. */
    closeReport(request?: Input<CloseReportRequest>, options?: CallOptions): Promise<Report>;
    /** Returns a URL for uploading an attachment, whole or in parts. A message in the room can then reference the file. Unreferenced files are deleted after a day. Requires the right to send to the room. The URL ends with that right, and when the caller's token is revoked. */
    beginUpload(request?: Input<BeginUploadRequest>, options?: CallOptions): Promise<Upload>;
    /** Returns an attachment's metadata and download links. Anyone can use the links for 5 minutes, or until the caller's token is revoked. */
    getFile(request?: Input<GetFileRequest>, options?: CallOptions): Promise<File>;
}
/** Writes and reads streamed messages, whose text grows while readers watch. */
export interface StreamService {
    /** Opens a streamed message. It fails after 60 seconds without an append. */
    openStream(request?: Input<OpenStreamRequest>, options?: CallOptions): Promise<OpenStreamResponse>;
    /** Shows more text to the readers of an open message. The text is not stored. Make one call at a time for each message. A call without text keeps the message open. */
    appendStream(request?: Input<AppendStreamRequest>, options?: CallOptions): Promise<AppendStreamResponse>;
    /** Ends a streamed message and stores its whole text. The first end wins, and a later one fails with conflict. If a filter rejects the text, the message ends as failed without text. */
    endStream(request?: Input<EndStreamRequest>, options?: CallOptions): Promise<Ack>;
    /** Ends a streamed message with the text so far. Its author, the user it answers, and moderators may cancel it. */
    cancelStream(request?: Input<CancelStreamRequest>, options?: CallOptions): Promise<CancelStreamResponse>;
    /** Yields a message's text as it grows, and last the stored message. It resumes after failures. */
    readStream(request?: Input<ReadStreamRequest>, options?: CallOptions): AsyncGenerator<ReadStreamResponse>;
}
/** Manages the app's users. */
export interface UserService {
    /** Lists a user's conversations, most recently updated first. An empty page is not always the last. */
    listConversations(request?: Input<ListConversationsRequest>, options?: CallOptions): Promise<ListConversationsResponse>;
    /** Yields the items of all pages of `listConversations`. */
    iterConversations(request?: Input<ListConversationsRequest>, options?: CallOptions): AsyncGenerator<Conversation>;
    /** Updates a user's conversation: the read position, hidden messages, and whether it is pinned, archived or muted. The change reaches all of the user's devices. */
    updateConversation(request?: Input<UpdateConversationRequest>, options?: CallOptions): Promise<Ack>;
    /** Returns whether a user is connected to any node, the last-seen time, and whether presence is hidden. */
    getPresence(request?: Input<GetPresenceRequest>, options?: CallOptions): Promise<Presence>;
    /** Hides a user's presence and last-seen time from other users, or shows them again. */
    hidePresence(request?: Input<HidePresenceRequest>, options?: CallOptions): Promise<Ack>;
    /** Ends a user's sessions and calls on all reachable nodes, and on the others within 2 seconds of their learning of the change. It also removes the user's push devices. To reconnect, the user needs a token with a later iat. Requires the scope manage. Below feature level 5, the limit is 60 calls per minute per app and node, shared with changes to settings and hooks. */
    disconnectUser(request?: Input<DisconnectUserRequest>, options?: CallOptions): Promise<DisconnectUserResponse>;
    /** Erases a user permanently: removes the user from all rooms and deletes their inbox, messages, reactions and the room settings they set (such as a title, but not room rules). Nodes purge the data from disk within two hours, or when they come back online. A new user with the same ID starts with no data. The user's sessions end and earlier tokens are refused, as after DisconnectUser. Repeat the call until done is true. Requires the scope manage. */
    eraseUser(request?: Input<EraseUserRequest>, options?: CallOptions): Promise<EraseUserResponse>;
    /** Exports, room by room, the events that a user caused or was the subject of. An empty page is not always the last. The call fails while any room is unreachable. */
    exportUser(request?: Input<ExportUserRequest>, options?: CallOptions): Promise<ExportUserResponse>;
    /** Yields the items of all pages of `exportUser`. */
    iterExportUser(request?: Input<ExportUserRequest>, options?: CallOptions): AsyncGenerator<Message>;
}
/** Manages webhooks, pre-send hooks and filters. Requires act_as and the scope manage. */
export interface HookService {
    /** Lists the app's hooks and their delivery status. */
    listHooks(request?: Input<ListHooksRequest>, options?: CallOptions): Promise<ListHooksResponse>;
    /** Creates a hook, or replaces the hook with the same name and keeps its secret. The secret of a new hook is returned only once. To make retries safe, supply your own secret. */
    setHook(request?: Input<SetHookRequest>, options?: CallOptions): Promise<Hook>;
    /** Deletes a hook. Its undelivered events are dropped. */
    deleteHook(request?: Input<DeleteHookRequest>, options?: CallOptions): Promise<ListHooksResponse>;
    /** Creates and returns a new webhook secret. Requests are signed with both secrets until you end the rotation. To make retries safe, supply your own secret. */
    rotateHookSecret(request?: Input<RotateHookSecretRequest>, options?: CallOptions): Promise<Hook>;
    /** Sends a test event to a webhook and returns the result. */
    testHook(request?: Input<TestHookRequest>, options?: CallOptions): Promise<TestHookResponse>;
    /** Redelivers past events to a webhook, room by room. */
    replayHook(request?: Input<ReplayHookRequest>, options?: CallOptions): Promise<ReplayHookResponse>;
}
/** Manages bots, which answer messages with a language model. Requires act_as. Changes and tests require the scope manage. */
export interface BotService {
    /** Lists the app's bots, sorted by name. */
    listBots(request?: Input<ListBotsRequest>, options?: CallOptions): Promise<ListBotsResponse>;
    /** Yields the items of all pages of `listBots`. */
    iterBots(request?: Input<ListBotsRequest>, options?: CallOptions): AsyncGenerator<Bot>;
    /** Returns a bot with its defaults. */
    getBot(request?: Input<GetBotRequest>, options?: CallOptions): Promise<Bot>;
    /** Creates a bot, or replaces all settings of the bot with the same name. It also requires the scopes read and send. */
    setBot(request?: Input<SetBotRequest>, options?: CallOptions): Promise<Bot>;
    /** Deletes a bot and returns it. Its messages remain. */
    deleteBot(request?: Input<DeleteBotRequest>, options?: CallOptions): Promise<Bot>;
    /** Lets a bot answer one prompt with its tools and knowledge, and waits up to 5 seconds for the result. It runs only read-only tools. Without the scope read, it runs none and leaves out the knowledge. */
    testBot(request?: Input<TestBotRequest>, options?: CallOptions): Promise<TestBotResponse>;
}
/** Manages and searches the documents that bots answer from. Requires act_as. Changes require the scope manage, and the other calls the scope read. */
export interface KnowledgeService {
    /** Adds documents to a knowledge base, and creates it if necessary. A document replaces the one with the same source, so repeating a call is safe. The next search finds the documents by their words; embedding follows. */
    addDocuments(request?: Input<AddDocumentsRequest>, options?: CallOptions): Promise<AddDocumentsResponse>;
    /** Lists the documents of a knowledge base, sorted by source. */
    listDocuments(request?: Input<ListDocumentsRequest>, options?: CallOptions): Promise<ListDocumentsResponse>;
    /** Yields the items of all pages of `listDocuments`. */
    iterDocuments(request?: Input<ListDocumentsRequest>, options?: CallOptions): AsyncGenerator<Document>;
    /** Removes documents. */
    removeDocuments(request?: Input<RemoveDocumentsRequest>, options?: CallOptions): Promise<RemoveDocumentsResponse>;
    /** Lists the app's knowledge bases, sorted by name. */
    listKnowledgeBases(request?: Input<ListKnowledgeBasesRequest>, options?: CallOptions): Promise<ListKnowledgeBasesResponse>;
    /** Deletes a knowledge base with its documents. */
    deleteKnowledgeBase(request?: Input<DeleteKnowledgeBaseRequest>, options?: CallOptions): Promise<RemoveDocumentsResponse>;
    /** Returns the passages that match a query best. */
    searchKnowledge(request?: Input<SearchKnowledgeRequest>, options?: CallOptions): Promise<SearchKnowledgeResponse>;
    /** Returns the app's embedding model, and how many passages are embedded. */
    getEmbeddingModel(request?: Input<GetEmbeddingModelRequest>, options?: CallOptions): Promise<EmbeddingModel>;
    /** Tests an embedding model, and sets it for all knowledge bases of the app. Another URL or model embeds all documents again. */
    setEmbeddingModel(request?: Input<SetEmbeddingModelRequest>, options?: CallOptions): Promise<EmbeddingModel>;
}
/** Manages apps. A backend manages its own app with an act_as token and omits the field app; changes require the scope manage. Operators can name any app, and only operators can create apps and keys. An operator token is a token of the system app with the operator role. */
export interface AppService {
    /** Returns an app's settings and quota. */
    getApp(request?: Input<GetAppRequest>, options?: CallOptions): Promise<App>;
    /** Updates an app's settings. Omitted settings are unchanged. */
    updateApp(request?: Input<UpdateAppRequest>, options?: CallOptions): Promise<App>;
    /** Returns an app's usage across all nodes. */
    getUsage(request?: Input<GetUsageRequest>, options?: CallOptions): Promise<Usage>;
    /** Lists an app's keys, without secrets. */
    listKeys(request?: Input<ListKeysRequest>, options?: CallOptions): Promise<ListKeysResponse>;
    /** Creates an app and its first key. Operators only. */
    createApp(request?: Input<CreateAppRequest>, options?: CallOptions): Promise<CreateAppResponse>;
    /** Lists the apps, without key secrets. Operators only. */
    listApps(request?: Input<ListAppsRequest>, options?: CallOptions): Promise<ListAppsResponse>;
    /** Yields the items of all pages of `listApps`. */
    iterApps(request?: Input<ListAppsRequest>, options?: CallOptions): AsyncGenerator<App>;
    /** Creates a key for an app. The secret is returned only once. Operators only. */
    createKey(request?: Input<CreateKeyRequest>, options?: CallOptions): Promise<Key>;
    /** Deletes a key. Its tokens are refused, and their sessions and calls end with token_expired within 2 seconds of a node learning of the change. Their scheduled messages and accepted sends are still delivered, unless leaked is set. Operators only. */
    deleteKey(request?: Input<DeleteKeyRequest>, options?: CallOptions): Promise<ListKeysResponse>;
    /** Deletes an app with its rooms, files and usage permanently, and ends its sessions. It returns once all groups have removed the rooms. Nodes then purge their disks; ListAppDeletions reports what remains. An app cannot be deleted while one of its rooms has the setting hold. After deadline_exceeded or unavailable, call again; not_found means that no group has rooms of the app. Operators only. */
    deleteApp(request?: Input<DeleteAppRequest>, options?: CallOptions): Promise<DeleteAppResponse>;
    /** Creates a token that gives an operator the permissions of an app's backend. Operators only. */
    createAppToken(request?: Input<CreateAppTokenRequest>, options?: CallOptions): Promise<AppToken>;
    /** Lists an app's placement rules in evaluation order. New rooms that match no rule start in a global group or a home region. Operators only. */
    listRules(request?: Input<ListRulesRequest>, options?: CallOptions): Promise<ListRulesResponse>;
    /** Adds a placement rule, or replaces the rule with the same pattern. With allow or forbid, the cluster then moves the app's rooms that break a rule. Operators only. */
    setRule(request?: Input<SetRuleRequest>, options?: CallOptions): Promise<ListRulesResponse>;
    /** Deletes a placement rule. Existing rooms move only if they then break the allow or forbid of another rule. Operators only. */
    deleteRule(request?: Input<DeleteRuleRequest>, options?: CallOptions): Promise<ListRulesResponse>;
}
/** Shows the cluster's nodes and message traces, and manages join tokens. Operators only. */
export interface MeshService {
    /** Returns the nodes with their load, the groups with their leaders, and the links between nodes. */
    getMesh(request?: Input<GetMeshRequest>, options?: CallOptions): Promise<Mesh>;
    /** Lists the newest traced messages: those sent with a trace ID, and samples. */
    listTraces(request?: Input<ListTracesRequest>, options?: CallOptions): Promise<ListTracesResponse>;
    /** Returns the steps that each node performed for a message, with timestamps. */
    getTrace(request?: Input<GetTraceRequest>, options?: CallOptions): Promise<GetTraceResponse>;
    /** Lists join tokens, used or not. A token is listed until a day after it expires. */
    listJoinTokens(request?: Input<ListJoinTokensRequest>, options?: CallOptions): Promise<ListJoinTokensResponse>;
    /** Creates a join token for a new node. Its text is returned only once. */
    createJoinToken(request?: Input<CreateJoinTokenRequest>, options?: CallOptions): Promise<JoinToken>;
    /** Revokes a join token. Nodes that joined with it stay in the cluster. */
    deleteJoinToken(request?: Input<DeleteJoinTokenRequest>, options?: CallOptions): Promise<ListJoinTokensResponse>;
}
/** Manages the users that a user has blocked. A user's token can name only its own user, and a backend's token any user of the app. */
export interface BlockService {
    /** Stops another user's direct messages, invitations and mention alerts, and hides the user's presence from them. A user can block 1,000 others. If the call fails, repeat it. Requires the scope send. */
    blockUser(request?: Input<BlockUserRequest>, options?: CallOptions): Promise<BlockUserResponse>;
    /** Ends a block, and lifts a ban in the direct conversation of the two users. If the call fails, repeat it. Requires the scope send. */
    unblockUser(request?: Input<UnblockUserRequest>, options?: CallOptions): Promise<UnblockUserResponse>;
    /** Lists the users that a user has blocked, sorted by ID. */
    listBlocks(request?: Input<ListBlocksRequest>, options?: CallOptions): Promise<ListBlocksResponse>;
    /** Yields the items of all pages of `listBlocks`. */
    iterBlocks(request?: Input<ListBlocksRequest>, options?: CallOptions): AsyncGenerator<BlockedUser>;
}
/** Inspects, drains and removes nodes. For operators. */
export interface NodeService {
    /** Lists the nodes as the answering node sees them. */
    listNodes(request?: Input<ListNodesRequest>, options?: CallOptions): Promise<ListNodesResponse>;
    /** Returns a node with its replicas, certificate and drain progress. */
    getNode(request?: Input<GetNodeRequest>, options?: CallOptions): Promise<NodeDetails>;
    /** Makes a node hand over its leaderships and clients, and then stop. A drain cannot be cancelled. It is refused if a group would lose its quorum. */
    drainNode(request?: Input<DrainNodeRequest>, options?: CallOptions): Promise<DrainProgress>;
    /** Moves a node's replicas to other nodes, drains it, and removes it from the cluster. */
    decommissionNode(request?: Input<DecommissionNodeRequest>, options?: CallOptions): Promise<DrainProgress>;
    /** Cancels DecommissionNode. */
    cancelDecommission(request?: Input<CancelDecommissionRequest>, options?: CallOptions): Promise<DrainProgress>;
    /** Returns how far a node has drained. */
    getDrainProgress(request?: Input<GetDrainProgressRequest>, options?: CallOptions): Promise<DrainProgress>;
    /** Revokes a node's certificate. This cannot be undone. Without force, it fails if a group would lose its quorum, or a group or file its last copy. */
    revokeNode(request?: Input<RevokeNodeRequest>, options?: CallOptions): Promise<NodeDetails>;
    /** Makes every node verify its internal state and its settings. */
    listNodeChecks(request?: Input<ListNodeChecksRequest>, options?: CallOptions): Promise<ListNodeChecksResponse>;
    /** Returns the round-trip times between two nodes or regions. */
    listRoundTrips(request?: Input<ListRoundTripsRequest>, options?: CallOptions): Promise<ListRoundTripsResponse>;
    /** Counts the events that nodes have sent to each other. */
    listLinkEvents(request?: Input<ListLinkEventsRequest>, options?: CallOptions): Promise<ListLinkEventsResponse>;
    /** Lists the sends that nodes have accepted but could not commit yet, oldest first. */
    listPendingSends(request?: Input<ListPendingSendsRequest>, options?: CallOptions): Promise<ListPendingSendsResponse>;
    /** Returns the cluster's feature level and each node's support for it. */
    getFeatureLevel(request?: Input<GetFeatureLevelRequest>, options?: CallOptions): Promise<FeatureLevel>;
    /** Returns the state of gossip key rotation. */
    getGossipKeys(request?: Input<GetGossipKeysRequest>, options?: CallOptions): Promise<GossipKeys>;
    /** Advances a gossip key rotation by one step, if all live nodes have the given version. Repeat it until rotating is false. */
    rotateGossipKeys(request?: Input<RotateGossipKeysRequest>, options?: CallOptions): Promise<GossipKeys>;
}
/** Manages Raft groups and the location of rooms. For operators. */
export interface GroupService {
    /** Lists the groups with their replicas, sorted by number. */
    listGroups(request?: Input<ListGroupsRequest>, options?: CallOptions): Promise<ListGroupsResponse>;
    /** Yields the items of all pages of `listGroups`. */
    iterGroups(request?: Input<ListGroupsRequest>, options?: CallOptions): AsyncGenerator<GroupDetails>;
    /** Returns where a group's replicas are, where they should be, and the next step. */
    getGroupPlan(request?: Input<GetGroupPlanRequest>, options?: CallOptions): Promise<GroupPlan>;
    /** Transfers the leadership of a group to one of its voters. */
    moveLeader(request?: Input<MoveLeaderRequest>, options?: CallOptions): Promise<GroupPlan>;
    /** Moves a voter to another node. Repeat it until the voters have changed, because a newly elected leader does not know of the request. */
    replaceReplica(request?: Input<ReplaceReplicaRequest>, options?: CallOptions): Promise<GroupPlan>;
    /** Cancels ReplaceReplica. */
    cancelReplacement(request?: Input<CancelReplacementRequest>, options?: CallOptions): Promise<GroupPlan>;
    /** Pauses or resumes the automatic movement of replicas. */
    setReconciliation(request?: Input<SetReconciliationRequest>, options?: CallOptions): Promise<SetReconciliationResponse>;
    /** Adds groups to a region. Each call adds more: after a timeout, check with ListGroups before you retry. */
    addGroups(request?: Input<AddGroupsRequest>, options?: CallOptions): Promise<AddGroupsResponse>;
    /** Finalizes a change of groups or rules. Repeat it until settled is true. */
    settlePlacement(request?: Input<SettlePlacementRequest>, options?: CallOptions): Promise<SettlePlacementResponse>;
    /** Reports what is left of a group without a quorum. With accept_loss, it restarts the group from one replica, which can lose messages. */
    recoverGroup(request?: Input<RecoverGroupRequest>, options?: CallOptions): Promise<RecoverGroupResponse>;
    /** Lists the files of events that were salvaged from replicas that returned after a recovery. */
    listRecoveredFiles(request?: Input<ListRecoveredFilesRequest>, options?: CallOptions): Promise<ListRecoveredFilesResponse>;
    /** Makes all replicas of a group purge deleted data from their disks. */
    purgeGroup(request?: Input<PurgeGroupRequest>, options?: CallOptions): Promise<PurgeGroupResponse>;
    /** Returns the purges that each replica has completed. Requires the scope manage. */
    listPurges(request?: Input<ListPurgesRequest>, options?: CallOptions): Promise<ListPurgesResponse>;
    /** Moves a room to another region. Repeat it, with from_group of the previous response, until moved is true. */
    moveRoom(request?: Input<MoveRoomRequest>, options?: CallOptions): Promise<RoomMove>;
    /** Returns the group that stores a room, and why. */
    getRoomPlacement(request?: Input<GetRoomPlacementRequest>, options?: CallOptions): Promise<RoomPlacement>;
    /** Estimates a room's latency in each region and recommends a home region. */
    getRoomAdvice(request?: Input<GetRoomAdviceRequest>, options?: CallOptions): Promise<RoomAdvice>;
    /** Returns the nodes through which a room's events reach a region. */
    getRoomPath(request?: Input<GetRoomPathRequest>, options?: CallOptions): Promise<RoomPath>;
}
/** Turns usage into cost. */
export interface CostService {
    /** Prices the usage of one app or, for an operator, of all apps. The cluster does not store the prices. */
    listCosts(request?: Input<ListCostsRequest>, options?: CallOptions): Promise<ListCostsResponse>;
    /** Yields the items of all pages of `listCosts`. */
    iterCosts(request?: Input<ListCostsRequest>, options?: CallOptions): AsyncGenerator<Cost>;
}
/** Reports on deleted apps. It requires an operator's token. */
export interface DeletionService {
    /** Lists the last 20 deletions of apps, newest first, with the data that is not purged yet. Deletions below feature level 3 are not listed. */
    listAppDeletions(request?: Input<ListAppDeletionsRequest>, options?: CallOptions): Promise<ListAppDeletionsResponse>;
}
/** Manages the stored attachments of an app. Requires an operator's token, or a backend's token of that app. */
export interface FileService {
    /** Lists the files that no message refers to, in no particular order. They count against the app's quota until they expire, a day after their upload. */
    listUnusedFiles(request?: Input<ListUnusedFilesRequest>, options?: CallOptions): Promise<ListUnusedFilesResponse>;
    /** Yields the items of all pages of `listUnusedFiles`. */
    iterUnusedFiles(request?: Input<ListUnusedFilesRequest>, options?: CallOptions): AsyncGenerator<UnusedFile>;
    /** Deletes a file that no message refers to, and fails with conflict for any other file. A message that is sent with the file afterwards has a broken attachment. Requires the scope manage. */
    deleteUnusedFile(request?: Input<DeleteUnusedFileRequest>, options?: CallOptions): Promise<DeleteUnusedFileResponse>;
}
/** Forecasts the load of regions. It requires an operator's token. */
export interface ForecastService {
    /** Returns the recent load, the forecast and the scaling advice of one region. */
    getForecast(request?: Input<GetForecastRequest>, options?: CallOptions): Promise<Forecast>;
}
/** Deploys, calls and inspects functions. Secret values are never returned. */
export interface FunctionService {
    /** Lists the app's functions, sorted by name. */
    listFunctions(request?: Input<ListFunctionsRequest>, options?: CallOptions): Promise<ListFunctionsResponse>;
    /** Yields the items of all pages of `listFunctions`. */
    iterFunctions(request?: Input<ListFunctionsRequest>, options?: CallOptions): AsyncGenerator<Function>;
    /** Returns a function with its retained versions. */
    getFunction(request?: Input<GetFunctionRequest>, options?: CallOptions): Promise<Function>;
    /** Receives a chunk of a WASI module or a large bundle. Send the chunks in order, to any node. An upload expires after 2 minutes without use. */
    uploadFunction(request?: Input<UploadFunctionRequest>, options?: CallOptions): Promise<UploadFunctionResponse>;
    /** Builds and checks a file, and makes it the active version. After an error the previous version keeps running. It also requires the scopes read and send. */
    deployFunction(request?: Input<DeployFunctionRequest>, options?: CallOptions): Promise<DeployFunctionResponse>;
    /** Activates the code and settings of a retained version. It also requires the scopes read and send. A version with wider permissions is refused: deploy it again instead. */
    rollbackFunction(request?: Input<RollbackFunctionRequest>, options?: CallOptions): Promise<Function>;
    /** Deletes a function with its versions and secrets, and returns it. */
    deleteFunction(request?: Input<DeleteFunctionRequest>, options?: CallOptions): Promise<Function>;
    /** Adds or replaces a secret of a deployed function. */
    setFunctionSecret(request?: Input<SetFunctionSecretRequest>, options?: CallOptions): Promise<Function>;
    /** Deletes a secret if the function has it. */
    deleteFunctionSecret(request?: Input<DeleteFunctionSecretRequest>, options?: CallOptions): Promise<Function>;
    /** Runs a function's onCall in a room of the token's app. */
    callFunction(request?: Input<CallFunctionRequest>, options?: CallOptions): Promise<CallFunctionResponse>;
    /** Lists the logs of all reachable nodes, oldest first. */
    listFunctionLogs(request?: Input<ListFunctionLogsRequest>, options?: CallOptions): Promise<ListFunctionLogsResponse>;
    /** Yields the items of all pages of `listFunctionLogs`. */
    iterFunctionLogs(request?: Input<ListFunctionLogsRequest>, options?: CallOptions): AsyncGenerator<FunctionLog>;
    /** Lists the events that were set aside because a function kept failing. */
    listFunctionFailures(request?: Input<ListFunctionFailuresRequest>, options?: CallOptions): Promise<ListFunctionFailuresResponse>;
    /** Yields the items of all pages of `listFunctionFailures`. */
    iterFunctionFailures(request?: Input<ListFunctionFailuresRequest>, options?: CallOptions): AsyncGenerator<FunctionFailure>;
    /** Runs the active version on events that were set aside, or discards them. */
    replayFunctionFailures(request?: Input<ReplayFunctionFailuresRequest>, options?: CallOptions): Promise<ReplayFunctionFailuresResponse>;
}
/** Diagnoses the cluster. It requires an operator's token. */
export interface HealthService {
    /** Examines every reachable node and lists the cluster's problems, as edge-node doctor does. It changes nothing and needs no quorum. */
    listFindings(request?: Input<ListFindingsRequest>, options?: CallOptions): Promise<ListFindingsResponse>;
}
/** Manages users' homes. A home is the site or region that stores a user's inbox and direct conversations, so that they work there during a network outage. Requires act_as. */
export interface HomeService {
    /** Returns a user's home. Requires the scope read. */
    getUserHome(request?: Input<GetUserHomeRequest>, options?: CallOptions): Promise<UserHome>;
    /** Sets or removes the home of up to 100 users. Their rooms move in the background. The home claim of a token that is issued later replaces it. The limit is 60 calls per minute per app and node, shared with changes to settings and hooks. Requires the scope manage and feature level 3. */
    setUserHomes(request?: Input<SetUserHomesRequest>, options?: CallOptions): Promise<SetUserHomesResponse>;
}
/** Manages the custom data of room members. ListMembers returns it. */
export interface MemberService {
    /** Replaces the metadata of a member. Members can set their own, and admins that of any member. It is deleted when the member leaves the room. */
    setMemberMetadata(request?: Input<SetMemberMetadataRequest>, options?: CallOptions): Promise<Ack>;
}
/** Locks users out of the whole app, and shows who did what. Requires act_as. */
export interface ModerationService {
    /** Suspends a user, or lifts the suspension. The user's sessions end, and all of their tokens get the error forbidden. Repeating a call changes nothing. Requires the scope manage and feature level 4. Below level 5, the limit is 60 calls per minute per app and node, shared with changes to settings and hooks. */
    suspendUser(request?: Input<SuspendUserRequest>, options?: CallOptions): Promise<Suspension>;
    /** Returns the suspended ones among up to 200 users. Requires the scope read. */
    getSuspensions(request?: Input<GetSuspensionsRequest>, options?: CallOptions): Promise<GetSuspensionsResponse>;
    /** Lists the app's suspensions and the changes that were made in the console, newest first. Requires the scope read. */
    listAuditEntries(request?: Input<ListAuditEntriesRequest>, options?: CallOptions): Promise<ListAuditEntriesResponse>;
    /** Yields the items of all pages of `listAuditEntries`. */
    iterAuditEntries(request?: Input<ListAuditEntriesRequest>, options?: CallOptions): AsyncGenerator<AuditEntry>;
}
/** Reads and changes user profiles, and finds users. */
export interface ProfileService {
    /** Returns one user's profile. Fails with not_found if the user has neither a profile nor an inbox. */
    getProfile(request?: Input<GetProfileRequest>, options?: CallOptions): Promise<Profile>;
    /** Returns the profiles of up to 200 users. If a part of the cluster is unreachable, it returns the others. */
    getProfiles(request?: Input<GetProfilesRequest>, options?: CallOptions): Promise<GetProfilesResponse>;
    /** Changes the given parts of a profile, and creates it if necessary. Users can change only their own, unless the app has locked profiles. */
    updateProfile(request?: Input<UpdateProfileRequest>, options?: CallOptions): Promise<Profile>;
    /** Replaces a user's avatar with an image, which is cropped to a square and scaled down to 256 pixels. */
    setAvatar(request?: Input<SetAvatarRequest>, options?: CallOptions): Promise<Profile>;
    /** Lists or searches the app's users. The app setting user_search decides whether users may call it. */
    listUsers(request?: Input<ListUsersRequest>, options?: CallOptions): Promise<ListUsersResponse>;
    /** Yields the items of all pages of `listUsers`. */
    iterUsers(request?: Input<ListUsersRequest>, options?: CallOptions): AsyncGenerator<Profile>;
}
/** Sets up push notifications and manages devices. */
export interface PushService {
    /** Describes an app's push settings, without their secrets. */
    getPushConfig(request?: Input<GetPushConfigRequest>, options?: CallOptions): Promise<PushConfig>;
    /** Changes an app's push settings. The first call enables push. */
    configurePush(request?: Input<ConfigurePushRequest>, options?: CallOptions): Promise<PushConfig>;
    /** Returns what a client needs to subscribe. Users may call it. */
    getPushKey(request?: Input<GetPushKeyRequest>, options?: CallOptions): Promise<PushKey>;
    /** Adds a device, or replaces the one with the same name. */
    registerPushDevice(request?: Input<RegisterPushDeviceRequest>, options?: CallOptions): Promise<PushDevice>;
    /** Removes a device if it is registered. */
    unregisterPushDevice(request?: Input<UnregisterPushDeviceRequest>, options?: CallOptions): Promise<UnregisterPushDeviceResponse>;
    /** Lists a user's devices. */
    listPushDevices(request?: Input<ListPushDevicesRequest>, options?: CallOptions): Promise<ListPushDevicesResponse>;
    /** Sends one notification to each of a user's devices, and reports the providers' answers. */
    testPush(request?: Input<TestPushRequest>, options?: CallOptions): Promise<TestPushResponse>;
}
/** Chooses when users are notified, and reports the results. */
export interface NotificationService {
    /** Returns a user's default notification level and quiet hours. */
    getPushPreferences(request?: Input<GetPushPreferencesRequest>, options?: CallOptions): Promise<PushPreferences>;
    /** Changes a user's default notification level or quiet hours. They also apply to the offline webhook. UpdateConversation sets the level of one conversation. */
    setPushPreferences(request?: Input<SetPushPreferencesRequest>, options?: CallOptions): Promise<PushPreferences>;
    /** Lists the providers' last 20 answers for a user's devices, within 24 hours. The node that sent keeps them in memory, so those of restarted or unreachable nodes are missing. Disconnecting or erasing the user removes them. Requires the scope manage. */
    listPushResults(request?: Input<ListPushResultsRequest>, options?: CallOptions): Promise<ListPushResultsResponse>;
}
/** Searches the current text and the file names of messages. */
export interface SearchService {
    /** Lists the messages that match a query, newest first. A user's token searches the user's rooms, and a backend's token the whole app. The work for one page is limited: continue while next_page_token is set, also after an empty page. */
    searchMessages(request?: Input<SearchMessagesRequest>, options?: CallOptions): Promise<SearchMessagesResponse>;
    /** Yields the items of all pages of `searchMessages`. */
    iterSearchMessages(request?: Input<SearchMessagesRequest>, options?: CallOptions): AsyncGenerator<MessageHit>;
}
/** Rotates the cluster secret. It requires an operator's token. */
export interface SecretService {
    /** Returns the state of the cluster secret. */
    getClusterSecret(request?: Input<GetClusterSecretRequest>, options?: CallOptions): Promise<ClusterSecret>;
    /** Starts a rotation of the cluster secret and the gossip key, which the cluster completes by itself. Each call starts another one. It needs feature level 3. */
    rotateClusterSecret(request?: Input<RotateClusterSecretRequest>, options?: CallOptions): Promise<ClusterSecret>;
}
/** Keeps users signed in to the web chat without a backend. Requires feature level 4. */
export interface SignInService {
    /** Creates a link that signs one device in. Requires act_as and all scopes. */
    createInvitation(request?: Input<CreateInvitationRequest>, options?: CallOptions): Promise<Invitation>;
    /** Lists a user's devices and open invitations, oldest first. Requires the scope read. */
    listSignIns(request?: Input<ListSignInsRequest>, options?: CallOptions): Promise<ListSignInsResponse>;
    /** Signs a device out, or cancels an invitation. Requires the scope send. */
    endSignIn(request?: Input<EndSignInRequest>, options?: CallOptions): Promise<EndSignInResponse>;
}
/** Shows who has accepted an invitation. */
export interface SignInStateService {
    /** Summarizes the sign-ins of up to 100 users. Requires act_as and the scope read. */
    getSignInStates(request?: Input<GetSignInStatesRequest>, options?: CallOptions): Promise<GetSignInStatesResponse>;
}
/** Manages on-premises sites: regions that dial out, keep working offline and are trusted only with their own apps. It requires an operator's token, and changes require feature level 3. All calls are safe to repeat. */
export interface SiteService {
    /** Lists the sites, including removed ones. */
    listSites(request?: Input<ListSitesRequest>, options?: CallOptions): Promise<ListSitesResponse>;
    /** Adds a site, or gives it more apps or nodes. The site's groups and the rule for SITE/* are created when its first node joins. */
    addSite(request?: Input<AddSiteRequest>, options?: CallOptions): Promise<AddSiteResponse>;
    /** Moves a site's rooms and files to an ordinary region, and then locks the site out. Repeat the call while the state is "removing". */
    removeSite(request?: Input<RemoveSiteRequest>, options?: CallOptions): Promise<RemoveSiteResponse>;
    /** Restarts the rooms of a site that was removed with force or stolen, from their copy in an ordinary region. */
    recoverSite(request?: Input<RecoverSiteRequest>, options?: CallOptions): Promise<RecoverSiteResponse>;
}
/** Manages an app's identity providers and stored data. For operators. */
export interface TenantService {
    /** Lists an app's identity providers. */
    listIssuers(request?: Input<ListIssuersRequest>, options?: CallOptions): Promise<ListIssuersResponse>;
    /** Adds an identity provider, or replaces the one with the same issuer. */
    setIssuer(request?: Input<SetIssuerRequest>, options?: CallOptions): Promise<ListIssuersResponse>;
    /** Deletes an identity provider. Its tokens are refused, and their sessions and calls end with token_expired within 2 seconds of a node learning of the change. */
    deleteIssuer(request?: Input<DeleteIssuerRequest>, options?: CallOptions): Promise<ListIssuersResponse>;
    /** Lists an app's erased users and deleted rooms, oldest first. Requires the scope manage. */
    listErasures(request?: Input<ListErasuresRequest>, options?: CallOptions): Promise<ListErasuresResponse>;
    /** Yields the items of all pages of `listErasures`. */
    iterErasures(request?: Input<ListErasuresRequest>, options?: CallOptions): AsyncGenerator<Erasure>;
    /** Encrypts some of an app's rooms in one group with its newest content key. Repeat it for each page and group. */
    reencryptRooms(request?: Input<ReencryptRoomsRequest>, options?: CallOptions): Promise<ReencryptRoomsResponse>;
}
/** Manages the threads that a user follows. A user follows a thread by writing its root message, replying to it or being mentioned in it. A user's token can name only its own user, and a backend's token any user of the app. */
export interface ThreadService {
    /** Lists the threads that a user follows, newest reply first. */
    listThreads(request?: Input<ListThreadsRequest>, options?: CallOptions): Promise<ListThreadsResponse>;
    /** Yields the items of all pages of `listThreads`. */
    iterThreads(request?: Input<ListThreadsRequest>, options?: CallOptions): AsyncGenerator<Thread>;
    /** Returns a user's view of one thread, whether or not the user follows it. */
    getThread(request?: Input<GetThreadRequest>, options?: CallOptions): Promise<Thread>;
    /** Makes later replies unread for the user, and notifies the user of them. The list shows the change shortly afterwards. Requires the scope send. */
    followThread(request?: Input<FollowThreadRequest>, options?: CallOptions): Promise<Ack>;
    /** Ends a follow, until the user replies or is mentioned again. Requires the scope send. */
    unfollowThread(request?: Input<UnfollowThreadRequest>, options?: CallOptions): Promise<Ack>;
    /** Moves a user's read marker in a thread, on all devices. Requires the scope send. */
    markThreadRead(request?: Input<MarkThreadReadRequest>, options?: CallOptions): Promise<Ack>;
}
/** The services of the server API. */
export declare class Services {
    /** Manages rooms and their members. */
    readonly rooms: RoomService;
    /** Sends, reads and moderates messages. */
    readonly messages: MessageService;
    /** Writes and reads streamed messages, whose text grows while readers watch. */
    readonly streams: StreamService;
    /** Manages the app's users. */
    readonly users: UserService;
    /** Manages webhooks, pre-send hooks and filters. Requires act_as and the scope manage. */
    readonly hooks: HookService;
    /** Manages bots, which answer messages with a language model. Requires act_as. Changes and tests require the scope manage. */
    readonly bots: BotService;
    /** Manages and searches the documents that bots answer from. Requires act_as. Changes require the scope manage, and the other calls the scope read. */
    readonly knowledge: KnowledgeService;
    /** Manages apps. A backend manages its own app with an act_as token and omits the field app; changes require the scope manage. Operators can name any app, and only operators can create apps and keys. An operator token is a token of the system app with the operator role. */
    readonly apps: AppService;
    /** Shows the cluster's nodes and message traces, and manages join tokens. Operators only. */
    readonly mesh: MeshService;
    /** Manages the users that a user has blocked. A user's token can name only its own user, and a backend's token any user of the app. */
    readonly blocks: BlockService;
    /** Inspects, drains and removes nodes. For operators. */
    readonly nodes: NodeService;
    /** Manages Raft groups and the location of rooms. For operators. */
    readonly groups: GroupService;
    /** Turns usage into cost. */
    readonly costs: CostService;
    /** Reports on deleted apps. It requires an operator's token. */
    readonly deletions: DeletionService;
    /** Manages the stored attachments of an app. Requires an operator's token, or a backend's token of that app. */
    readonly files: FileService;
    /** Forecasts the load of regions. It requires an operator's token. */
    readonly forecast: ForecastService;
    /** Deploys, calls and inspects functions. Secret values are never returned. */
    readonly functions: FunctionService;
    /** Diagnoses the cluster. It requires an operator's token. */
    readonly health: HealthService;
    /** Manages users' homes. A home is the site or region that stores a user's inbox and direct conversations, so that they work there during a network outage. Requires act_as. */
    readonly homes: HomeService;
    /** Manages the custom data of room members. ListMembers returns it. */
    readonly members: MemberService;
    /** Locks users out of the whole app, and shows who did what. Requires act_as. */
    readonly moderations: ModerationService;
    /** Reads and changes user profiles, and finds users. */
    readonly profiles: ProfileService;
    /** Sets up push notifications and manages devices. */
    readonly push: PushService;
    /** Chooses when users are notified, and reports the results. */
    readonly notifications: NotificationService;
    /** Searches the current text and the file names of messages. */
    readonly search: SearchService;
    /** Rotates the cluster secret. It requires an operator's token. */
    readonly secrets: SecretService;
    /** Keeps users signed in to the web chat without a backend. Requires feature level 4. */
    readonly signIns: SignInService;
    /** Shows who has accepted an invitation. */
    readonly signInStates: SignInStateService;
    /** Manages on-premises sites: regions that dial out, keep working offline and are trusted only with their own apps. It requires an operator's token, and changes require feature level 3. All calls are safe to repeat. */
    readonly sites: SiteService;
    /** Manages an app's identity providers and stored data. For operators. */
    readonly tenants: TenantService;
    /** Manages the threads that a user follows. A user follows a thread by writing its root message, replying to it or being mentioned in it. A user's token can name only its own user, and a backend's token any user of the app. */
    readonly threads: ThreadService;
}
