/** A permission that a token grants in a room. */
export type Scope = 'read' | 'send' | 'manage' | 'act_as';
/** The optional claims of a user's token. */
export interface TokenOptions {
    /** How long the token is valid, in seconds. The default is 3,600. */
    ttlSeconds?: number;
    /** A display name for the user's profile. */
    name?: string | null;
    /** An avatar URL for the user's profile. */
    picture?: string | null;
    /** The site or region that stores the user's inbox and direct conversations. */
    home?: string;
    /** Limits the token to these rooms and scopes. A trailing `*` matches a prefix. */
    rooms?: Readonly<Record<string, readonly Scope[]>>;
    /** Lets the token have the user ID of a built-in bot, or of a deleted one. Never set it for a person. */
    bot?: boolean;
}
/** An app's signing key. Keep it on your servers: it can mint a token for any user. */
export declare class AppKey {
    #private;
    /** The ID of the app that the key belongs to. Its tokens are valid only there. */
    readonly app: string;
    /** Names the key among the app's keys. It is no secret: each token has it in its header. */
    readonly keyId: string;
    /** Takes the secret as `edge-node apps keys create` prints it. Do not decode it. */
    constructor({ app, keyId, secret }: {
        /** The ID of the app that the key belongs to. Its tokens are valid only there. */
        app: string;
        /** Names the key among the app's keys. It is no secret: each token has it in its header. */
        keyId: string;
        /** The key's secret. The constructor throws a `TypeError` if it or another option is empty. */
        secret: string;
    });
    /** Reads `CHAT_APP`, `CHAT_KEY_ID` and `CHAT_KEY_SECRET`, which `edge-node setup` writes to `app.env`. The default is `process.env`. */
    static fromEnv(env?: object): AppKey;
    /** Mints a token for a user. */
    token(user: string, { ttlSeconds, name, picture, home, rooms, bot, ...unknown }?: TokenOptions): Promise<string>;
    /** Mints a token that can act as any user. Never give it to a client. */
    backendToken(user?: string, { ttlSeconds }?: Pick<TokenOptions, 'ttlSeconds'>): Promise<string>;
}
