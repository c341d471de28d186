declare enum Kind {
	/**
	 * @generated from enum value: KIND_UNSPECIFIED = 0;
	 */
	UNSPECIFIED = 0,
	/**
	 * A regular message.
	 *
	 * @generated from enum value: KIND_MESSAGE = 1;
	 */
	MESSAGE = 1,
	/**
	 * An action message, as in "* alice waves".
	 *
	 * @generated from enum value: KIND_ACTION = 2;
	 */
	ACTION = 2,
	/**
	 * The user joins.
	 *
	 * @generated from enum value: KIND_JOIN = 3;
	 */
	JOIN = 3,
	/**
	 * The user leaves. If the user is also the subject, the user is erased.
	 *
	 * @generated from enum value: KIND_LEAVE = 4;
	 */
	LEAVE = 4,
	/**
	 * The first event of a room made by Create.
	 *
	 * @generated from enum value: KIND_CREATE = 5;
	 */
	CREATE = 5,
	/**
	 * Edits one of the user's own messages.
	 *
	 * @generated from enum value: KIND_EDIT = 6;
	 */
	EDIT = 6,
	/**
	 * Deletes the text of messages. When a user is erased, the server also sets
	 * `undo` to delete the subject's reactions in the range instead, or `key` to
	 * delete the subject's values of that setting.
	 *
	 * @generated from enum value: KIND_RECALL = 7;
	 */
	RECALL = 7,
	/**
	 * The user reacts to a message.
	 *
	 * @generated from enum value: KIND_REACT = 8;
	 */
	REACT = 8,
	/**
	 * Pins a message.
	 *
	 * @generated from enum value: KIND_PIN = 9;
	 */
	PIN = 9,
	/**
	 * Invites the subject.
	 *
	 * @generated from enum value: KIND_INVITE = 10;
	 */
	INVITE = 10,
	/**
	 * Removes the subject, without a ban.
	 *
	 * @generated from enum value: KIND_KICK = 11;
	 */
	KICK = 11,
	/**
	 * Bans the subject.
	 *
	 * @generated from enum value: KIND_BAN = 12;
	 */
	BAN = 12,
	/**
	 * Mutes the subject until until_ms.
	 *
	 * @generated from enum value: KIND_MUTE = 13;
	 */
	MUTE = 13,
	/**
	 * Assigns a role to the subject, who must be a member.
	 *
	 * @generated from enum value: KIND_APPOINT = 14;
	 */
	APPOINT = 14,
	/**
	 * Changes a room setting. key is the name and content is the value. An empty
	 * value removes the setting.
	 *
	 * @generated from enum value: KIND_SET = 15;
	 */
	SET = 15,
	/**
	 * A conversation update, which nodes write to the inboxes of the members.
	 *
	 * @generated from enum value: KIND_NEWS = 16;
	 */
	NEWS = 16,
	/**
	 * The user updates a conversation. key selects the field: read, delivered,
	 * unread, pinned, archived, muted, notify or hidden.
	 *
	 * @generated from enum value: KIND_MARK = 17;
	 */
	MARK = 17,
	/**
	 * Schedules a message for the room in conversation at until_ms. The other
	 * fields are those of a message. A recall in the inbox cancels it. The server
	 * also writes that recall after sending.
	 *
	 * @generated from enum value: KIND_LATER = 18;
	 */
	LATER = 18,
	/**
	 * Registers the session in subject for the device kind in key, and ends the
	 * previous session. With undo, the session only keeps its slot if no other
	 * session has it. Written by nodes in apps with a device limit.
	 *
	 * @generated from enum value: KIND_ENTER = 19;
	 */
	ENTER = 19,
	/**
	 * Retention removed the messages from target_seq, which was the oldest
	 * retained event, to upto_seq.
	 *
	 * @generated from enum value: KIND_EXPIRE = 20;
	 */
	EXPIRE = 20,
	/**
	 * Deletes the room and all its messages. This is the room's last event.
	 *
	 * @generated from enum value: KIND_DELETE = 21;
	 */
	DELETE = 21,
	/**
	 * Sets who can see the user's presence: key is everyone, rooms (users who
	 * share a room) or nobody. Nodes record the last-seen time in until_ms.
	 *
	 * @generated from enum value: KIND_SEEN = 22;
	 */
	SEEN = 22,
	/**
	 * Stores a record in an inbox: key is the collection (profile, blocks or
	 * devices), subject the name and content the value. An empty value deletes
	 * the record. Written by nodes.
	 *
	 * @generated from enum value: KIND_RECORD = 23;
	 */
	RECORD = 23,
	/**
	 * Sets the metadata of the subject, who must be a member. content is a JSON
	 * object, or empty to remove it.
	 *
	 * @generated from enum value: KIND_DESCRIBE = 24;
	 */
	DESCRIBE = 24,
	/**
	 * The user follows the thread whose root is target_seq or, with undo,
	 * unfollows it.
	 *
	 * @generated from enum value: KIND_FOLLOW_THREAD = 25;
	 */
	FOLLOW_THREAD = 25,
	/**
	 * A thread update, which nodes write to the inboxes of the followers.
	 *
	 * @generated from enum value: KIND_THREAD_UPDATE = 26;
	 */
	THREAD_UPDATE = 26,
	/**
	 * The user marks a thread as read. thread_state has room, thread and
	 * read_seq, where 0 means all replies that the inbox has.
	 *
	 * @generated from enum value: KIND_READ_THREAD = 27;
	 */
	READ_THREAD = 27,
	/**
	 * Changes the devices or keys of an end-to-end encrypted room, or reports
	 * messages that a device cannot read. It also creates a direct room as
	 * encrypted, or converts one.
	 *
	 * @generated from enum value: KIND_COMMIT = 28;
	 */
	COMMIT = 28
}
declare enum Role {
	/**
	 * @generated from enum value: ROLE_UNSPECIFIED = 0;
	 */
	UNSPECIFIED = 0,
	/**
	 * @generated from enum value: ROLE_BANNED = 1;
	 */
	BANNED = 1,
	/**
	 * A user with no other role in the room.
	 *
	 * @generated from enum value: ROLE_OUTSIDER = 2;
	 */
	OUTSIDER = 2,
	/**
	 * @generated from enum value: ROLE_INVITED = 3;
	 */
	INVITED = 3,
	/**
	 * @generated from enum value: ROLE_MEMBER = 4;
	 */
	MEMBER = 4,
	/**
	 * @generated from enum value: ROLE_MODERATOR = 5;
	 */
	MODERATOR = 5,
	/**
	 * @generated from enum value: ROLE_ADMIN = 6;
	 */
	ADMIN = 6,
	/**
	 * @generated from enum value: ROLE_OWNER = 7;
	 */
	OWNER = 7
}
declare enum StreamState {
	/**
	 * @generated from enum value: STREAM_STATE_UNSPECIFIED = 0;
	 */
	UNSPECIFIED = 0,
	/**
	 * @generated from enum value: STREAM_STATE_OPEN = 1;
	 */
	OPEN = 1,
	/**
	 * @generated from enum value: STREAM_STATE_DONE = 2;
	 */
	DONE = 2,
	/**
	 * @generated from enum value: STREAM_STATE_CANCELLED = 3;
	 */
	CANCELLED = 3,
	/**
	 * @generated from enum value: STREAM_STATE_FAILED = 4;
	 */
	FAILED = 4,
	/**
	 * @generated from enum value: STREAM_STATE_TOO_LONG = 5;
	 */
	TOO_LONG = 5
}
declare enum AckLevel {
	/**
	 * The same as ACK_LEVEL_COMMITTED.
	 *
	 * @generated from enum value: ACK_LEVEL_UNSPECIFIED = 0;
	 */
	UNSPECIFIED = 0,
	/**
	 * On the disk of the receiving node, which commits it when it can. The event
	 * has no seq yet.
	 *
	 * @generated from enum value: ACK_LEVEL_ACCEPTED = 1;
	 */
	ACCEPTED = 1,
	/**
	 * On the disks of a quorum of the room's replicas.
	 *
	 * @generated from enum value: ACK_LEVEL_COMMITTED = 2;
	 */
	COMMITTED = 2,
	/**
	 * Also on the disk of a replica outside the leader's region. If no such
	 * replica confirms within a few seconds, the Ack has the level committed.
	 *
	 * @generated from enum value: ACK_LEVEL_GEO = 3;
	 */
	GEO = 3
}
declare enum Access {
	/**
	 * @generated from enum value: ACCESS_UNSPECIFIED = 0;
	 */
	UNSPECIFIED = 0,
	/**
	 * Any user of the app can send.
	 *
	 * @generated from enum value: ACCESS_OPEN = 1;
	 */
	OPEN = 1,
	/**
	 * Members can send. Anyone can join and read.
	 *
	 * @generated from enum value: ACCESS_MEMBERS = 2;
	 */
	MEMBERS = 2,
	/**
	 * Invitation only. The room is invisible to other users.
	 *
	 * @generated from enum value: ACCESS_GROUP = 3;
	 */
	GROUP = 3,
	/**
	 * A direct conversation between the two users named in the room ID. Created
	 * automatically.
	 *
	 * @generated from enum value: ACCESS_DIRECT = 4;
	 */
	DIRECT = 4,
	/**
	 * Moderators can send. Anyone can read.
	 *
	 * @generated from enum value: ACCESS_CHANNEL = 5;
	 */
	CHANNEL = 5,
	/**
	 * Anyone can send. The room has no members.
	 *
	 * @generated from enum value: ACCESS_LIVE = 6;
	 */
	LIVE = 6,
	/**
	 * The conversation list of the user named in the room ID. Created
	 * automatically.
	 *
	 * @generated from enum value: ACCESS_INBOX = 7;
	 */
	INBOX = 7
}
declare enum State {
	/**
	 * @generated from enum value: STATE_UNSPECIFIED = 0;
	 */
	UNSPECIFIED = 0,
	/**
	 * @generated from enum value: STATE_OFFLINE = 1;
	 */
	OFFLINE = 1,
	/**
	 * @generated from enum value: STATE_AWAY = 2;
	 */
	AWAY = 2,
	/**
	 * @generated from enum value: STATE_ONLINE = 3;
	 */
	ONLINE = 3
}
/** The kind of an event. See docs/reference/protocol.md. */
type Kind$1 = Name<typeof Kind>;
/** A user's role in a room. A higher role has all permissions of the lower ones. */
type Role$1 = Name<typeof Role>;
/** The type of a room, which sets its default permissions. */
type Access$1 = Name<typeof Access>;
/** A user's presence. */
type State$1 = Name<typeof State>;
/** The durability of a message: stored on the connected node, on a quorum of the room's replicas, or also in a second region. */
export type Level = Name<typeof AckLevel>;
/** Whether a streamed message is still being written, and why it ended. */
type StreamState$1 = Name<typeof StreamState>;
/** Who can see a user's presence: all users of the app, those who share a room with the user, or nobody. */
export type Visibility = "everyone" | "rooms" | "nobody";
type Name<Values> = Exclude<Lowercase<keyof Values & string>, "unspecified">;
/** Which messages notify a user. `mentions` includes invitations and, as the user's default, direct messages. */
export type NotifyLevel = "all" | "mentions" | "none";
/** One room in a user's inbox. */
export interface Conversation {
	/** The ID to pass to {@link Client.room}. */
	room: string;
	/** The user's role. It is `outsider` if the user has left, and undefined if the room needs no membership. */
	role: Role$1 | undefined;
	/** The room's type, or undefined if the inbox does not know it. */
	access: Access$1 | undefined;
	/** The room's setting `title`, or `''`. A direct conversation usually has none. */
	title: string;
	/** The room's setting `picture`, or `''`. */
	picture: string;
	/** The `seq` of the latest event that the inbox knows. */
	head: number;
	/** The number of messages up to `head`. To read them all, pass `{ seq: head, uncounted: head - messages }` to {@link Room.markRead}. */
	messages?: number;
	/**
	 * A preview of the latest message, with at most 200 bytes of text. For an invitation, the text is empty and `user` is
	 * the inviter. Display `preview`: for a file or a custom type, `text` can be raw JSON. A pending direct message has the `seq` 0.
	 */
	last?: {
		/** The message's position in the room, or 0 while a direct message is pending. */
		seq: number;
		/** The author's ID, or for an invitation the inviter's. */
		user: string;
		/** The content type that the sender chose. */
		type: string;
		/** The first 200 bytes of the content, which can be raw JSON. Display `preview` instead. */
		text: string;
		/** A readable summary, such as the text or a file's name. */
		preview: string;
		/** When the message was sent. */
		time: Date;
		/** The message is end-to-end encrypted. */
		encrypted?: boolean;
	};
	/** The number of unread messages from other users. */
	unread: number;
	/** The `seq` of each unread message that mentions the user. */
	mentions: readonly number[];
	/** The `seq` up to which the user has read. */
	read: number;
	/** The `seq` up to which one of the user's devices has received messages. */
	delivered: number;
	/** The user marked the conversation as unread. {@link Room.mark} sets it. */
	markedUnread: boolean;
	/** The user has pinned the conversation to the top of their own list. */
	pinned: boolean;
	/** The user has archived the conversation. Its unread messages do not count in the inbox's total. */
	archived: boolean;
	/** Until when the user has muted the conversation. The time may be in the past. */
	mutedUntil?: Date;
	/** The ranges that the user has hidden, as first and last `seq`. */
	hidden: readonly (readonly [
		number,
		number
	])[];
	/** The room was deleted. */
	deleted: boolean;
	/** The notification level that {@link Room.mark} has set. Without one, the user's default applies. */
	notify?: NotifyLevel;
	/** The unread replies in followed threads, without those that `unread` counts. */
	unreadReplies?: number;
	/** The followed threads with any unread reply. It and `unreadReplies` are undefined if there is none. */
	unreadThreads?: number;
	/** Identifies this state of the entry, for `watchConversations`. It needs feature level 4. */
	version?: number;
	/** The room is unreachable, so this is its last known state, and the preview may have no text. */
	stale?: boolean;
	/** The `seq` of the room's open group call. See `@starling-im/client/group-calls`. */
	groupCall?: number;
}
/** The user's view of a thread. See `@starling-im/client/threads`. */
export interface Thread {
	/** The ID to pass to {@link Client.room}. */
	room: string;
	/** The `seq` of the root message. In an event, 0 means that the user has left the room or that it was deleted: list its threads again. */
	thread: number;
	/** Later replies count as unread for the user, and notify them. */
	following: boolean;
	/** The number of replies after `read`, at most 1,000. */
	unread: number;
	/** The `seq` up to which the user has read the thread. */
	read: number;
	/** The newest reply or, if there is none, the root. */
	lastSeq: number;
	/** When the message `lastSeq` was sent. */
	lastTime: Date;
	/** A preview of the root. Only lists have it, and only if the user can read the message and its room is reachable. */
	root?: Conversation["last"];
	/** A preview of the newest reply. Like `root`, only lists have it. */
	lastReply?: Conversation["last"];
	/** The number of replies. It is 0 without `root`. */
	replies: number;
	/** The current `unreadReplies` of the room's {@link Conversation}. */
	roomUnreadReplies: number;
	/** The current `unreadThreads` of the room's {@link Conversation}. */
	roomUnreadThreads: number;
}
/**
 * One change to the user's view of a conversation. See {@link Room.mark}. From feature level 7, a direct message or a
 * mention after the `seq` `returnAfter` brings an archived conversation back. Without it, the conversation stays archived.
 */
export type Mark = {
	/** Sets or clears `markedUnread`. It does not move the read position. */
	unread: boolean;
} | {
	/** Pins the conversation to the top of the user's list, or unpins it. */
	pinned: boolean;
} | {
	/** Archives the conversation, or brings it back. */
	archived: boolean;
	/** With `archived`: a direct message or a mention after this `seq` brings it back. It needs feature level 7. */
	returnAfter?: number;
} | {
	/** Mutes the conversation until this time. Undefined ends the mute. */
	muted: Date | undefined;
} | {
	/** Chooses which messages notify the user. With undefined, the user's default applies again. */
	notify: NotifyLevel | undefined;
};
/** All error codes: see docs/reference/errors.md. Only the SDK uses `closed`, after the client or a subscription is closed, or a message is cancelled. */
export declare const codes: readonly [
	"bad_request",
	"too_large",
	"too_many",
	"unauthenticated",
	"token_expired",
	"issuer_away",
	"forbidden",
	"not_found",
	"deleted",
	"not_member",
	"rejected",
	"hook_away",
	"region",
	"already_member",
	"exists",
	"muted",
	"too_late",
	"too_old",
	"conflict",
	"encrypted",
	"stale_generation",
	"rate_limited",
	"overloaded",
	"out_of_order",
	"not_leader",
	"moved",
	"stale",
	"unavailable",
	"too_far",
	"epoch_changed",
	"replaced",
	"slow_reader",
	"protocol_error",
	"unsupported",
	"internal",
	"shutting_down",
	"key_missing",
	"pending_full",
	"newer_format",
	"join_forged",
	"join_used",
	"join_expired",
	"join_region",
	"revoked",
	"closed"
];
/** The code of a {@link StarlingError}. A code never changes its meaning. Newer nodes may send other codes. */
export type ErrorCode = (typeof codes)[number];
/**
 * An error from a node or from the SDK. Compare `code` in programs: `message` is for people and may change. If another
 * error led to this one, such as a failure of `getToken` or of the network, it is the `cause`.
 */
export declare class StarlingError extends Error {
	/** What went wrong, as one of {@link codes}. Newer nodes may send others. */
	readonly code: ErrorCode;
	/** Always `StarlingError`, also in subclasses. */
	readonly name = "StarlingError";
	/** The same request may succeed later. */
	readonly retryable: boolean;
	/** The time to wait before a retry, in milliseconds, or 0 if the node gave none. */
	readonly retryAfterMs: number;
	/** The limit that was exceeded, or 0. */
	readonly limit: number;
	/** For `too_far` and `epoch_changed`: the `seq` of the room's latest event. */
	readonly headSeq: number;
	/** For `region`: the regions whose nodes accept the request. */
	readonly regions: readonly string[];
	/** For `rate_limited` and `too_many`: the name of the app's exhausted quota. */
	readonly quota: string;
	/** The node's site, if the request failed because that site is offline. Otherwise ''. */
	readonly offlineSite: string;
	/** A stable name for the cause, such as `suspended`, where the code has several. Usually ''. */
	readonly reason: string;
	/** Creates an error, for example to throw from `getToken`. It is not retryable unless `more` says so. */
	constructor(
	/** What went wrong, as one of {@link codes}. Newer nodes may send others. */
	code: ErrorCode, message: string, more?: Partial<Pick<StarlingError, "retryable" | "retryAfterMs" | "limit" | "headSeq" | "regions" | "quota" | "offlineSite" | "reason">> & {
		/** The error that led to this one. */
		cause?: unknown;
	});
	/** Whether the outcome is unknown: the send may have succeeded. It is safe to send again with the same `id`. */
	get unknown(): boolean;
}
/** The result of `endToEnd` in `@starling-im/client/e2ee`. */
export interface Encryption {
	/** Always `mls`, for Messaging Layer Security (RFC 9420). */
	readonly protocol: "mls";
}
/**
 * Why this device cannot read a message of an encrypted room.
 *
 * - `before_join`: it was sent before the device first joined the room's group.
 * - `missed`: the device was out of the group, or no longer has the text.
 * - `broken`: it follows a change of devices that failed verification.
 * - `invalid`: it failed decryption or authentication.
 * - `not_encrypted`: it is plain text, which no member can have sent.
 * - `unavailable`: the device could not catch up, for example because its store failed. Load the message again later.
 */
export type Unreadable = "before_join" | "missed" | "broken" | "invalid" | "not_encrypted" | "unavailable";
/** An uploaded file. To attach it, list it in a message's `attachments`, or send it as JSON in a message of type `file`. */
export interface FileInfo {
	/** The SHA-256 of the content, in hexadecimal. */
	file_id: string;
	/** The file name that the uploader gave. Treat it as untrusted text. */
	name: string;
	/** The size in bytes. */
	size: number;
	/** The media type, such as `image/png`. */
	mime: string;
	/** The width of an image, in pixels. */
	w?: number;
	/** The height of an image, in pixels. */
	h?: number;
	/** The duration of a voice message, in milliseconds. The sender adds it, and nodes do not check it. */
	duration_ms?: number;
}
/** A file with temporary download URLs. */
export interface FileLinks extends FileInfo {
	/** Downloads the content until `until_ms`. It names one node, so request it again after the client's event `node`. */
	url: string;
	/** The URL of an image's thumbnail. */
	thumbnail?: string;
	/** When the URLs expire, in Unix milliseconds. */
	until_ms: number;
}
/** Options for {@link Room.upload}. */
export interface UploadOptions {
	/** The file name. Default: the name of the `File`. */
	name?: string;
	/** Called with the number of bytes that the node has received. */
	progress?: (bytes: number) => void;
	/** Cancels the upload. */
	signal?: AbortSignal;
}
/** The fields of an event other than its text. docs/reference/protocol.md lists the fields of each kind. */
export interface Detail {
	/** The `seq` of the message that the event changes. */
	target?: number;
	/** The last `seq`, if the event changes a range of messages. */
	upto?: number;
	/** The `seq` of the message that this one replies to. */
	replyTo?: number;
	/** The `seq` of the thread's root message. */
	thread?: number;
	/** The mentioned users. Mentions are never parsed from the text. */
	mentions?: readonly string[];
	/** Mentions all members with this role or a higher one. */
	everyone?: Role$1;
	/** With `everyone`: the mention is meant for users who are online. It still counts as a mention for all. */
	here?: boolean;
	/** The message should cause no notification. */
	silent?: boolean;
	/** The number of seconds after which the text expires. */
	ttl?: number;
	/** The user that the event is about, such as the invited or banned user. */
	subject?: string;
	/** The role that `subject` gets. */
	role?: Role$1;
	/** When a mute ends, or when a scheduled message is sent. */
	until?: Date;
	/** The reaction, or the name of the setting. */
	key?: string;
	/** Reverses the action: removes a reaction, a pin or a ban. */
	undo?: boolean;
	/** Set in a streamed message, and in the edits that restart or end it. See `@starling-im/client/streams`. */
	stream?: StreamInfo;
	/** The application's own data. An edit without it keeps the message's metadata, and `{}` clears it. */
	metadata?: Metadata;
	/** Up to 10 results of {@link Room.upload} in the same room. An edit cannot change them. */
	attachments?: readonly FileInfo[];
	/** The original of a forwarded message. See {@link Room.forward}. */
	forward?: Forward;
	/** With `thread`: the reply is also a message of the room's timeline. */
	alsoInRoom?: boolean;
	/** In an inbox: the thread that the event is about. */
	threadState?: Pick<Thread, "room" | "thread" | "read">;
	/** In a join that a server token sends with `actAs`: overrides the group's setting `history_visibility`. */
	historyVisibility?: "all" | "joined";
	/** In a join: all users whom a backend has added together. The first is `user`. It is ignored in a send. */
	users?: readonly string[];
}
/** A JSON object of at most 4 KiB. Other users write it, so check its values before you use them. */
export type Metadata = Record<string, unknown>;
/** The message that another one was forwarded from. */
export interface Forward {
	/** The ID of the original's room. In a received message, it is `''` unless all users may read that room. */
	room: string;
	/** The original's `seq` in `room`. In a received message, it is 0 unless all users may read that room. */
	seq: number;
	/** The original's author. The node sets it and `time`, so an {@link Outgoing} message has neither. */
	user?: string;
	/** When the original was sent. */
	time?: Date;
}
/** The stored state of a streamed message. */
export interface StreamInfo {
	/** A state that is newer than this SDK appears as `failed`. */
	state: StreamState$1;
	/** Counts restarts from 0. */
	attempt: number;
	/** In an edit: starts the next attempt, which discards the text so far. */
	restart?: boolean;
	/** A model's reasoning. Only the end has it. */
	reasoning?: string;
	/** A JSON object with a bot's sources, tool calls and error. */
	data?: string;
	/** The number of tokens in the model's prompt, as the writer reported it. */
	inputTokens?: number;
	/** The number of tokens that the model generated, as the writer reported it. */
	outputTokens?: number;
}
/** One entry in a room's history. */
export interface RoomEvent extends Detail {
	/** The ID of the room that has the event. */
	room: string;
	/** The position in the room: 1, 2, 3 and so on, without gaps. */
	seq: number;
	/** The sender. */
	user: string;
	/** Undefined if the kind is newer than this SDK. */
	kind: Kind$1 | undefined;
	/** The content type, which the application defines. */
	type: string;
	/** The text, of at most 32 KiB. Users write it, so never treat it as HTML. For the kind `set`, it is the value. */
	content: string;
	/** When the room stored the event. In an {@link Outgoing} message, it is the device's time until the commit. */
	time: Date;
	/** The ID that the sender chose. */
	id: string;
	/** The ID that the server assigned. These IDs sort by time. */
	msgId: string;
	/** The content was deleted. */
	removed: boolean;
	/** The number of events up to this one that are not messages. `seq - uncounted` is the number of messages. */
	uncounted: number;
	/** The message's current state. Only {@link Room.messages} sets it. */
	fold?: Fold;
	/**
	 * Set in the room's `pending` list for an early copy, which has no `seq` and no `msgId`. The event with the same `user`
	 * and `id` replaces it. It also leaves the list if its commit fails, after 15 seconds, or when the subscription ends.
	 */
	early?: boolean;
	/** The event was imported from another system. */
	imported?: boolean;
	/** The event belongs to an end-to-end encrypted room. Without {@link Options.encryption}, the content only says so. */
	encrypted?: boolean;
	/** The message is from before its direct room was encrypted. Nodes can read it, and could have forged it: show that. */
	unencrypted?: boolean;
	/** Why this device cannot read an encrypted message or edit. The content is then a placeholder. */
	unreadable?: Unreadable;
	/** For inbox events: the current state of the conversation. */
	conversation?: Conversation;
	/** For inbox events: the current state of the thread. */
	threadState?: Thread;
}
/** A message: a {@link RoomEvent} whose `kind` is `message`. */
export type Message = RoomEvent;
/** The current state of a message: its edits, reactions, pin and thread. */
export interface Fold {
	/** The number of edits. The edits that write a streamed message do not count as long as it has no other edit. */
	versions: number;
	/** The time of the latest edit. */
	edited?: Date;
	/** The `seq` of the event that deleted the message, or 0. */
	recalledBy: number;
	/** The `seq` of the event that pinned the message, or 0. */
	pinnedBy: number;
	/** The text is no longer available. */
	gone: boolean;
	/** The count of each reaction. `mine` is true if the user added that reaction. */
	reactions: {
		/** The reaction, usually an emoji. */
		key: string;
		/** The number of users who have added it. */
		count: number;
		/** The user is one of them, and can remove it with {@link Room.unreact}. */
		mine: boolean;
	}[];
	/** The number of messages in the message's thread. */
	replies: number;
	/** The `seq` of the latest message in the thread. */
	lastReply: number;
	/** Some of the users who wrote in the thread. */
	repliers: readonly string[];
	/** The message is in a thread whose root is hidden from the user. */
	rootUnavailable?: boolean;
}
/** One page of a room's history. */
export interface Page {
	/** At most 200 events, in ascending order of `seq`. */
	events: RoomEvent[];
	/** The `seq` of the room's latest event. */
	head: number;
	/** The room's epoch, which changes when the room is recovered or restored. Pass it to {@link Room.follow}. */
	epoch: number;
	/** More events are available. */
	more: boolean;
	/** For {@link Room.messages}: the first `seq` that the page covers. Pass it as `before` to get the previous page. */
	first: number;
	/** For {@link Room.messages}: the last `seq` that the page covers. Pass it as `after` to get the next page. */
	last: number;
	/** The events up to this `seq` have expired or, for {@link Room.messages}, are hidden from the user. */
	cut: number;
	/** For an inbox: the number of unread messages in all conversations that are not muted or archived. */
	unread: number;
	/** For an inbox: who can see the user's presence. See {@link Client.setVisibility}. */
	visibility?: Visibility;
	/** For an inbox: like `unread`, for replies in followed threads. Add the two for a badge. */
	unreadReplies?: number;
	/** The room or inbox is unreachable, so the page is not current. */
	stale?: boolean;
}
/** The acknowledgement of a message: its position in the room and its durability level. */
export interface Ack {
	/** How durable the message is. With `accepted`, only the node has it, and it has no position yet. */
	level: Level;
	/** The ID that the server assigned, which becomes {@link RoomEvent.msgId}. */
	msgId: string;
	/** The event's position in the room. Edits, reactions and replies refer to it. */
	seq: number;
	/** The room's epoch, in which `seq` is valid. */
	epoch: number;
	/** When the room stored the event, by the server's clock. */
	time: Date;
	/** An earlier send with the same ID created the event. It may have been a retry by this client. */
	duplicate?: boolean;
	/** In an end-to-end encrypted room: the members and invitees who cannot read the message, if there are any. */
	missedBy?: string[];
}
/** How far a member has read a room. {@link hasRead} says whether that covers a message. */
export interface ReadReceipt {
	/** The member's ID. */
	user: string;
	/** The `seq` up to which the member has read. */
	read_seq: number;
	/** The `seq` up to which one of the member's devices has received messages. */
	delivered_seq: number;
	/** The member cannot see the messages before this `seq`. */
	floor_seq?: number;
	/** In an end-to-end encrypted room: the ranges of `seq` that the member cannot read. */
	missed?: {
		/** The first `seq` of the range. */
		first: number;
		/** The last `seq` of the range, which is included. */
		last: number;
	}[];
}
/** Whether a member has read up to a message, and could see it. */
export declare function hasRead({ read_seq, floor_seq, missed }: Pick<ReadReceipt, "read_seq" | "floor_seq" | "missed">, seq: number): boolean;
/** The events of a {@link Client}. */
export interface ClientEvents {
	/** The connection state changed. Messages sent while disconnected are queued. */
	state: ClientState;
	/** A new session started. The node may be the same as before. */
	node: Client["node"];
	/** The presence of a watched user: first the current state, then each change. See {@link Client.present}. */
	presence: {
		/** One of the users who were passed to `watchPresence`. */
		user: string;
		/** The user's presence. A user who hides it appears as `offline`. */
		state: State$1;
	};
	/** A node has refused the user's presence or some watched users. If the error is retryable, the client tries again. */
	presenceError: StarlingError;
	/** The client stopped because of an error that reconnecting cannot fix. `close()` does not cause this event. */
	end: StarlingError;
}
/** The connection state of a {@link Client}. A suspended client is `connecting`. `closed` is final. */
export type ClientState = "connecting" | "connected" | "closed";
/** One page of a user's inbox. */
export interface Inbox extends Page {
	/** The conversations among the page's `events`, with the latest change first. */
	conversations: Conversation[];
}
declare class Emitter<Events extends object> {
	#private;
	/** Adds a listener and returns a function that removes it. */
	on<Name extends keyof Events>(name: Name, listener: (value: Events[Name]) => void): () => void;
	/** Waits for the next event with this name. If the signal aborts first, it rejects with the signal's reason. */
	once<Name extends keyof Events>(name: Name, signal?: AbortSignal): Promise<Events[Name]>;
}
/** An unsent message in a {@link Store}. */
export interface Stored {
	/** The unique key. */
	key: string;
	/** Identifies the app and the user. */
	owner: string;
	/** Sorts the messages in send order. */
	place: number;
	/** The encoded message. */
	frame: Uint8Array;
}
/** Stores unsent messages, so that they survive a page reload or a restart. */
export interface Store {
	/** Returns all messages of an owner, in any order. */
	all(owner: string): Promise<Stored[]>;
	/** Adds a message, or replaces the one with the same key. */
	put(message: Stored): Promise<void>;
	/** Removes a message. */
	delete(key: string): Promise<void>;
}
/** A {@link Store} that uses IndexedDB. It is the default in browsers. */
export declare class IndexedDBStore implements Store {
	#private;
	/** Opens the database with this name, and creates it if necessary. It throws if the runtime has no IndexedDB. */
	constructor(name?: string);
	all(owner: string): Promise<Stored[]>;
	put(message: Stored): Promise<void>;
	delete(key: string): Promise<void>;
}
/**
 * A key-value store for unsent messages, such as React Native's `AsyncStorage`. Each method may return a promise. The
 * outbox uses one key per message, and only keys that start with `starling.outbox.`. The option `nearest` uses one
 * that starts with `starling.nodes.`.
 */
interface Storage$1 {
	/** Returns all keys. The SDK ignores those that are not its own. */
	getAllKeys(): readonly string[] | Promise<readonly string[]>;
	/** Returns a key's value, or null or undefined if it has none. */
	getItem(key: string): string | null | undefined | Promise<string | null | undefined>;
	/** Stores a value. The SDK waits for a returned promise, and reports a failure to `onStorageError`. */
	setItem(key: string, value: string): unknown;
	/** Removes a key. It must not fail for a key that is missing. */
	removeItem(key: string): unknown;
}
/** A protocol for connecting to a node, such as WebSocket. */
export interface Transport {
	/** The name under which the client reports and remembers the transport. */
	readonly name: string;
	/** Whether this runtime supports the transport. */
	readonly available: boolean;
	/** The head start of the previous transport, in milliseconds. It ends early if that transport fails. Default: 300. */
	readonly waits?: number;
	/** Connects to a node's origin, such as `https://host:port`. The signal cancels the attempt, but not an open connection. */
	dial(origin: string, listener: Listener, signal: AbortSignal): Promise<Connection>;
}
/** Receives the data of a {@link Connection}. */
export interface Listener {
	/** Returns a function that takes the bytes of one stream of frames, in order. */
	stream(): (chunk: Uint8Array) => void;
	/**
	 * Reports that the connection has ended. `code` is the node's close code (see docs/reference/protocol.md), or 0 if it
	 * sent none.
	 */
	closed(code: number, reason: string): void;
}
/** An open connection to a node. */
export interface Connection {
	/** Queues a frame without blocking. */
	send(frame: Uint8Array<ArrayBuffer>): void;
	/** The number of queued bytes. */
	readonly unsent: number;
	/** Ends the connection in good order. The client calls it when it no longer needs the connection. */
	close(): void;
}
/** The part of a WebSocket that the SDK uses. The standard class and the `ws` package both provide it. */
export interface WebSocketLike {
	/** The SDK sets it to `arraybuffer`. */
	binaryType: string;
	/** The number of bytes that wait to be sent. The SDK drops typing signals while it is high. */
	readonly bufferedAmount: number;
	/** The SDK's handler for the end of the handshake. */
	onopen: ((event: any) => void) | null;
	/** The SDK's handler for a message, whose `data` must be an `ArrayBuffer`. */
	onmessage: ((event: any) => void) | null;
	/** The SDK's handler for a failure. It reports the event's `error` as the cause. */
	onerror: ((event: any) => void) | null;
	/** The SDK's handler for the end of the connection. It reads the event's `code` and `reason`. */
	onclose: ((event: any) => void) | null;
	/** Sends one binary message without blocking. */
	send(data: Uint8Array<ArrayBuffer>): void;
	/** Closes the connection, or gives up the handshake. The SDK's code for a normal end is 3000. */
	close(code?: number): void;
}
/** A WebSocket constructor, such as the global `WebSocket` or the default export of `ws`. */
export type WebSocketClass = new (url: string, protocol: string) => WebSocketLike;
/** Returns the WebSocket transport. Pass the global `WebSocket`, or the class of the `ws` package. */
export declare function webSocket(Socket: WebSocketClass | undefined): Transport;
/** Options for {@link connect}. */
export interface Options {
	/** Node addresses as `host:port` or URLs, in order of preference. An `http:` URL connects without TLS, for local development. */
	servers: string | readonly string[];
	/**
	 * Learns the cluster's other addresses, and moves to the nearest healthy node in the background. A later client starts
	 * there: the addresses are kept in `storage`, or else in localStorage. Behind a proxy or without TLS, it stays on `servers`.
	 */
	nearest?: boolean;
	/**
	 * Returns a new token for the user: see {@link fetchToken}. The client calls it to connect, and again before the token
	 * expires. It retries if the result is not a JWT. If it throws a {@link StarlingError} with the code `unauthenticated`,
	 * the client ends. Other exceptions are retried, except that {@link connect} rejects if one precedes the first token
	 * and is not a retryable `StarlingError`.
	 */
	getToken?: () => string | Promise<string>;
	/** The app to join as a guest, if `getToken` is not set. */
	guestOf?: string;
	/** Identifies this device among the user's devices. */
	device?: string;
	/** The name and version of your program. */
	agent?: string;
	/** Cancels the first connection: {@link connect} rejects with the signal's reason. */
	signal?: AbortSignal;
	/**
	 * Called each time an attempt to connect or reconnect fails and will be retried. The error names the cause if the
	 * runtime reveals it; browsers do not. Default: a console warning if the first attempt fails.
	 */
	onConnectError?: (error: StarlingError) => void;
	/** Stores unsent messages. Default: IndexedDB, where it is available. */
	store?: Store;
	/** Stores unsent messages in a key-value store, such as React Native's `AsyncStorage`. Use it instead of `store`. */
	storage?: Storage$1;
	/** Called when `store` or `storage` fails, with its error as the `cause`. The client sends the message anyway. */
	onStorageError?: (error: StarlingError) => void;
	/** Enables end-to-end encrypted rooms. See `endToEnd` in `@starling-im/client/e2ee`. */
	encryption?: Encryption;
	/** The most unfinished messages. Further sends fail with `too_many`. Default: 100,000. */
	maxOutbox?: number;
	/** The WebSocket class to use instead of the global one, such as that of the `ws` package. */
	WebSocket?: WebSocketClass;
	/**
	 * SHA-256 hashes of node certificates, in base64. WebTransport accepts these certificates even if the browser does
	 * not trust them.
	 */
	certificateHashes?: readonly string[];
	/** The transports to try, in order of preference. Default: WebTransport, WebSocket, server-sent events. */
	transports?: readonly Transport[];
	/** Returns a name for the device's current network. The client remembers which transport worked on each network. */
	network?: () => string;
	/** The idle time after which the client pings its node, in milliseconds. Default: 10,000. */
	heartbeatMs?: number;
}
/** Options for {@link open}. */
export interface OpenOptions extends Omit<Options, "guestOf"> {
	/** The app that `getToken` signs in to. */
	app: string;
	/** The ID of the user whom `getToken` signs in. If the token is for another one, the client ends with `forbidden`. */
	user: string;
}
/** An event to publish. Set only the fields that its kind uses. */
export interface Draft extends Detail {
	/** Default: `message`. */
	kind?: Kind$1;
	/** The text, of at most 32 KiB. For the kind `set`, it is the setting's value. Default: `''`. */
	content?: string;
	/** The content type, which the application defines. */
	type?: string;
	/** The idempotency key: sends with the same ID create one event. Default: a UUIDv7. */
	id?: string;
	/** Sends as this user. It requires a server token. */
	actAs?: string;
	/** The durability to wait for. Default: `accepted`, which the node reports only if it cannot reach the room. */
	level?: Level;
}
/**
 * The state of an outgoing message. `pending`: not acknowledged yet. `accepted`: stored on the node, which commits it
 * later. `committed`: it has its position in the room. `failed`: see {@link Outgoing.error}.
 */
export type Progress = "pending" | "accepted" | "committed" | "failed";
/** A message that the user has sent. You can display {@link Outgoing.event} immediately. */
export declare class Outgoing {
	#private;
	/** The idempotency key, which becomes {@link RoomEvent.id}. Sending with it again cannot create a duplicate. */
	readonly id: string;
	/** The ID of the room that the message is sent to. */
	readonly room: string;
	private readonly body;
	private readonly tell;
	/** The current state. The room's `outgoing` event reports each change. */
	state: Progress;
	/** Why the message failed. If `error.unknown` is true, you can send it again with the same ID. */
	error?: StarlingError;
	/** The latest acknowledgement. */
	ack?: Ack;
	/**
	 * While the room's slow mode makes the message wait: when the client sends it again, in Unix milliseconds. The room's
	 * `outgoing` event reports each change.
	 */
	retryAt?: number;
	/** Resolves when the message is committed, or rejects with a {@link StarlingError}. Awaiting it is optional. */
	readonly committed: Promise<Ack>;
	/**
	 * Resolves with true once the message is in the client's storage, from where it is sent even after a crash. It
	 * resolves with false if the client has no storage, or if that failed.
	 */
	readonly stored: Promise<boolean>;
	/**
	 * The message as a room event. Its `seq` is 0 until the message is committed, and its `uncounted` stays 0. For
	 * {@link Room.markRead}, prefer the event from the room: nodes correct the count only in conversation lists, from 0.5.0.
	 */
	readonly event: RoomEvent;
	/**
	 * Gives up a message that has a {@link retryAt}, and returns whether it had one. The message then fails with the code
	 * `closed` and the reason `cancelled`.
	 */
	cancel(): boolean;
}
/** The position at which a subscription starts. */
export interface From {
	/** The `seq` of the last event that you have, or 0 to start at the beginning. Default: only new events. */
	after?: number;
	/** The epoch in which you read that event. If the room's epoch differs, the subscription ends with `epoch_changed`. */
	epoch?: number;
}
/** The position of a subscription. Save all of it, and pass it to {@link Room.subscribe} to resume later. */
export interface Cursor extends Required<From> {
	/** See {@link SubscribeOptions.afterMsgId}. */
	afterMsgId?: string;
}
/** Options for {@link Room.subscribe}. */
export interface SubscribeOptions extends From {
	/**
	 * The `msgId` of the event at `after`. If the room has lost that event, the subscription ends with `epoch_changed`
	 * instead of skipping the events that reuse its `seq`.
	 */
	afterMsgId?: string;
	/** Also report the room's `pending` events. With `after`, a direct conversation can then be subscribed to while it is unreachable. */
	pending?: boolean;
	/**
	 * Also report early copies in the room's `pending` list: messages that the room's leader has checked, but not yet
	 * committed. After a failure, a copy's message may never be stored. See {@link RoomEvent.early}.
	 */
	early?: boolean;
}
/** Ephemeral activity in a room. */
export interface Signals {
	/** Some of the other users who are typing. */
	typing: readonly string[];
	/** The number of typing users who are not listed in `typing`. */
	others: number;
	/** The number of sessions subscribed to the room, in the whole cluster. */
	sessions: number;
	/** The number of distinct users among those sessions. */
	users: number;
	/** Set if the node has no capacity for the room's signals. None arrive until the room is subscribed to again. */
	unavailable?: true;
}
/** An ephemeral message. See {@link Room.say}. */
export interface Line {
	/** The sender's ID. */
	user: string;
	/** The text, of at most 512 bytes. Users write it, so never treat it as HTML. */
	content: string;
	/** When a node received it. */
	time: Date;
}
/** A confirmed subscription to a room. Its events arrive at the room's listeners. See {@link Room.subscribe}. */
export interface Subscription {
	/** The position of the last delivered event. Save it and pass it to {@link Room.subscribe} to resume later. */
	readonly cursor: Cursor;
	/** Ends this subscription. It does nothing if the subscription has ended, or if a later one has replaced it. */
	unsubscribe(): void;
}
/** The events of a {@link Room}. */
export interface RoomEvents {
	/** An event in the room, after {@link Room.subscribe}. Each event arrives once, in `seq` order. */
	event: RoomEvent;
	/** The state of an {@link Outgoing} message changed. */
	outgoing: Outgoing;
	/**
	 * All users' events that the client's node has accepted but not yet delivered, oldest first. Each list replaces the
	 * previous one. The room may still reject them. See {@link SubscribeOptions.pending} and {@link SubscribeOptions.early}.
	 */
	pending: readonly RoomEvent[];
	/** The typing users or the number of subscribers changed. */
	signals: Signals;
	/** A user sent an ephemeral message with {@link Room.say}. */
	live: Line;
	/** A user has read up to `seq`. This event may be lost; {@link Room.readers} returns the stored positions. */
	read: {
		/** The reader's ID. */
		user: string;
		/** The last `seq` that the user has read. */
		seq: number;
	};
	/** The subscription ended with an error, such as `too_far`, `epoch_changed` or `deleted`. */
	end: StarlingError;
}
/** Selects the messages that {@link Room.messages} returns. */
interface Range$1 {
	/** Only messages after this `seq`. */
	after?: number;
	/** Only messages before this `seq`. Default: up to the latest message. */
	before?: number;
	/** Only messages from this time on. Use it instead of `after`. */
	from?: Date;
	/** If the range exceeds `limit`, return its oldest messages instead of its newest. */
	oldest?: boolean;
	/** Return the thread of the message with this `seq`. */
	thread?: number;
	/** Only pinned messages. */
	pinned?: boolean;
	/** Also hides the history that is hidden from this user. A bot names the user whom it answers. */
	asker?: string;
	/** The page size, at most 200. */
	limit?: number;
	/** Include every event acknowledged before the request. By default the nearest replica answers, and it may lag slightly. */
	linearizable?: boolean;
	/** For an inbox: the node writes no messages to it first. {@link Client.conversations} sets it. */
	derived?: boolean;
	/** Cancels the request, which then rejects with the signal's reason. */
	signal?: AbortSignal;
}
/** A room's settings and members. */
export interface RoomInfo {
	/** The room's type, which sets its default permissions. */
	access: Access$1;
	/** The `seq` of the latest event. */
	seq: number;
	/** The number of messages. */
	messages: number;
	/** The number of members. */
	members: number;
	/** The settings that have a value. {@link Room.set} changes them. */
	settings?: {
		/** The setting's name, such as `title` or `slow_s`. */
		name: string;
		/** Its value, which is text even for a number. */
		value: string;
	}[];
	/** The `seq` of each pinned message. */
	pinned?: number[];
	/** Up to 200 members, sorted by user ID. Pass the last ID to {@link Room.info} to get the next page. */
	people?: {
		/** The ID of a member, or of an invited, banned or muted user. */
		user: string;
		/** The user's role. It is `outsider` for a user who is not a member. */
		role: Role$1;
		/** The `seq` of the event with which the user joined. */
		joined_seq?: number;
		/** The user cannot read the messages before this `seq`. */
		floor_seq?: number;
		/** When the user's last mute ends or has ended, in Unix milliseconds. */
		muted_until_ms?: number;
		/** What {@link Room.setMemberMetadata} has stored. */
		metadata?: Metadata;
	}[];
	/** Another page of members follows. Members with metadata can make a page shorter. */
	more?: boolean;
	/** New members cannot read earlier messages: the setting `history_visibility` is `joined`. See each member's `floor_seq`. */
	hides_history?: boolean;
	/** The room is end-to-end encrypted. */
	encrypted?: boolean;
	/** The room takes no new content until an admin reopens it: the setting `archived_for_all` is `true`. */
	archived?: boolean;
	/** The user's own role and mute, on every page. Nodes before 0.4.0 omit it. */
	self?: {
		/** The ID of the client's user. */
		user: string;
		/** The user's role. It is `outsider` for a user who is not a member. */
		role: Role$1;
		/** The `seq` of the event with which the user joined. */
		joined_seq?: number;
		/** The user cannot read the messages before this `seq`. */
		floor_seq?: number;
		/** When the user's last mute ends or has ended, in Unix milliseconds. */
		muted_until_ms?: number;
	};
}
/** One reaction of one user. A user can add several reactions to a message. */
export interface UserReaction {
	/** The ID of the user who reacted. */
	user: string;
	/** The key that was passed to {@link Room.react}, usually an emoji. */
	reaction: string;
}
/** Options for {@link Room.send}. */
export type SendOptions = Pick<Draft, "type" | "id" | "level" | "actAs" | "replyTo" | "thread" | "alsoInRoom" | "mentions" | "everyone" | "here" | "silent" | "ttl" | "metadata" | "attachments">;
/** A room, as the client's user sees it. Get one with {@link Client.room}. */
export declare class Room extends Emitter<RoomEvents> {
	#private;
	/** The room's ID. Its title is a setting: see {@link Room.info}. */
	readonly name: string;
	/**
	 * Subscribes to the room, and resolves when a node confirms. Events arrive as `event`. The subscription survives
	 * reconnects, and replaces the room's previous one. The signal cancels only the wait for the confirmation.
	 */
	subscribe(from?: SubscribeOptions, signal?: AbortSignal): Promise<Subscription>;
	/** Ends the room's subscription. */
	unsubscribe(): void;
	/** The same as {@link Room.subscribe}, without a result. */
	follow(from?: From, signal?: AbortSignal): Promise<void>;
	/** The same as {@link Room.unsubscribe}. */
	unfollow(): void;
	/** The position of the subscription. Save it and pass it to {@link Room.subscribe} to resume later. */
	get cursor(): Cursor | undefined;
	/** Sends a message and returns immediately. The client retries across reconnects, without duplicates and in order. */
	send(content: string, options?: SendOptions): Outgoing;
	/**
	 * Copies the message `seq` of the room `from` into this room, with its attachments and the name of its author. Like
	 * {@link Room.send}, it takes effect once. The node fills in the text, so the {@link Outgoing} message has none.
	 */
	forward(from: string, seq: number, options?: Pick<Draft, "id" | "level" | "actAs" | "thread" | "silent">): Outgoing;
	/** Sends an event of any kind. Most other methods are shortcuts for this one. */
	publish(draft: Draft): Outgoing;
	/** Creates the room, with the user as its owner. In an open app, the first message creates the room. */
	create(access: Access$1): Outgoing;
	/** Schedules a message, at most one year ahead. Until then it is in the user's inbox, where it can be canceled. */
	later(content: string, at: Date, options?: SendOptions): Outgoing;
	/**
	 * Replaces the text of the user's message whose `seq` is `target`. Without `mentions`, the message keeps its
	 * mentions; an empty list clears them. The same holds for `metadata` and `{}`.
	 */
	edit(target: number, content: string, options?: Pick<Detail, "mentions" | "everyone" | "here" | "metadata">): Outgoing;
	/** Deletes a message for everyone, or all messages from `target` to `upto`. */
	delete(target: number, upto?: number): Outgoing;
	/** The same as {@link Room.delete}. */
	recall(target: number, upto?: number): Outgoing;
	/** Adds a reaction to a message. Each user can add each reaction once. */
	react(target: number, key: string): Outgoing;
	/** Removes the user's reaction. */
	unreact(target: number, key: string): Outgoing;
	/** Pins a message. See {@link Range.pinned}. */
	pin(target: number): Outgoing;
	/** Unpins a message. */
	unpin(target: number): Outgoing;
	/** Joins the room, or accepts an invitation. */
	join(): Outgoing;
	/** Leaves the room, or declines an invitation. */
	leave(): Outgoing;
	/** Invites a user. */
	invite(subject: string): Outgoing;
	/** Removes a user from the room. Unlike a ban, this does not stop the user from joining again. */
	kick(subject: string): Outgoing;
	/** Removes a user from the room, and stops the user from joining again. */
	ban(subject: string): Outgoing;
	/** Lifts a ban. */
	unban(subject: string): Outgoing;
	/** Stops a user from sending until the given time. */
	mute(subject: string, until: Date): Outgoing;
	/** Assigns a role to a member. */
	setRole(subject: string, role: Role$1): Outgoing;
	/** The same as {@link Room.setRole}. */
	appoint(subject: string, role: Role$1): Outgoing;
	/** Changes a room setting, such as `title`. An empty value removes the setting. */
	set(key: string, value?: string): Outgoing;
	/**
	 * Replaces a member's metadata, or removes it if it is undefined. Only admins may name another user.
	 * {@link Room.info} returns it, and subscribers get a `describe` event with the JSON text as its content.
	 */
	setMemberMetadata(metadata: Metadata | undefined, subject?: string): Outgoing;
	/**
	 * Returns messages in their current state, with edits and reactions applied, and membership changes. By default it
	 * returns the newest page. To continue, pass the page's `first` as `before`, or its `last` as `after`.
	 */
	messages({ after, before, from, oldest, thread, pinned, asker, limit, linearizable, derived, signal }?: Range$1): Promise<Page>;
	/** Returns up to 200 raw events after a `seq`. Edits and reactions are separate events. */
	history(after?: number, { from, limit, linearizable, signal }?: Pick<Range$1, "from" | "limit" | "linearizable" | "signal">): Promise<Page>;
	/** Returns the room's settings, and the members whose IDs sort after `after`. */
	info(after?: string, signal?: AbortSignal): Promise<RoomInfo>;
	/** Returns each member's read and delivery positions. The room must have at most 1,000 members. */
	readers(signal?: AbortSignal): Promise<ReadReceipt[]>;
	/** Returns up to 200 reactions to a message. Pass the last one as `after` to get the next page. */
	reactions(seq: number, after?: UserReaction, signal?: AbortSignal): Promise<UserReaction[]>;
	/**
	 * Calls a deployed function's `onCall` in this room, and returns its result. Input and result are JSON values.
	 * Retries use the same `id`, so the effects happen once. Pass your own to repeat a call safely after an abort or a reload.
	 */
	call<T = unknown>(name: string, input?: unknown, options?: {
		/** The idempotency key. A node keeps a call's result for up to an hour. Default: a new ID. */
		id?: string;
		/** Calls as this user. It requires a server token. */
		actAs?: string;
		/** Stops waiting for the result. The function may still run. */
		signal?: AbortSignal;
	}): Promise<T>;
	/** Uploads a file, and resumes after a lost connection. To attach the file, send the result: see {@link FileInfo}. */
	upload(content: Blob, options?: UploadOptions): Promise<FileInfo>;
	/** Returns a file's metadata, with download URLs that expire after a few minutes. */
	file(id: string, signal?: AbortSignal): Promise<FileLinks>;
	/** Reports whether the user is typing. Call it with true on each keystroke: the SDK limits the rate. */
	setTyping(typing: boolean): void;
	/** The same as `setTyping(true)`. */
	typing(): void;
	/** The same as `setTyping(false)`. */
	stopTyping(): void;
	/** Sends an ephemeral message of at most 512 bytes to the current subscribers. It is not stored and may be lost. */
	say(live: string): void;
	/** Marks the room as read up to an event, on all of the user's devices, and notifies the current subscribers. */
	markRead(upto: RoomEvent | Pick<RoomEvent, "seq" | "uncounted">): Outgoing;
	/** The same as {@link Room.markRead}. */
	read(upto: RoomEvent): Outgoing;
	/** Reports that this device has received the messages up to an event. */
	delivered(upto: RoomEvent): Outgoing;
	/** Hides the messages from a `seq` up to an event, on all of the user's devices. Other users still see them. */
	hide(from: number, upto: RoomEvent): Outgoing;
	/** Pins, archives or mutes the conversation, sets its notification level, or marks it as unread, for this user only. */
	mark(is: Mark): Outgoing;
}
/** Returns the room ID of a user's inbox. Subscribe to it like any room: {@link RoomEvent.conversation} carries each update. */
export declare const inboxOf: (user: string) => string;
/** Returns the room ID of the direct conversation between two users, in either order. The first message creates the room. */
export declare function directRoom(a: string, b: string): string;
/** A connection to a cluster that reconnects automatically. Create one with {@link connect} or {@link open}. */
export declare class Client extends Emitter<ClientEvents> {
	#private;
	/** The ID of the signed-in user. */
	user: string;
	/** The user's app. */
	app: string;
	/** The ID and region of the connected node, and the name of the transport. */
	node: {
		/** The node's ID, or `''` before the first connection. */
		id: string;
		/** The region that the node is in. */
		region: string;
		/** The name of the transport in use, such as `websocket`. */
		transport: string;
	};
	/** The current connection state. */
	state: ClientState;
	/** Set with {@link Options.encryption}. `encryptionOf` returns it with its type. */
	readonly encryption?: object;
	private constructor();
	/** Returns the room with this ID, always as the same object. It makes no request. */
	room(name: string): Room;
	/**
	 * Returns the user's unfinished messages in send order, for one room or for all. It includes messages restored from
	 * the {@link Store}.
	 */
	outgoing(room?: string): Outgoing[];
	/**
	 * Returns a page of the user's conversations. To continue, pass its `first`, which is not a `seq`, as `before`. For
	 * live updates, see `@starling-im/client/conversations`.
	 */
	conversations(range?: Pick<Range$1, "before" | "limit" | "linearizable" | "signal">): Promise<Inbox>;
	/** Sets the user's presence for this client. */
	setPresence(state: State$1): void;
	/** Replaces the users to watch (at most 256). The `presence` event reports their states. */
	watchPresence(users: readonly string[]): void;
	/**
	 * Sets the user's presence for this client, and the users to watch (at most 256). The `presence` event reports their
	 * states. Each call replaces the previous one.
	 */
	present(own: State$1 | undefined, watch?: readonly string[]): void;
	/** Sets who can see the user's presence, for all devices. A page of the inbox has the current value. */
	setVisibility(visibility: Visibility): Outgoing;
	/**
	 * Returns the round-trip time to the node in milliseconds. If the node does not answer within 3 seconds, the promise
	 * rejects and the client reconnects.
	 */
	ping(): Promise<number>;
	/**
	 * Closes the connection and opens none until {@link Client.resume}, for an app in the background. Subscriptions and
	 * unsent messages remain, and new sends and requests wait. It resolves when all writes to the storage have ended.
	 */
	suspend(): Promise<void>;
	/** Reconnects a suspended client at once. Subscriptions then deliver the events that they missed. */
	resume(): void;
	/** Whether the client is suspended. */
	get suspended(): boolean;
	/** Closes the client. Unsent messages stay in the {@link Store} and are sent when the user connects again. */
	close(): void;
	/** Returns the node's on-premises site ('' if it has none), whether that is offline, and which of up to 200 `rooms` wait for it. */
	uplink(rooms?: string[], signal?: AbortSignal): Promise<{
		/** The name of the node's on-premises site, or `''` if the node is in none. */
		site: string;
		/** The site has lost its connection to the rest of the cluster. */
		offline: boolean;
		/** Those of `rooms` that are unreachable until the site is online again. */
		waiting: string[];
	}>;
}
/**
 * Connects to the first node that accepts the client. While no node is reachable, it keeps trying: see
 * {@link Options.signal} and {@link Options.onConnectError}. It rejects with a {@link StarlingError} if retrying
 * cannot help, for example if the token is invalid or, in Node, if no server has a trusted certificate.
 */
export declare function connect(options: Options): Promise<Client>;
/**
 * Returns a client without waiting for the network, for an app that knows who is signed in. It restores the unsent
 * messages and connects in the background. If the token is for another app or user, the client ends with `forbidden`
 * and sends nothing.
 */
declare function open$1(options: OpenOptions): Promise<Client>;
/** Returns the transport that uses server-sent events and POST requests, for networks that allow only HTTP. */
export declare function serverSentEvents(): Transport;
/**
 * Fetches a token as plain text from your backend, for {@link Options.getToken}. The statuses 401 and 403 mean that the
 * user is signed out, and end the client with `unauthenticated`. The client retries after any other failure.
 */
export declare function fetchToken(url: string, init?: RequestInit): Promise<string>;
/** Returns the WebTransport transport, for browsers that support it. See {@link Options.certificateHashes} for the argument. */
export declare function webTransport(certificateHashes?: readonly string[]): Transport;

export {
	Access$1 as Access,
	Kind$1 as Kind,
	Range$1 as Range,
	Role$1 as Role,
	State$1 as State,
	Storage$1 as Storage,
	StreamState$1 as StreamState,
	open$1 as open,
};

export {};
