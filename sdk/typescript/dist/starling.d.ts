declare class Emitter<Events extends object> {
	#private;
	/** Has a listener called each time, until the function that this returns is called. */
	on<Name extends keyof Events>(name: Name, listener: (value: Events[Name]) => void): () => void;
	/** Waits for the next time. It rejects with the signal's reason. */
	once<Name extends keyof Events>(name: Name, signal?: AbortSignal): Promise<Events[Name]>;
}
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
	 * unread, pinned, archived, muted or hidden.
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
	 * Sets who can see the user's presence: key is everyone or nobody. Nodes
	 * record the last-seen time in until_ms.
	 *
	 * @generated from enum value: KIND_SEEN = 22;
	 */
	SEEN = 22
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
/** What a node may answer: see docs/reference/errors.md. `closed` is of the client alone: its owner closed it. */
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
/** The kind of a {@link StarlingError}. A code keeps its meaning for ever; nodes of later releases may have others. */
export type ErrorCode = (typeof codes)[number];
/** A refusal, or why something came to nothing. Programs look at `code`, people at `message`. */
export declare class StarlingError extends Error {
	readonly code: ErrorCode;
	readonly name = "StarlingError";
	/** The same request may succeed later. */
	readonly retryable: boolean;
	/** After how many milliseconds; 0 = not said. */
	readonly retryAfterMs: number;
	/** The bound that was exceeded; 0 = none. */
	readonly limit: number;
	/** For `too_far` and `epoch_changed`: the last event of the room. */
	readonly headSeq: number;
	/** For `region`: connect to a node of one of these. */
	readonly regions: readonly string[];
	/** For `rate_limited` and `too_many`: the quota of the app that is used up. */
	readonly quota: string;
	constructor(code: ErrorCode, message: string, more?: Partial<Pick<StarlingError, "retryable" | "retryAfterMs" | "limit" | "headSeq" | "regions" | "quota">>);
	/** A send that ended so may have taken effect. To send it again with the same id is safe. */
	get unknown(): boolean;
}
/** What an event does to its room: see "What is said" in docs/reference/protocol.md. */
type Kind$1 = Name<typeof Kind>;
/** What a user is in a room. A higher one may all that a lower one may. */
type Role$1 = Name<typeof Role>;
/** What kind of room it is: who may do what there, at first. */
type Access$1 = Name<typeof Access>;
/** How a user is. */
type State$1 = Name<typeof State>;
/** How safe a message is: on the disk of its node, of a quorum of the room's home, or of a second region too. */
export type Level = Name<typeof AckLevel>;
type Name<Values> = Exclude<Lowercase<keyof Values & string>, "unspecified">;
/** A message on its way, as a {@link Store} keeps it. */
export interface Stored {
	/** Unique. */
	key: string;
	/** Whose it is: app and user. */
	owner: string;
	/** The order in which they were sent. */
	place: number;
	frame: Uint8Array;
}
/** Keeps messages on their way, so that they outlive a page or a process. */
export interface Store {
	/** All of an owner, in any order. */
	all(owner: string): Promise<Stored[]>;
	put(message: Stored): Promise<void>;
	delete(key: string): Promise<void>;
}
/** Keeps messages in IndexedDB. */
export declare class IndexedDBStore implements Store {
	#private;
	constructor(name?: string);
	all(owner: string): Promise<Stored[]>;
	put(message: Stored): Promise<void>;
	delete(key: string): Promise<void>;
}
/** A way to a node, such as WebSocket. */
export interface Transport {
	/** How it is called where it is remembered. */
	readonly name: string;
	/** Whether this runtime has it. */
	readonly available: boolean;
	/** How many milliseconds the one before it is alone, unless it fails (default 300). */
	readonly waits?: number;
	/** Connects to a node, such as `https://host:port`. The signal gives up, while it lasts. */
	dial(origin: string, listener: Listener, signal: AbortSignal): Promise<Connection>;
}
/** Who is told what comes over a {@link Connection}. */
export interface Listener {
	/** Returns who takes the bytes of one stream of frames, in their order. */
	stream(): (chunk: Uint8Array) => void;
	/** It is over, for ever; `code` is that of a node's goodbye, see the close codes of the protocol; 0 = there was none. */
	closed(code: number, reason: string): void;
}
/** An open stream of frames. */
export interface Connection {
	/** Never waits. */
	send(frame: Uint8Array<ArrayBuffer>): void;
	/** How many bytes wait to be sent. */
	readonly unsent: number;
	close(): void;
}
/** Where nodes are, and who comes. */
export interface Options {
	/** Nodes, as `host:port` or a URL, the preferred one first. One that begins with `http:` is a door without TLS, which browsers take on their own machine. */
	servers: string | readonly string[];
	/** Returns a fresh token, which proves who the user is. It is asked for the first connection, and before a token ends: the session goes on with the next one. */
	getToken?: () => string | Promise<string>;
	/** Without `getToken`: the app to come to as a guest. */
	guestOf?: string;
	/** Tells the devices of one user apart. */
	device?: string;
	/** The program's name and version. */
	agent?: string;
	/** Gives up connecting for the first time. */
	signal?: AbortSignal;
	/** Keeps messages on their way (default: IndexedDB, where there is one). */
	store?: Store;
	/** For runtimes without a WebSocket of their own, such as Node 20. */
	WebSocket?: typeof WebSocket;
	/**
	 * The SHA-256 of nodes' certificates in base64, by which WebTransport knows nodes whose certificate the browser does
	 * not trust by itself.
	 */
	certificateHashes?: readonly string[];
	/** The ways to a node, the preferred one first (default: WebTransport, WebSocket and server-sent events). */
	transports?: readonly Transport[];
	/** Names the network that the device is in; for each is remembered which transport worked there. */
	network?: () => string;
	/** Milliseconds of silence after which the client makes sure that its node is still there (default 10,000). */
	heartbeatMs?: number;
}
/** A user's view of a room, as their inbox has it. */
export interface Conversation {
	room: string;
	/** What the user is there: `outsider` is there no more; undefined = nobody has to be anything. */
	role: Role$1 | undefined;
	access: Access$1 | undefined;
	title: string;
	picture: string;
	/** The last event that the inbox has heard of. */
	head: number;
	/** The last message: at most 200 bytes of its text. Of an invitation it has no text, and says who invited. */
	last?: {
		seq: number;
		user: string;
		type: string;
		text: string;
		time: Date;
	};
	/** How many messages of others are to be read, and the `seq`s of those that are for the user in particular. */
	unread: number;
	mentions: readonly number[];
	/** Up to where the user has read, and up to where a device has the messages. */
	read: number;
	delivered: number;
	/** What the user has said of it. */
	markedUnread: boolean;
	pinned: boolean;
	archived: boolean;
	mutedUntil?: Date;
	/** What the user wants to see no more: the first and the last `seq` of each range. */
	hidden: readonly (readonly [
		number,
		number
	])[];
	/** It is over for all. */
	deleted: boolean;
}
/** What a user may say of a conversation, one at a time: see {@link Room.mark}. */
export type Mark = {
	unread: boolean;
} | {
	pinned: boolean;
} | {
	archived: boolean;
} | {
	muted: Date | undefined;
};
/** What is said besides a text. Which fields a kind takes is in docs/reference/protocol.md. */
export interface Detail {
	/** The `seq` of the message that is changed, and of the last one if it is a range. */
	target?: number;
	upto?: number;
	/** The `seq` of the message that is answered, and of the one under which this one stands. */
	replyTo?: number;
	thread?: number;
	/** Users whom it is for; it is never read from the text. */
	mentions?: readonly string[];
	/** It is for all who have this role, or a higher one. */
	everyone?: Role$1;
	/** Those who are there now are meant; it counts for all. */
	here?: boolean;
	/** Nobody is to be alerted. */
	silent?: boolean;
	/** Seconds after which the text is gone. */
	ttl?: number;
	/** The user whom it is about, the role that they get, and when it ends. */
	subject?: string;
	role?: Role$1;
	until?: Date;
	/** A reaction, or the name of a setting. */
	key?: string;
	/** The opposite: a reaction taken back, a pin or a ban lifted. */
	undo?: boolean;
}
/** One entry of a room's history. */
export interface RoomEvent extends Detail {
	room: string;
	/** 1, 2, 3 … in each room. */
	seq: number;
	user: string;
	/** undefined = one of a later release. */
	kind: Kind$1 | undefined;
	/** What the content is, for the application. */
	type: string;
	content: string;
	time: Date;
	/** Chosen by the sender. */
	id: string;
	/** Given by the server, sortable by time. */
	msgId: string;
	/** What was said is gone: it was taken back. */
	removed: boolean;
	/** How many events up to this one are nothing to be read: `seq` less this is a count of messages. */
	uncounted: number;
	/** What has become of it; only in what {@link Room.messages} returns. */
	fold?: Fold;
	/** Of events of an inbox: what it knows of a room now. */
	conversation?: Conversation;
}
/** What has become of a message, whose text is the one that it has now. */
export interface Fold {
	/** How often it was edited, and when the last time. */
	versions: number;
	edited?: Date;
	/** The `seq` by which it was taken back and pinned; 0 = it was not. */
	recalledBy: number;
	pinnedBy: number;
	/** The text is not there any more. */
	gone: boolean;
	reactions: {
		key: string;
		count: number;
		mine: boolean;
	}[];
	/** What stands in its thread: how many messages, the last one, some of those who wrote them. */
	replies: number;
	lastReply: number;
	repliers: readonly string[];
}
/** A part of a room's history. */
export interface Page {
	events: RoomEvent[];
	/** The last event of the room. */
	head: number;
	epoch: number;
	/** There are events after this page. */
	more: boolean;
	/** Of messages: nothing else stands from the first of these seqs to the last. */
	first: number;
	last: number;
	/** What was said up to this event is not kept any more. */
	cut: number;
	/** Of conversations: messages to be read in all that are neither muted nor archived. */
	unread: number;
}
/** Where a message is in its room, and how safe. */
export interface Ack {
	level: Level;
	msgId: string;
	seq: number;
	epoch: number;
	time: Date;
}
/** What is to be said in a room, with the fields that its kind takes. */
export interface Draft extends Detail {
	/** Default: `message`. */
	kind?: Kind$1;
	content?: string;
	/** What the content is, for the application. */
	type?: string;
	/** Makes it happen once, however often it is tried (default: a UUIDv7). */
	id?: string;
	/** Speaks for this user, which only tokens of servers allow. */
	actAs?: string;
	/** What it is to reach before it is `committed` or `accepted` (default: accepted, which is told if the room cannot be reached). */
	level?: Level;
}
/**
 * How a message of one's own is: it waits; its node has it on disk, and commits it once it can;
 * it has its place in the room; it was refused.
 */
export type Progress = "pending" | "accepted" | "committed" | "failed";
/** A message of one's own on its way. To be shown at once: what it says is in {@link Outgoing.event}. */
export declare class Outgoing {
	#private;
	readonly id: string;
	readonly room: string;
	private readonly body;
	private readonly tell;
	/** How it is now; the room's `outgoing` tells of each change. */
	state: Progress;
	/** Why it has failed. If its outcome is `unknown` it may be sent again with the same id. */
	error?: StarlingError;
	ack?: Ack;
	/** Resolves when it is committed, rejects with a {@link StarlingError} when it has failed. Nobody has to wait for it. */
	readonly committed: Promise<Ack>;
	/** What it will be in the room; its `seq` is 0 before it is committed. */
	readonly event: RoomEvent;
}
/** What a room has of a file. As JSON it is the text of a message of the type `file`, which carries it. */
export interface FileInfo {
	/** Its SHA-256, in hex. */
	file_id: string;
	name: string;
	size: number;
	mime: string;
	/** Of an image, in pixels. */
	w?: number;
	h?: number;
}
/** A file and where it is, and a small version of an image, until a time in Unix milliseconds. */
export interface FileLinks extends FileInfo {
	url: string;
	thumbnail?: string;
	until_ms: number;
}
/** How a file is uploaded. */
export interface UploadOptions {
	/** Default: that of the `File`. */
	name?: string;
	/** Hears how many bytes the node has. */
	progress?: (bytes: number) => void;
	signal?: AbortSignal;
}
/** From where on a room is followed. */
export interface From {
	/** The last event that one has; 0 = none (default: only what comes from now on). */
	after?: number;
	/** The epoch in which that was read. If the room has another by now the follow ends with `epoch_changed`. */
	epoch?: number;
}
/** What goes on in a room besides its events. */
export interface Signals {
	/** Some of the other users who type, and how many more do. */
	typing: readonly string[];
	others: number;
	/** How many follow the room just now in the whole mesh, and how many users these are. */
	sessions: number;
	users: number;
}
/** What a user said live. */
export interface Line {
	user: string;
	content: string;
	time: Date;
}
/** What a {@link Room} tells. */
export interface RoomEvents {
	/** Each event of a room that is followed, once and in the order of `seq`. */
	event: RoomEvent;
	/** A message of one's own in another state: see {@link Outgoing}. */
	outgoing: Outgoing;
	/** Who types and how many are there, whenever it changes. */
	signals: Signals;
	/** What somebody has said live. */
	live: Line;
	/** Up to where somebody has read, told live; who has to know asks {@link Room.readers}. */
	read: {
		user: string;
		seq: number;
	};
	/** Why the room is followed no more, such as `too_far`, `epoch_changed` or `deleted`. */
	end: StarlingError;
}
/** Which part of what stands in a room. */
interface Range$1 {
	/** What is between these `seq`s; without `before` up to the last. */
	after?: number;
	before?: number;
	/** Instead of `after`: what was said from this time on. */
	from?: Date;
	/** If there is too much, what is next to `after`, not what is next to `before`. */
	oldest?: boolean;
	/** What stands under this message, not in the room itself. */
	thread?: number;
	/** Only what is pinned. */
	pinned?: boolean;
	/** At most 200. */
	limit?: number;
	/** The page is to have all that was acknowledged before; else the nearest replica answers, which may be a little behind. */
	linearizable?: boolean;
	signal?: AbortSignal;
}
/** What a room is, and who is in it. */
export interface RoomInfo {
	access: Access$1;
	/** The last event, how many messages there are, and members. */
	seq: number;
	messages: number;
	members: number;
	settings?: {
		name: string;
		value: string;
	}[];
	pinned?: number[];
	/** In the order of their names, 200 at most: ask for those after the last one. */
	people?: {
		user: string;
		role: Role$1;
		joined_seq?: number;
		muted_until_ms?: number;
	}[];
}
/** How one user has reacted to a message, who may do so in several ways. */
export interface UserReaction {
	user: string;
	reaction: string;
}
/** Is what one says with a message besides its text. */
export type SendOptions = Pick<Draft, "type" | "id" | "level" | "actAs" | "replyTo" | "thread" | "mentions" | "everyone" | "here" | "silent" | "ttl">;
/** A room, as the client's user sees it. Use {@link Client.room}. */
export declare class Room extends Emitter<RoomEvents> {
	#private;
	private readonly client;
	readonly name: string;
	/** Follows the room: `event` tells what comes, over whatever nodes that takes. It resolves once a node has answered. */
	follow(from?: From, signal?: AbortSignal): Promise<void>;
	/** Follows the room no more. */
	unfollow(): void;
	/** From where to follow the room again later: the last event that was told, and its epoch. */
	get cursor(): Required<From> | undefined;
	/** Says something. It can be shown at once, and goes as soon as there is a node, in order and once. */
	send(content: string, options?: SendOptions): Outgoing;
	/** Says anything that a kind of event can say: the other methods are short for it. */
	publish(draft: Draft): Outgoing;
	/** Makes the room, with the user as its owner. Open apps need none of this. */
	create(access: Access$1): Outgoing;
	/** Has something said here at a time, within a year. Until then it stands in the inbox, where it can be taken back. */
	later(content: string, at: Date, options?: SendOptions): Outgoing;
	/** Gives a message of one's own another text. */
	/** Without `mentions` the message keeps its mentions; an empty list clears them. */
	edit(target: number, content: string, options?: Pick<Detail, "mentions" | "everyone" | "here">): Outgoing;
	/** Takes a message back, or all up to another one. */
	recall(target: number, upto?: number): Outgoing;
	/** Reacts to a message, in one way once. */
	react(target: number, key: string): Outgoing;
	/** Takes a reaction back. */
	unreact(target: number, key: string): Outgoing;
	/** Has a message be found easily: see {@link Range.pinned}. */
	pin(target: number): Outgoing;
	/** Is the opposite of {@link Room.pin}. */
	unpin(target: number): Outgoing;
	/** Has the user become a member, or accept an invitation. */
	join(): Outgoing;
	/** Has the user be no member any more, or decline an invitation. */
	leave(): Outgoing;
	/** Lets a user join. */
	invite(subject: string): Outgoing;
	/** Puts a user out, who may come again as anyone. */
	kick(subject: string): Outgoing;
	/** Puts a user out, who may not come again. */
	ban(subject: string): Outgoing;
	/** Lifts a ban. */
	unban(subject: string): Outgoing;
	/** Has a user say nothing until a time. */
	mute(subject: string, until: Date): Outgoing;
	/** Gives a member a role. */
	appoint(subject: string, role: Role$1): Outgoing;
	/** Gives the room a setting, such as `title`; without a value it goes. */
	set(key: string, value?: string): Outgoing;
	/**
	 * What stands in the room now: messages with all that has become of them, who came and went; the newest first to be
	 * had. Ask for what is `before` the page's `first` or `after` its `last` to go on.
	 */
	messages({ after, before, from, oldest, thread, pinned, limit, linearizable, signal }?: Range$1): Promise<Page>;
	/** What was said when: the events after one, at most 200. */
	history(after?: number, { limit, linearizable, signal }?: Pick<Range$1, "limit" | "linearizable" | "signal">): Promise<Page>;
	/** What the room is, and who is in it: those who come after a user. */
	info(after?: string, signal?: AbortSignal): Promise<RoomInfo>;
	/** Up to where the members of a room of at most 100 have read, and have the messages on a device. */
	readers(signal?: AbortSignal): Promise<{
		user: string;
		read_seq: number;
		delivered_seq: number;
	}[]>;
	/** Who has reacted to a message, and how: those who come after one, 200 at most. */
	reactions(seq: number, after?: UserReaction, signal?: AbortSignal): Promise<UserReaction[]>;
	/** Brings a file to the room, which goes on after a lost connection. Send a message of the type `file` then: see {@link FileInfo}. */
	upload(content: Blob, options?: UploadOptions): Promise<FileInfo>;
	/** What the room has of a file, and links to it that are good for some minutes. */
	file(id: string, signal?: AbortSignal): Promise<FileLinks>;
	/** Says that the user types. Call it at each keystroke: what was said lately is not said again. */
	typing(): void;
	/** Says that the user no longer types. */
	stopTyping(): void;
	/** Says a text of at most 512 bytes to those who follow the room just now; nobody keeps it, and it may be lost. */
	say(live: string): void;
	/** Says that the user has read up to an event: to the inbox, and to those who follow the room just now. */
	read(upto: RoomEvent): Outgoing;
	/** Says that this device has the messages up to an event. */
	delivered(upto: RoomEvent): Outgoing;
	/** Has the user see no more what stands from a `seq` up to an event, on any device. Others see it as before. */
	hide(from: number, upto: RoomEvent): Outgoing;
	/** Says how the user wants to see the conversation. */
	mark(is: Mark): Outgoing;
}
/** The room that holds a user's conversations. It is followed as any other, and {@link RoomEvent.conversation} says what is new. */
export declare const inboxOf: (user: string) => string;
/** The room of two users, whoever of them asks. It comes to be when one of them says something there. */
export declare function directRoom(a: string, b: string): string;
/** What a {@link Client} tells. */
export interface ClientEvents {
	/** Whether a node is there. What is sent meanwhile goes later. */
	state: ClientState;
	/** The node of a new session, which may be the same as before. */
	node: Client["node"];
	/** How a user is who is watched, first and whenever it changes: see {@link Client.present}. */
	presence: {
		user: string;
		state: State$1;
	};
	/** Why the client has ended by itself: the same attempt would end the same way. */
	end: StarlingError;
}
export type ClientState = "connecting" | "connected" | "closed";
/** Keeps a session with one of several nodes alive. Use {@link connect}. */
export declare class Client extends Emitter<ClientEvents> {
	#private;
	/** The user and the app that the token is for. */
	user: string;
	app: string;
	/** The id and the region of the node, and the name of the transport by which it is reached. */
	node: {
		id: string;
		region: string;
		transport: string;
	};
	/** Whether a node is there now. */
	state: ClientState;
	private constructor();
	/** A room, by its id; always the same object. Nothing is asked of a node. */
	room(name: string): Room;
	/** Messages of one's own without an end, of one room or of all, in their order. Those of an earlier page are there too. */
	outgoing(room?: string): Outgoing[];
	/**
	 * Says how the user is, as far as this client goes, and whom to watch: at most 256 users, of whom `presence` tells.
	 * It replaces what was said before.
	 */
	present(own: State$1 | undefined, watch?: readonly string[]): void;
	/** How many milliseconds the node takes to answer. One that does not is left for another at once, not only after some silence. */
	ping(): Promise<number>;
	/** Ends the session. Messages without an end stay in the store, and go when the user connects again. */
	close(): void;
}
/** Connects to the first of the nodes that lets the client in. It rejects if that is hopeless, or with the signal's reason. */
export declare function connect(options: Options): Promise<Client>;
/** Server-sent events and POST, for networks that let nothing else through. */
export declare function serverSentEvents(): Transport;
/** WebSocket, as browsers and Node 22 have it; earlier ones are given a class that is like it. */
export declare function webSocket(Socket: typeof WebSocket | undefined): Transport;
/**
 * WebTransport, where a browser has it. The client opens one bidirectional stream for commands and their
 * answers; the node opens one for events. Signals may come as datagrams, each of which is one frame.
 *
 * `certificateHashes` are the SHA-256 of nodes' certificates in base64, for those that the browser does not trust by itself.
 */
export declare function webTransport(certificateHashes?: readonly string[]): Transport;

export {
	Access$1 as Access,
	Kind$1 as Kind,
	Range$1 as Range,
	Role$1 as Role,
	State$1 as State,
};

export {};
