import { StarlingError } from '../starling.js';
import type { JsonObject } from './types.js';
/** A request is not a recent, authentic delivery. Respond with status 403. */
export declare class VerificationError extends StarlingError {
}
/** A request whose body has been read, such as that of Express after `express.raw`. */
export interface Delivery {
    /** The raw body. JSON that was parsed and serialized again does not verify. */
    body: string | Uint8Array;
    /** The request's headers. It needs `webhook-id`, `webhook-timestamp` and `webhook-signature`, in any case. */
    headers: Headers | Readonly<Record<string, string | readonly string[] | undefined>>;
}
/** Orders a room's events, also if the cluster's disks were rolled back and a `seq` is used again. */
export type Position = readonly [epoch: number, timeMs: number, seq: number];
/** Reports whether an event is new. `last` is the position of its room's last processed event, if there is one. */
export declare function isAfter(position: Position, last: Position | undefined): boolean;
/** One delivered event. docs/reference/webhooks.md describes the fields. */
export interface Event {
    /** Stays the same when the event is delivered again. Use it to drop duplicates of `offline` events. */
    id: string;
    /** The event's type without prefixes, such as `message`, `join`, `offline` or `test`. */
    kind: string;
    /** The request is from a pre-send hook: respond with `accept()`, `reject()` or `rewrite()`. */
    beforeSend: boolean;
    /** When the event happened, which can be long before its delivery. */
    time: Date;
    /** The ID of the app that the event happened in. */
    app: string;
    /** The ID of the message's room. */
    room: string;
    /** Events arrive at least once. Store each room's last position, and skip an event unless it {@link isAfter} that. */
    position: Position;
    /** The event's number in its room. It can repeat after a loss of data, so drop duplicates by `position`. */
    seq: number;
    /** Grows when the room is recovered or restored. A new epoch can use a `seq` again. */
    epoch: number;
    /** The ID of the user who caused the event, or `''`. */
    user: string;
    /** The text, or `''` if the event has none. Users write it, so never treat it as HTML. */
    content: string;
    /** The content type that the sender chose. */
    type: string;
    /** The ID that the sender chose, or `''`. */
    clientMsgId: string;
    /** The fields that depend on the kind, such as `target_seq` and `mentions`, under their JSON names. */
    detail: JsonObject;
    /** All fields of the event, such as `to` and `badge` of an offline notification. */
    data: JsonObject;
}
/**
 * Checks a request's signature and age, and returns its events: one, or several if the webhook has batches. It throws a
 * {@link VerificationError} if the request must be refused. `secret` starts with `whsec_`.
 */
export declare function verify(request: Request | Delivery, secret: string, { toleranceSeconds }?: {
    /** How far the request's timestamp may be from this machine's clock. Default: 300. */
    toleranceSeconds?: number;
}): Promise<Event[]>;
/** Returns the JSON response of a pre-send hook that accepts the message. */
export declare const accept: () => {
    /** Tells the node to store the message as it is. */
    action: "accept";
};
/** Returns the JSON response of a pre-send hook that rejects the message. The sender sees the reason. */
export declare const reject: (reason: string) => {
    /** Tells the node to refuse the message with the error `rejected`. */
    action: "reject";
    /** The explanation that the sender gets. */
    reason: string;
};
/** Returns the JSON response of a pre-send hook that replaces the message's text. */
export declare const rewrite: (content: string) => {
    /** Tells the node to store `content` in place of the sender's text. */
    action: "rewrite";
    /** The text that is stored. */
    content: string;
};
